// Shared by the explorer's pages: API calls, DOM helpers, navigation and keyboard shortcuts.
"use strict";

const byId = (id) => document.getElementById(id);

function createElement(tag, text = "", classes = "") {
  const element = document.createElement(tag);
  if (text) element.textContent = text;
  if (classes) element.className = classes;
  return element;
}

// Calls an endpoint, below the page's URL because that has the token. Throws an Error with a message for the user.
async function callApi(endpoint, body, signal) {
  const headers = { "Content-Type": "application/json" };
  let response, result;
  try {
    response = await fetch(`api/${endpoint}`, { method: "POST", headers, body: JSON.stringify(body), signal });
    result = await response.json();
  } catch {
    throw new Error("The explorer has stopped. Run `zabcheck explore` again, and open the URL that it prints.");
  }
  const isModelEdited = response.status === 409;
  if (isModelEdited) {
    document.body.classList.add("outdated");
    setStatus(result.error, true); // the caller may report the error in a part of the page that is now hidden
  }
  if (result.error) throw new Error(result.error);
  return result;
}

const isOutdated = () => document.body.classList.contains("outdated");

function setStatus(message, isError = false) {
  byId("status").textContent = message;
  byId("status").classList.toggle("wrong", isError);
}

// Scrolls a list to center its current item, without scrolling the page.
function scrollToCurrent(list, selector = "[aria-current]") {
  const item = list.querySelector(selector);
  if (item) list.scrollTop = item.offsetTop - (list.clientHeight - item.offsetHeight) / 2;
}

function createListItem(...content) {
  const item = createElement("li");
  item.append(...content);
  return item;
}

// Returns a table row with `name` as its header cell and `title` as that cell's tooltip.
function createLabelledRow(name, title, content, classes = "") {
  const row = createElement("tr", "", classes);
  const label = createElement("th");
  const cell = createElement("td");
  label.append(...allowLineBreaks(name));
  label.scope = "row";
  label.title = title;
  cell.append(...content);
  row.append(label, cell);
  return row;
}

// Returns a list item with a property's name and verdict, and expandable details.
function createPropertyItem(name, verdict, classes, ...paragraphs) {
  const details = createElement("details");
  details.append(createElement("summary", name), ...paragraphs.map((text) => createElement("p", text)));
  const item = createListItem(createElement("span", verdict, "truth"), details);
  item.className = classes;
  return item;
}

// Sends a request and renders its response, unless a newer request for the same region was sent in the meantime.
const latestRequestIds = new Map();
async function renderLatest(region, request, render) {
  const requestId = (latestRequestIds.get(region) || 0) + 1;
  latestRequestIds.set(region, requestId);
  const isLatest = () => latestRequestIds.get(region) === requestId;
  try {
    const response = await request();
    if (isLatest()) render(response);
  } catch (error) {
    if (isLatest()) setStatus(error.message, true);
  }
}

function enableNavigation(canGoBack, canGoForward) {
  byId("first").disabled = byId("back").disabled = !canGoBack;
  byId("forward").disabled = byId("last").disabled = !canGoForward;
}

// Binds keys and buttons. `keyActions` maps keys to actions and must cover the four navigation keys, which also drive
// the navigation buttons. `buttonActions` maps the ids of the page's own buttons to actions.
function bindActions(keyActions, buttonActions) {
  const buttons = {
    first: keyActions.Home,
    back: keyActions.ArrowLeft,
    forward: keyActions.ArrowRight,
    last: keyActions.End,
    ...buttonActions,
  };
  for (const [id, action] of Object.entries(buttons)) byId(id).addEventListener("click", action);
  const actions = { ...keyActions, "/": () => byId("filter").focus() };
  addEventListener("keydown", (event) => {
    const isTyping = /^(INPUT|SELECT|TEXTAREA)$/.test(event.target.tagName);
    if (event.key === "Escape" && isTyping) event.target.blur();
    if (isTyping || event.ctrlKey || event.altKey || event.metaKey || !actions[event.key] || isOutdated()) return;
    event.preventDefault();
    actions[event.key]();
  });
}

// Sets the URL hash, which triggers rendering. An unchanged hash fires no event, so render directly in that case.
function navigateToHash(target, renderLocation) {
  if (target === location.hash) renderLocation();
  else location.hash = target;
}

// Fetches the page's description and passes it to `setUp`, then calls `renderLocation` now and on every hash change.
async function initializePage(setUp, renderLocation) {
  try {
    const about = await callApi("about", {});
    setUp(about);
  } catch (error) {
    setStatus(error.message, true);
    return;
  }
  addEventListener("hashchange", renderLocation);
  await renderLocation();
}

function setTitle(title) {
  document.title = `${title} · zabcheck explore`;
  byId("title").textContent = title;
}
