// The model page: the current state, its enabled steps and its properties.
"use strict";

let about = null; // the response of /api/about

function render() {
  byId("position").textContent = `step ${cursor.position} of ${cursor.path.length}`;
  enableNavigation(cursor.position > 0, cursor.position < cursor.path.length);
  renderBranch();
  renderEnsemble();
  renderTrace();
  renderEnabledSteps();
  renderState();
  renderNotation();
  renderProperties();
  renderBookmarks();
  offerViolatedProperty();
}

// Says where the trace leaves the one that the page opened, and marks the events of the summary that it lacks.
function renderBranch() {
  const shared = findLastSharedPosition(),
    where = shared > 0 ? `after step ${shared}` : "at its initial state";
  byId("branch").hidden = isOnOpenedTrace() || !(about.story || about.start.path.length);
  byId("branch-text").textContent = `You have left the ${about.kind} ${where}.`;
  highlightSummaryEvent(cursor.position <= shared ? cursor.position : -1);
  for (const link of byId("story").querySelectorAll("a"))
    link.closest("li, p").classList.toggle("absent", parseHash(link.hash)?.position > shared);
  byId("cycle")?.classList.toggle("absent", !isOnOpenedTrace());
}

// Replaces the items of a list of buttons. The focus stays on the button with the same value, or else at its place.
function replaceButtons(list, items) {
  const focused = document.activeElement,
    index = [...list.querySelectorAll("button")].indexOf(focused);
  list.replaceChildren(...items);
  if (index < 0) return;
  const buttons = [...list.querySelectorAll("button")];
  const successor = buttons.find(({ value }) => value === focused.value) ?? buttons[index] ?? buttons.at(-1);
  (successor ?? list).focus({ preventScroll: true });
}

function summarizeChanges(changes) {
  if (!changes.length) return "no state change";
  const preview = changes
    .slice(0, 3)
    .map((change) => `${change.field} → ${truncate(change.after)}`)
    .join(" · ");
  return changes.length > 3 ? `${preview} · ${changes.length - 3}\u00a0more` : preview;
}

const truncate = (text, length = 60) => (text.length > length ? `${text.slice(0, length - 1)}…` : text);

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
    button.value = step.name;
    // The second half of a double click must not hit the step that has taken the first one's place.
    button.addEventListener("click", (event) => event.detail > 1 || takeStep(step.name));
    return createListItem(button);
  });
  if (!items.length) items.push(createElement("li", explainEmptySteps()));
  replaceButtons(byId("steps"), items);
  scrollToCurrent(byId("steps"), ".next");
  byId("steps-title").textContent = `Enabled steps (${state.enabled.length})`;
}

function explainEmptySteps() {
  if (state.enabled.length) return "No step matches the filter.";
  return state.errors.length ? "No step can be taken." : "This state is terminal.";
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

function createDefinition([code, meaning]) {
  const entry = createElement("div"),
    term = createElement("dt");
  term.append(createElement("code", code));
  entry.append(term, " ", createElement("dd", meaning));
  return entry;
}

function renderNotation() {
  byId("notation").replaceChildren(...state.notation.map(createDefinition));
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
    ...state.errors.map((error) => createListItem(createElement("strong", "Exception in this state: "), error)),
  );
  byId("properties").replaceChildren(
    ...state.properties.map((property) => {
      const { label, kind, sentence, demand } = about.properties[property.name];
      if (property.error) return createPropertyItem(label, "error", "violated", kind, property.error);
      const classes = property.violated ? "violated" : property.holds ? "true" : "open";
      const verdict = demand ? (property.holds ? "ok" : "violated") : String(property.holds);
      return createPropertyItem(label, verdict, classes, kind, property.said || sentence);
    }),
  );
}

// -- Setting up --

function renderBounds() {
  byId("question").textContent = about.title;
  byId("bounds").replaceChildren(...Object.entries(about.bounds).map(createDefinition));
  byId("search-bounds").hidden = !about.search_bounds.length;
  byId("search-bounds").lastElementChild.textContent = about.search_bounds.join(" ");
}

function describeCycle() {
  const first = about.cycle_from + 1,
    last = about.start.path.length;
  if (first > last) return `The system can stay in ${last ? `the state after step ${last}` : "its initial state"} forever.`;
  return first === last ? `Step ${last} repeats forever.` : `Steps ${first} to ${last} repeat forever.`;
}

function renderOpenedTrace() {
  renderSummary(about.story, (position) => formatHash({ ...about.start, position }));
  byId("story").classList.toggle("doubted", about.doubted);
  byId("story").classList.toggle("witness", about.kind === "witness");
  byId("resume").textContent = `Return to the ${about.kind}`;
  if (about.cycle_from === null) return;
  const line = createElement("p", describeCycle());
  line.id = "cycle";
  byId("story").firstElementChild.after(line);
}

function returnToOpenedTrace() {
  navigate({ ...about.start, position: Math.max(0, Math.min(cursor.position, findLastSharedPosition())) });
  byId("run").focus({ preventScroll: true }); // the button disappears
}

// The user may return from editing the model, and must not go on reading the old one's results.
async function checkModelIsCurrent() {
  const wasOutdated = isOutdated();
  try {
    await callApi("place", { root: 0, path: [] });
    if (wasOutdated) location.reload();
  } catch (error) {
    setStatus(error.message, true);
  }
}

const keyActions = {
  ArrowLeft: () => moveBy(-1),
  ArrowRight: () => moveBy(1),
  Home: () => goToPosition(0),
  End: () => goToPosition(Infinity),
  Escape: cancelSearch,
  r: walkRandomly,
  i: runUntilIdle,
  b: () => afterLoading(addBookmark),
};

addEventListener("focus", checkModelIsCurrent);
initializePage((description) => {
  about = description;
  cursor = about.start;
  setTitle(about.model);
  byId("about").textContent = about.sentence;
  byId("count").max = about.limits.random;
  renderBounds();
  renderOpenedTrace();
  setUpTargets();
  setUpTrace();
  bindActions(keyActions, {
    wander: walkRandomly,
    idle: runUntilIdle,
    seek: searchForProperty,
    cancel: cancelSearch,
    resume: returnToOpenedTrace,
    mark: keyActions.b,
    root: keyActions.Home,
  });
  byId("filter").addEventListener("input", () => state && renderEnabledSteps());
  for (const id of ["fields", "changed"]) byId(id).addEventListener("input", () => state && renderState());
}, renderLocation);
