// The trace panel of the model page: the step names, and the sequence diagram beside them. Uses globals of model.js.
"use strict";

let renderedTraceKey = "";
let stories = []; // the narration of each step of the path that `renderedTraceKey` names

const getTraceKey = () => JSON.stringify([cursor.root, cursor.path]);

const watchColumns = createWatchColumns({ initial: [], rows: [] }, byId("column-heads"), byId("columns"));

function setUpTrace() {
  bindWatchInput(byId("watch"), watchColumns);
  byId("roots-part").hidden = about.roots < 2;
  for (let root = 0; root < about.roots; root++) {
    const label = about.root_labels[root];
    byId("roots").append(new Option(label ? `${root}: ${truncate(label, 110)}` : root, root));
  }
  byId("roots").addEventListener("change", () => navigate({ root: byId("roots").selectedIndex, position: 0, path: [] }));
}

function renderTrace() {
  byId("roots").selectedIndex = cursor.root;
  const root = byId("root");
  root.lastElementChild.textContent = about.roots > 1 ? `initial state ${cursor.root}` : "initial state";
  if (cursor.position === 0) root.setAttribute("aria-current", "step");
  else root.removeAttribute("aria-current");
  renderTakenSteps();
  renderDiagram();
}

function renderTakenSteps() {
  const cycleFrom = (isOnOpenedTrace() ? about.cycle_from : null) ?? Infinity;
  replaceButtons(
    byId("taken"),
    cursor.path.map((name, i) => {
      const button = createElement("button", "", i >= cursor.position ? "step later" : "step");
      button.value = i;
      button.classList.toggle("repeats", i >= cycleFrom);
      const story = getTraceKey() === renderedTraceKey && stories[i];
      button.title = story ? `${story} (${name})` : name;
      const label = createElement(story ? "span" : "code", "", "name");
      label.append(...allowLineBreaks(story || name));
      button.append(createElement("span", String(i + 1), "number"), " ", label);
      if (i + 1 === cursor.position) button.setAttribute("aria-current", "step");
      button.addEventListener("click", () => goToPosition(i + 1));
      return createListItem(button);
    }),
  );
  scrollToCurrentStep();
}

function scrollToCurrentStep() {
  const current = byId("taken").children[cursor.position - 1];
  byId("run").scrollTop = current ? current.offsetTop - byId("run").clientHeight / 2 : 0;
}

const listDrawn = (selector) => byId("run").querySelectorAll(`:scope > svg ${selector}`);

function clearDiagram() {
  renderedTraceKey = "";
  byId("heads").replaceChildren();
  byId("run").querySelector(":scope > svg")?.remove();
}

function showDiagram(diagram) {
  clearDiagram();
  renderedTraceKey = getTraceKey();
  stories = diagram.stories;
  byId("heads").append(parseSvg(diagram.heads));
  byId("run").append(parseSvg(diagram.picture));
  for (const row of listDrawn(".row")) row.addEventListener("click", () => goToPosition(Number(row.dataset.row)));
  watchColumns.setDiagram(diagram);
  byId("watched-fields").replaceChildren(...watchColumns.createOptions());
  if (stories.some(Boolean)) renderTakenSteps();
  else scrollToCurrentStep();
}

// Shows `reason` in place of the diagram and the watches, which would be those of another path.
function omitDiagram(reason) {
  if (reason) clearDiagram();
  byId("no-diagram").textContent = reason;
  byId("watch").disabled = Boolean(reason);
  byId("run").classList.toggle("undrawn", Boolean(reason));
}

// The diagram covers the whole path, so it is fetched only when the path changes.
let requestedTraceKey = "";
async function renderDiagram() {
  const traceKey = getTraceKey();
  if (traceKey !== requestedTraceKey) {
    requestedTraceKey = traceKey;
    const { diagram, reason = "" } = await fetchDiagram();
    await pointerRelease;
    if (traceKey !== getTraceKey()) return;
    omitDiagram(reason);
    if (diagram) showDiagram(diagram);
    else requestedTraceKey = "";
  }
  dimLaterSteps();
}

async function fetchDiagram() {
  const limit = about.limits.diagram;
  if (cursor.path.length > limit) return { reason: `The diagram and the watches need at most ${formatSteps(limit)}.` };
  try {
    return { diagram: await callApi("diagram", { root: cursor.root, path: cursor.path }) };
  } catch (error) {
    return { reason: error.message };
  }
}

function dimLaterSteps() {
  for (const row of listDrawn(".row")) {
    row.classList.toggle("chosen", Number(row.dataset.row) === cursor.position);
    row.classList.toggle("other", Number(row.dataset.row) > cursor.position);
  }
  for (const message of listDrawn(".message"))
    message.classList.toggle("other", Number(message.dataset.sent) > cursor.position);
}

const parseSvg = (svg) =>
  document.importNode(new DOMParser().parseFromString(svg, "image/svg+xml").documentElement, true);
