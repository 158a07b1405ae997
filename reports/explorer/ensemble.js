// The ensemble picture of the model page. A click on an element with a step takes that step. Uses globals of model.js.
"use strict";

const QUICK_STEP_MILLISECONDS = 90;

// The player's moves replace the history entry, so that the browser's Back button undoes a whole run.
const player = createPlayer((position) => {
  cancelSearch();
  show({ ...cursor, position }, { replacesHistory: true });
});

// Shows `target`, and plays the rest of its path.
function playQuickly(target) {
  const onShown = () => {
    setSearch(null);
    if (target.position < target.path.length) player.play(target.position + 1, QUICK_STEP_MILLISECONDS);
  };
  return show(target, { onShown });
}

function getCaption() {
  if (!about.captions.length) return "";
  const isScripted = cursor.position <= findLastSharedPosition();
  return isScripted ? about.captions[cursor.position] : "You have left the walkthrough.";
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
  if (section.hidden === Boolean(state.ensemble)) byId("state-part").open = section.hidden = !state.ensemble;
  if (!state.ensemble) return;
  const focused = document.activeElement.closest("[data-step]");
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

let clickedStep = "";

function takeClickedStep(event) {
  const control = event.target.closest("[data-step]");
  if (!control || (event.type === "keydown" && !["Enter", " "].includes(event.key))) return;
  event.preventDefault();
  // Quick clicks may repeat a step, such as a write, but must not hit the control that has taken its place.
  const isRepetition = event.detail > 1;
  if (!isRepetition) clickedStep = control.dataset.step;
  if (control.dataset.step === clickedStep) takeStep(clickedStep, isRepetition);
}

for (const type of ["click", "keydown"]) byId("ensemble").addEventListener(type, takeClickedStep);
addEventListener("scroll", repeatGuarantees);
