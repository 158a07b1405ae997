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

// Returns the caption of the current state, as long as the path is that of the walkthrough.
function getCaption() {
  if (!about.captions.length) return "";
  const isOnWalkthrough = getPathPrefix().every((name, i) => name === about.start.path[i]);
  return isOnWalkthrough ? about.captions[cursor.position] : "You have left the walkthrough.";
}

function renderEnsemble() {
  const section = byId("ensemble");
  if (!state.ensemble) return;
  if (section.hidden) byId("state-part").open = section.hidden = false;
  const hadFocus = section.querySelector(".picture").contains(document.activeElement);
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
  if (hadFocus) section.querySelector(".picture").focus({ preventScroll: true });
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
  takeStep(control.dataset.step);
}

for (const type of ["click", "keydown"]) byId("ensemble").addEventListener(type, takeClickedStep);
addEventListener("scroll", repeatGuarantees);
addEventListener("popstate", player.pause);
