// The position of the model page. The URL hash holds it, so that links can be shared and the browser's history works:
//   #<position>[.<initial state index>]:<step name>/<step name>/...
// The path may extend beyond the position; those steps are the ones that "Forward" takes. Uses globals of model.js.
"use strict";

const MALFORMED_URL = "The part of the URL after # is no trace of this model, so the page shows its start.";

// The cursor and the URL change only with the state that is on the screen.
let cursor = { root: 0, position: 0, path: [] };
let state = null; // the response of /api/place for the cursor
let requested = null; // the cursor that is being loaded, if any
let loading = Promise.resolve();

function formatHash(target) {
  const root = target.root ? `.${target.root}` : "";
  return `#${target.position}${root}:${target.path.map(encodeURIComponent).join("/")}`;
}

// Returns the cursor that a hash encodes, or null.
function parseHash(hash) {
  const match = /^#(\d+)(?:\.(\d+))?:(.*)$/.exec(hash);
  if (!match) return null;
  try {
    const path = match[3] ? match[3].split("/").map(decodeURIComponent) : [];
    const target = { root: Number(match[2] || 0), position: Number(match[1]), path };
    return target.root < about.roots && target.position <= path.length ? target : null;
  } catch {
    return null;
  }
}

const getPathPrefix = (target = cursor) => target.path.slice(0, target.position);

// A control that is replaced while it is pressed gets no click, so rendering waits for the release and its click.
let pointerRelease = Promise.resolve();
addEventListener("pointerdown", (event) => {
  if (event.button || !event.target.closest("button, a, [data-step], .row")) return;
  pointerRelease = new Promise((resolve) => {
    onpointerup = onpointercancel = () => setTimeout(resolve);
  });
});

// Loads and shows `target`, unless another one is requested meanwhile. `onShown` runs after rendering.
function show(target, { replacesHistory = false, onShown = () => {} } = {}) {
  const request = (requested = { ...target });
  const load = async () => {
    try {
      const response = await callApi("place", { root: target.root, path: getPathPrefix(target) });
      await pointerRelease;
      if (requested !== request) return;
      requested = null;
      commit(target, response, replacesHistory);
      if (!response.stopped && !response.errors.length) onShown();
    } catch (error) {
      if (requested && requested !== request) return;
      requested = null;
      player.pause();
      setStatus(error.message, true);
    }
  };
  loading = load();
  return loading;
}

function commit(target, response, replacesHistory) {
  state = response;
  cursor = state.stopped ? { root: target.root, position: state.taken.length, path: state.taken } : target;
  const hash = formatHash(cursor);
  if (hash !== location.hash) history[replacesHistory ? "replaceState" : "pushState"](null, "", hash);
  render();
  const problem = state.stopped || state.errors[0];
  setStatus(problem ?? "", Boolean(problem));
}

// Moves on the user's behalf, which takes precedence over playing and searching.
function navigate(target, options = {}) {
  player.pause();
  const onShown = cancelSearch() ? () => setStatus(SEARCH_CANCELLED) : undefined;
  return show(target, { onShown, ...options });
}

function renderLocation() {
  const target = location.hash ? parseHash(location.hash) : about.start;
  const warning = target ? {} : { onShown: () => setStatus(MALFORMED_URL, true) };
  return navigate(target ?? about.start, { replacesHistory: true, ...warning });
}

// The cursor that the user has last asked for, so that a quick second move continues from it.
const getIntendedCursor = () => (search ? cursor : (requested ?? cursor));

function goToPosition(position) {
  const target = getIntendedCursor();
  navigate({ ...target, position: Math.max(0, Math.min(position, target.path.length)) });
}

const moveBy = (count) => goToPosition(getIntendedCursor().position + count);

// Runs `action` once the page shows the state that the user has asked for.
async function afterLoading(action) {
  while (requested && !search) await loading;
  if (state) action();
}

// Takes a step. The rest of the path is kept only if it starts with that step.
// After a quick earlier click, the step may be disabled by now, which is no news if the click only repeats that one.
function takeStep(name, isRepetition = false) {
  player.pause();
  afterLoading(() => {
    if (!state.enabled.some((step) => step.name === name)) {
      if (!isRepetition) setStatus(`${name} was not taken, because the previous step has disabled it.`, true);
    } else if (cursor.path[cursor.position] === name) moveBy(1);
    else navigate({ root: cursor.root, position: cursor.position + 1, path: [...getPathPrefix(), name] });
  });
}

// Returns the last position at which the trace agrees with the one that the page opened; -1 in another initial state.
function findLastSharedPosition() {
  if (cursor.root !== about.start.root) return -1;
  const count = about.start.path.findIndex((name, i) => name !== cursor.path[i]);
  return count < 0 ? about.start.path.length : count;
}

const isOnOpenedTrace = () => findLastSharedPosition() === Math.max(cursor.path.length, about.start.path.length);
