// The actions that extend the trace by many steps: Find path, Random steps and Run until idle. Uses globals of model.js.
"use strict";

const SEARCH_CANCELLED = "The search was cancelled.";
const LIVENESS_KINDS = ["recovery", "eventually"];

let search = null; // the AbortController of the running action, until its result is on the screen
let hasChosenTarget = false;

function setSearch(controller) {
  search = controller;
  byId("cancel").hidden = !search;
}

// Returns whether an action was running. The server ends its search when the request is aborted.
function cancelSearch() {
  if (!search) return false;
  search.abort();
  setSearch(null);
  requested = null;
  setStatus(SEARCH_CANCELLED);
  return true;
}

// Requests steps from `endpoint` that continue from the current state. `showSteps` gets the cursor at their end.
function extendPath(endpoint, body, busyMessage, showSteps) {
  player.pause();
  cancelSearch();
  afterLoading(async () => {
    cancelSearch(); // another action may have waited for the same state
    const controller = new AbortController(),
      { root } = cursor,
      prefix = getPathPrefix();
    setSearch(controller);
    setStatus(busyMessage);
    try {
      const result = await callApi(endpoint, { root, path: prefix, ...body }, controller.signal);
      if (result.assumptions) {
        byId("assumptions").textContent = `Warning: ${result.assumptions.join(" ")}`;
        byId("assumptions").hidden = false;
      }
      if (!result.steps) throw new Error(`No path was found: ${result.reason}.`);
      if (result.reason && !result.steps.length) throw new Error(result.reason);
      const path = [...prefix, ...result.steps];
      await showSteps({ root, position: path.length, path }, result.steps.length, result.reason);
    } catch (error) {
      if (!controller.signal.aborted) setStatus(error.message, true);
    } finally {
      if (search === controller) setSearch(null);
    }
  });
}

const formatSteps = (count) => `${count.toLocaleString("en")} ${count === 1 ? "step" : "steps"}`;
const listViolated = () => state.properties.filter((property) => property.violated).map(({ name }) => name);

// Shows `target`, and says how the page got there and what is violated.
function showAndReport(target, sentence) {
  const onShown = () => {
    const labels = listViolated().map((name) => about.properties[name].label);
    setStatus(labels.length ? `${sentence} Violated: ${labels.join(", ")}.` : sentence);
  };
  return show(target, { onShown });
}

function walkRandomly() {
  const steps = Number(byId("count").value);
  if (!Number.isInteger(steps) || steps < 1 || steps > about.limits.random) {
    setStatus(`Enter a whole number from 1 to ${about.limits.random.toLocaleString("en")} beside Random steps.`, true);
    return;
  }
  extendPath("wander", { steps, seed: Math.floor(Math.random() * 2 ** 31) }, "Taking random steps…", (target, count) =>
    count ? showAndReport(target, `Took ${formatSteps(count)} at random.`) : setStatus("No step is enabled."),
  );
}

function runUntilIdle() {
  if (!state?.ensemble) return;
  extendPath("idle", {}, "Running…", (target, count) =>
    count ? playQuickly({ ...target, position: target.position - count + 1 }) : setStatus("The servers are idle."),
  );
}

function searchForProperty(event) {
  if (event.detail > 1) return; // the second half of a double click
  const property = byId("goal").value;
  extendPath("seek", { property }, "Searching…", (target, count, exception) => {
    if (!count) return setStatus("The current state matches the target.");
    return showAndReport(target, exception || `Found a path of ${formatSteps(count)} to ${describeOutcome(property)}.`);
  });
}

function describeOutcome(name) {
  const { label, demand } = about.properties[name];
  return `a state in which ${label} is ${demand ? "violated" : "true"}`;
}

// -- The menu of targets --

function createTargetGroup(label, verb, isMember) {
  const group = createElement("optgroup");
  group.label = label;
  for (const [name, property] of Object.entries(about.properties)) {
    if (!isMember(property)) continue;
    const sentence = property.sentence && ` — ${truncate(property.sentence, 110)}`;
    const option = new Option(`${verb} ${property.label}${sentence}`, name);
    option.title = property.sentence;
    group.append(option);
  }
  return group;
}

function setUpTargets() {
  const groups = [
    createTargetGroup("Safety properties", "Violate", ({ demand }) => demand),
    createTargetGroup("Goals", "Reach", ({ kind }) => kind === "goal"),
    createTargetGroup("Conditions of liveness properties", "Reach", ({ kind }) => LIVENESS_KINDS.includes(kind)),
  ];
  byId("goal").replaceChildren(...groups.filter((group) => group.children.length));
  byId("goal").disabled = byId("seek").disabled = !byId("goal").length;
  if (Object.hasOwn(about.properties, about.target)) byId("goal").value = about.target;
  byId("goal").addEventListener("change", () => {
    const name = byId("goal").value;
    hasChosenTarget = true;
    if (!search) setStatus(`Find path looks for ${describeOutcome(name)}. ${about.properties[name].sentence}`);
  });
}

// Selects a property that the current state violates, unless the user has made a choice.
function offerViolatedProperty() {
  const violated = listViolated(),
    isSettled = hasChosenTarget || (about.story && !about.doubted) || violated.includes(byId("goal").value);
  if (violated.length && !isSettled) byId("goal").value = violated[0];
}
