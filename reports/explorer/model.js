// The model page. The URL hash holds the cursor, so that links can be shared and the browser's history works:
//   #<position>[.<initial state index>]:<step name>/<step name>/...
// The path may extend beyond the position; those steps are the ones that "Forward" takes.
"use strict";

let about = null; // the response of /api/about
let cursor = { root: 0, position: 0, path: [] };
let state = null; // the response of /api/place for the cursor

// -- Navigation --

function formatHash(target) {
  const root = target.root ? `.${target.root}` : "";
  return `#${target.position}${root}:${target.path.map(encodeURIComponent).join("/")}`;
}

function parseHash(hash) {
  const match = /^#(\d+)(?:\.(\d+))?:(.*)$/.exec(hash);
  if (!match) return null;
  try {
    const path = match[3] ? match[3].split("/").map(decodeURIComponent) : [];
    return { root: Number(match[2] || 0), position: Math.min(Number(match[1]), path.length), path };
  } catch {
    return null;
  }
}

function navigate(target) {
  player.pause();
  cursor = target; // so that a quick second click continues from here
  navigateToHash(formatHash(target), renderLocation);
}

const goToPosition = (position) =>
  navigate({ ...cursor, position: Math.max(0, Math.min(position, cursor.path.length)) });
const getPathPrefix = () => cursor.path.slice(0, cursor.position);

// Takes a step from the current state. The rest of the path is kept only if it starts with that step.
function takeStep(name) {
  if (cursor.path[cursor.position] === name) goToPosition(cursor.position + 1);
  else navigate({ root: cursor.root, position: cursor.position + 1, path: [...getPathPrefix(), name] });
}

async function renderLocation() {
  cursor = parseHash(location.hash) || { root: 0, position: 0, path: about.start.path, ...about.start };
  const request = () => callApi("place", { root: cursor.root, path: getPathPrefix() });
  await renderLatest("place", request, (response) => {
    if (response.stopped) {
      cursor = { ...cursor, position: response.taken.length, path: response.taken };
      history.replaceState(null, "", formatHash(cursor));
    }
    state = response;
    render();
    setStatus(response.stopped, Boolean(response.stopped));
  });
}

// -- Rendering --

function render() {
  byId("position").textContent = `step ${cursor.position} of ${cursor.path.length}`;
  highlightSummaryEvent(cursor.position);
  enableNavigation(cursor.position > 0, cursor.position < cursor.path.length);
  renderEnsemble();
  renderTrace();
  renderEnabledSteps();
  renderState();
  renderNotation();
  renderProperties();
  renderBookmarks();
}

function summarizeChanges(changes) {
  if (!changes.length) return "no state change";
  const preview = changes
    .slice(0, 3)
    .map((change) => `${change.field} → ${truncate(change.after)}`)
    .join(" · ");
  return changes.length > 3 ? `${preview} · ${changes.length - 3}\u00a0more` : preview;
}

const truncate = (text) => (text.length > 60 ? `${text.slice(0, 59)}…` : text);

function renderEnabledSteps() {
  const filterText = byId("filter").value.toLowerCase();
  const matching = state.enabled.filter((step) => `${step.label} ${step.story}`.toLowerCase().includes(filterText));
  const items = matching.map((step) => {
    const button = createElement("button", "", step.name === cursor.path[cursor.position] ? "next" : "");
    button.title = about.transitions[step.transition] || "";
    button.append(
      step.story ? createElement("span", step.story, "story") : createElement("span", step.label, "name"),
      createElement("span", step.story && state.ensemble ? step.label : summarizeChanges(step.changes), "effect"),
    );
    button.addEventListener("click", () => takeStep(step.name));
    return createListItem(button);
  });
  if (!items.length) {
    items.push(
      createElement("li", state.enabled.length ? "No step matches the filter." : "This state is terminal."),
    );
  }
  byId("steps").replaceChildren(...items);
  scrollToCurrent(byId("steps"), ".next");
  byId("steps-title").textContent = `Enabled steps (${state.enabled.length})`;
}

// Returns the map entry that a field belongs to: "servers[s1]" for "servers[s1].peers[s2].ack", "" for other fields.
function getFieldGroup(field) {
  const match = /^([^.[]*\[[^\]]*\])\./.exec(field);
  return match ? match[1] : "";
}

function renderState() {
  const changed = new Map(state.changed.map((change) => [change.field, change]));
  const filterText = byId("fields").value.toLowerCase();
  const groups = new Map();
  for (const [field, value] of state.fields) {
    if (byId("changed").checked && !changed.has(field)) continue;
    if (!field.toLowerCase().includes(filterText)) continue;
    const group = getFieldGroup(field);
    if (!groups.has(group)) groups.set(group, []);
    groups.get(group).push(createFieldRow(field, group, value, changed.get(field)));
  }
  if (!groups.size) groups.set("", [createEmptyRow()]);
  byId("state").replaceChildren(
    ...[...groups].map(([group, rows]) => {
      const body = createElement("tbody");
      if (groups.size > 1 || group) {
        const head = createElement("th", group || "other fields");
        head.scope = "rowgroup";
        head.colSpan = 2;
        const row = createElement("tr");
        row.append(head);
        body.append(row);
      }
      body.append(...rows);
      return body;
    }),
  );
}

function createFieldRow(field, group, value, change) {
  const name = field.slice(group.length).replace(/^\./, "");
  const content = [...(change ? [createElement("del", change.before), " "] : []), ...allowLineBreaks(value)];
  return createLabelledRow(name, field, content, change ? "changed" : "");
}

function createEmptyRow() {
  const row = createElement("tr");
  const cell = createElement(
    "td",
    byId("changed").checked ? "The last step changed no matching field." : "No field matches the filter.",
  );
  cell.colSpan = 2;
  row.append(cell);
  return row;
}

function renderNotation() {
  byId("notation").replaceChildren(
    ...state.notation.map(([example, meaning]) => {
      const entry = createElement("div"),
        term = createElement("dt");
      term.append(createElement("code", example));
      entry.append(term, " ", createElement("dd", meaning));
      return entry;
    }),
  );
}

function renderProperties() {
  byId("violated").replaceChildren(
    ...state.properties
      .filter((property) => property.violated)
      .map((property) =>
        createListItem(
          createElement("strong", about.properties[property.name].label),
          property.said.slice(about.properties[property.name].label.length),
        ),
      ),
  );
  byId("properties").replaceChildren(
    ...state.properties.map((property) => {
      const { label, kind, sentence, demand } = about.properties[property.name];
      const classes = property.violated ? "violated" : property.holds ? "true" : "open";
      const verdict = demand ? (property.holds ? "ok" : "violated") : String(property.holds);
      return createPropertyItem(label, verdict, classes, kind, property.said || sentence);
    }),
  );
}

// -- Bookmarks, stored in localStorage --

const getStorageKey = () => `zabcheck:${about.title}`;

function loadBookmarks() {
  try {
    return JSON.parse(localStorage.getItem(getStorageKey())) || [];
  } catch {
    return [];
  }
}

function saveBookmarks(bookmarks) {
  localStorage.setItem(getStorageKey(), JSON.stringify(bookmarks));
  renderBookmarks();
}

function addBookmark() {
  const name = cursor.position ? `${cursor.position}: ${cursor.path[cursor.position - 1]}` : "initial state";
  saveBookmarks([
    ...loadBookmarks().filter((bookmark) => bookmark.hash !== formatHash(cursor)),
    { name, hash: formatHash(cursor) },
  ]);
  setStatus("Bookmark added.");
}

function renderBookmarks() {
  const bookmarks = loadBookmarks();
  byId("marks-part").hidden = !bookmarks.length;
  byId("marks").replaceChildren(
    ...bookmarks
      .filter((bookmark) => parseHash(bookmark.hash))
      .map((bookmark) => {
        const link = createElement("a", bookmark.name);
        link.href = bookmark.hash;
        const remove = createElement("button", "×");
        remove.setAttribute("aria-label", `Remove bookmark ${bookmark.name}`);
        remove.addEventListener("click", () =>
          saveBookmarks(loadBookmarks().filter((other) => other.hash !== bookmark.hash)),
        );
        return createListItem(link, remove);
      }),
  );
}

// -- Random walks and searches --

const NO_STEPS = {
  seek: "The current state matches the target.",
  wander: "No step is enabled.",
  idle: "The servers are idle.",
};

// Requests steps from `endpoint` that continue from the current state, and moves to their end.
async function extendPath(endpoint, body, busyMessage) {
  const root = cursor.root,
    path = getPathPrefix();
  player.pause();
  document.body.setAttribute("aria-busy", "true");
  setStatus(busyMessage);
  try {
    const result = await callApi(endpoint, { root, path, ...body });
    if (result.assumptions) {
      byId("assumptions").textContent = `Warning: ${result.assumptions.join(" ")}`;
      byId("assumptions").hidden = false;
    }
    if (!result.steps) setStatus(result.reason, true);
    else if (!result.steps.length) setStatus(NO_STEPS[endpoint]);
    else if (endpoint === "idle") playQuickly({ root, position: path.length, path: [...path, ...result.steps] });
    else navigate({ root, position: path.length + result.steps.length, path: [...path, ...result.steps] });
  } catch (error) {
    setStatus(error.message, true);
  } finally {
    document.body.removeAttribute("aria-busy");
  }
}

const walkRandomly = () =>
  extendPath(
    "wander",
    { steps: Math.max(1, Number(byId("count").value) || 1), seed: Math.floor(Math.random() * 2 ** 31) },
    "Taking random steps…",
  );
const runUntilIdle = () => state?.ensemble && extendPath("idle", {}, "");
const searchForProperty = () => extendPath("seek", { property: byId("goal").value }, "Searching…");

const keyActions = {
  ArrowLeft: () => goToPosition(cursor.position - 1),
  ArrowRight: () => goToPosition(cursor.position + 1),
  Home: () => goToPosition(0),
  End: () => goToPosition(cursor.path.length),
  r: walkRandomly,
  i: runUntilIdle,
  b: addBookmark,
};

// Returns the search targets of one kind: safety properties to violate, or other predicates to satisfy.
function createPropertyOptions(isSafety, label) {
  const group = createElement("optgroup");
  group.label = label;
  group.append(
    ...Object.keys(about.properties)
      .filter((name) => about.properties[name].demand === isSafety)
      .map((name) => {
        const { label } = about.properties[name];
        const option = createElement("option", isSafety ? `${label} is violated` : label);
        option.value = name;
        return option;
      }),
  );
  return group;
}

initializePage((description) => {
  about = description;
  setTitle(about.model);
  byId("about").textContent = about.sentence;
  byId("question").textContent = about.title;
  renderSummary(about.story, (position) => formatHash({ ...about.start, position }));
  byId("goal").replaceChildren(
    createPropertyOptions(false, "Reach a goal"),
    createPropertyOptions(true, "Violate a property"),
  );
  bindActions(keyActions, {
    wander: walkRandomly,
    idle: runUntilIdle,
    seek: searchForProperty,
    mark: addBookmark,
    root: keyActions.Home,
  });
  byId("filter").addEventListener("input", () => state && renderEnabledSteps());
  for (const id of ["fields", "changed"]) byId(id).addEventListener("input", () => state && renderState());
}, renderLocation);
