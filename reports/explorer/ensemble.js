// The ensemble picture of the model page. A click on an element with a step takes that step. Uses globals of model.js.
"use strict";

const QUICK_STEP_MILLISECONDS = 90;

// The player's moves replace the history entry, so that the browser's Back button undoes a whole run.
const player = createPlayer((position) => {
  history.replaceState(null, "", formatHash({ ...cursor, position }));
  renderLocation();
});

function playQuickly(target) {
  cursor = target;
  history.pushState(null, "", formatHash(target));
  player.play(target.position + 1, QUICK_STEP_MILLISECONDS);
}

// Returns the number of steps at the start of the path that are those of the walkthrough.
function countScriptedSteps() {
  const count = about.start.path.findIndex((name, i) => name !== cursor.path[i]);
  return count < 0 ? about.start.path.length : count;
}

function getCaption() {
  if (!about.captions.length) return "";
  return cursor.position <= countScriptedSteps() ? about.captions[cursor.position] : "You have left the walkthrough.";
}

// Moves the focus to the control that has replaced `old`: a button with its label, or the next message to its server.
function restoreFocus(old) {
  const describe = (control) =>
    JSON.stringify(control.closest("[data-server], [data-between]").dataset) +
    control.querySelector(".box")?.textContent;
  const controls = [...byId("ensemble").querySelectorAll("[data-step]")];
  const successor = controls.find((control) => describe(control) === describe(old));
  (successor ?? byId("ensemble").querySelector(".picture")).focus({ preventScroll: true });
}

function renderEnsemble() {
  const section = byId("ensemble");
  if (!state.ensemble) return;
  if (section.hidden) byId("state-part").open = section.hidden = false;
  const focused = document.activeElement.closest("[data-step]");
  const isScripted = countScriptedSteps() === Math.max(cursor.path.length, about.start.path.length);
  byId("resume").hidden = !about.captions.length || isScripted;
  section.querySelector(".caption").classList.toggle("reserved", about.captions.length > 0);
  player.update({
    position: cursor.position,
    length: cursor.path.length,
    svg: state.ensemble,
    words: state.story || cursor.path[cursor.position - 1],
    caption: getCaption(),
  });
  if (!cursor.path.length)
    section.querySelector(".words").textContent = "Click a button on a server, or a message to deliver it.";
  if (focused) restoreFocus(focused);
  repeatGuarantees();
}

function repeatGuarantees() {
  const lines = [...byId("ensemble").querySelectorAll(".guarantee")];
  byId("guarantees").replaceChildren(...lines.map((line) => createElement("span", line.textContent, line.classList)));
  const barBottom = document.querySelector("nav").getBoundingClientRect().bottom;
  byId("guarantees").hidden = !lines.length || lines[0].getBoundingClientRect().top >= barBottom;
}

function takeClickedStep(event) {
  const control = event.target.closest("[data-step]");
  if (!control || (event.type === "keydown" && !["Enter", " "].includes(event.key))) return;
  event.preventDefault();
  // The second half of a double click must not hit the button that has taken the first one's place.
  const isReplacement = control.matches(".button") && control.dataset.step !== cursor.path[cursor.position - 1];
  if (!(event.detail > 1 && isReplacement)) takeStep(control.dataset.step);
}

for (const type of ["click", "keydown"]) byId("ensemble").addEventListener(type, takeClickedStep);
byId("resume").addEventListener("click", () =>
  navigate({ ...about.start, position: Math.min(cursor.position, countScriptedSteps()) }),
);
addEventListener("scroll", repeatGuarantees);
addEventListener("popstate", player.pause);
