"use strict";
// The controls of the ensemble picture that the report and the explorer share: play, the slider, and saving as SVG.
// `goTo(position)` asks the page to move. The page then calls `update`, which schedules the next move while playing.
function createPlayer(goTo) {
  const STEP_MILLISECONDS = 1100,
    CAPTION_MILLISECONDS_PER_CHARACTER = 30;
  const find = (name) => document.querySelector(`.player .${name}`);
  const slider = find("slider");
  let delay = 0, // between steps; 0 while paused
    timer;

  function schedule(extra = 0) {
    clearTimeout(timer);
    if (Number(slider.value) === Number(slider.max)) delay = 0;
    find("play").textContent = delay ? "Pause" : "Play";
    if (delay) timer = setTimeout(() => goTo(Number(slider.value) + 1), delay + extra);
  }

  function pause() {
    delay = 0;
    schedule();
  }

  function play(from, milliseconds = STEP_MILLISECONDS) {
    delay = milliseconds;
    find("play").textContent = "Pause";
    goTo(from);
  }

  function save() {
    const link = document.createElement("a");
    const rules = [...document.styleSheets].flatMap((sheet) => [...sheet.cssRules].map((rule) => rule.cssText));
    const style = `<style>${rules.filter((rule) => rule.includes(".ensemble")).join("\n")}</style>`;
    const picture = find("picture").firstElementChild.cloneNode(true);
    for (const button of picture.querySelectorAll(".button:not(:has(.partitioned))")) button.remove();
    const svg = new XMLSerializer().serializeToString(picture);
    link.href = URL.createObjectURL(new Blob([svg.replace(/<\/svg>$/, `${style}</svg>`)], { type: "image/svg+xml" }));
    link.download = `step-${slider.value}.svg`;
    link.click();
  }

  find("play").addEventListener("click", () =>
    delay ? pause() : play(slider.value === slider.max ? 0 : Number(slider.value) + 1),
  );
  find("save").addEventListener("click", save);
  slider.addEventListener("input", () => {
    pause();
    goTo(Number(slider.value));
  });

  // Shows the state after `position` of `length` steps. `svg` is markup in which all text is already escaped.
  function update({ position, length, svg, words, caption }) {
    const isNewCaption = caption !== find("caption").textContent;
    slider.max = length;
    slider.value = position;
    find("play").disabled = slider.disabled = !length;
    find("caption").textContent = caption;
    find("words").textContent = position ? `Step ${position}: ${words}` : "Initial state";
    const picture = new DOMParser().parseFromString(svg, "image/svg+xml").documentElement;
    find("picture").replaceChildren(document.importNode(picture, true));
    schedule(isNewCaption && delay === STEP_MILLISECONDS ? caption.length * CAPTION_MILLISECONDS_PER_CHARACTER : 0);
  }

  return { update, play, pause };
}
