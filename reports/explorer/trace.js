// The trace panel of the model page: the step names, and the sequence diagram beside them. Uses globals of model.js.
"use strict";

let renderedTraceKey = "";
let stories = []; // the narration of each step of the path that `renderedTraceKey` names

const getTraceKey = () => JSON.stringify([cursor.root, cursor.path]);

function renderTrace() {
  const root = byId("root");
  root.lastElementChild.textContent = about.roots > 1 ? `initial state ${cursor.root}` : "initial state";
  if (cursor.position === 0) root.setAttribute("aria-current", "step");
  else root.removeAttribute("aria-current");
  renderTakenSteps();
  renderDiagram();
}

function renderTakenSteps() {
  byId("taken").replaceChildren(
    ...cursor.path.map((name, i) => {
      const button = createElement("button", "", i >= cursor.position ? "step later" : "step");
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

// The diagram covers the whole path, so it is fetched only when the path changes. Steps after the cursor are dimmed.
async function renderDiagram() {
  const traceKey = getTraceKey();
  if (traceKey !== renderedTraceKey) {
    const request = () => callApi("diagram", { root: cursor.root, path: cursor.path });
    await renderLatest("diagram", request, ({ picture, heads, stories: narrations }) => {
      renderedTraceKey = traceKey;
      stories = narrations;
      byId("heads").replaceChildren(parseSvg(heads));
      byId("run").querySelector(":scope > svg")?.remove();
      byId("run").append(parseSvg(picture));
      byId("run")
        .querySelectorAll(":scope > svg .row")
        .forEach((row) => {
          row.addEventListener("click", () => goToPosition(Number(row.dataset.row)));
        });
      if (stories.some(Boolean)) renderTakenSteps();
      else scrollToCurrentStep();
    });
  }
  byId("run")
    .querySelectorAll(":scope > svg .row")
    .forEach((row) => {
      row.classList.toggle("chosen", Number(row.dataset.row) === cursor.position);
      row.classList.toggle("other", Number(row.dataset.row) > cursor.position);
    });
  byId("run")
    .querySelectorAll(":scope > svg .message")
    .forEach((message) => {
      message.classList.toggle("other", Number(message.dataset.sent) > cursor.position);
    });
}

const parseSvg = (svg) =>
  document.importNode(new DOMParser().parseFromString(svg, "image/svg+xml").documentElement, true);
