// The recording page. The URL hash holds the index of the current event and any filters: #<index>?track=…&text=….
"use strict";

let about = null; // the response of /api/about
let currentIndex = 0;
let listing = { events: [], earlier: null, later: null }; // the matching rows around the current event
let rendering = null; // the promise of the latest `renderEvent`
let followsLink = false; // whether the next event to render was chosen with a link
const findingIndices = new Set(); // of the events that are evidence for a finding

function parseHash(hash) {
  const [, digits, query] = /^#(\d+)(?:\?(.*))?$/.exec(hash) ?? [];
  const filters = new URLSearchParams(query);
  return {
    index: digits ? Math.min(Number(digits), about.count - 1) : about.start,
    track: Object.hasOwn(about.tracks, filters.get("track")) ? filters.get("track") : "",
    text: filters.get("text") ?? "",
    isMalformed: Boolean(hash) && !digits,
  };
}

function formatHash(index, filters = {}) {
  const query = new URLSearchParams(Object.entries(filters).filter(([, value]) => value));
  return query.size ? `#${index}?${query}` : `#${index}`;
}

const readFilters = () => ({ track: byId("track").value, text: byId("filter").value });
const getLabel = (property) => about.labels[property] ?? property;
const goToEvent = (index) => navigateToHash(formatHash(index, readFilters()), renderLocation);

// Typing adds no entries to the browser's history.
function applyFilters() {
  history.replaceState(null, "", formatHash(currentIndex, readFilters()));
  renderLocation();
}

function renderLocation() {
  if (about.count) rendering = renderEvent(parseHash(location.hash));
  else setStatus("The recording has no events.");
}

async function renderEvent({ index, track, text, isMalformed }) {
  byId("track").value = track;
  if (byId("filter").value !== text) byId("filter").value = text;
  currentIndex = index;
  const request = () => Promise.all([callApi("events", { at: index, track, text }), callApi("event", { at: index })]);
  await renderLatest("event", request, ([around, event]) => {
    listing = around;
    byId("judged-part").hidden = true;
    byId("position").textContent = `event ${index + 1} of ${about.count}`;
    renderEventList();
    renderMatchCount();
    renderEventFields(event.fields);
    highlightSummaryEvent(findCurrentMoment());
    highlightCurrentFinding();
    if (followsLink) byId("events-part").scrollIntoView({ block: "nearest" });
    followsLink = false;
    setStatus(isMalformed ? "The URL names no event, so the page opened at its usual start." : "", isMalformed);
  });
}

// Returns the number of the moment whose event is nearest before the current one. Moments are ordered by time, but
// the list has the contents of disks last.
function findCurrentMoment() {
  const passed = Object.entries(about.moments).filter(([, index]) => index <= currentIndex);
  const [number] = passed.sort(([, a], [, b]) => a - b).at(-1) ?? [-1];
  return Number(number);
}

// Each of these returns the index of an event that passes the filters, if there is one.
const findFirstIndex = () => listing.earlier?.first ?? listing.events[0]?.index;
const findPreviousIndex = () => listing.events.findLast((event) => event.index < currentIndex)?.index;
const findNextIndex = () => listing.events.find((event) => event.index > currentIndex)?.index;
const findLastIndex = () => listing.later?.last ?? listing.events.at(-1)?.index;

async function goToMatch(findIndex) {
  await rendering; // the filters may just have changed
  const index = findIndex();
  if (index !== undefined) goToEvent(index);
}

function renderEventList() {
  enableNavigation(findPreviousIndex() !== undefined, findNextIndex() !== undefined);
  const list = byId("events");
  const hadFocus = list.contains(document.activeElement);
  const { events, earlier, later } = listing;
  const items = events.map(createEventItem);
  if (earlier) items.unshift(createMoreItem(earlier.count, "earlier", earlier.last));
  if (later) items.push(createMoreItem(later.count, "later", later.first));
  if (!items.length) items.push(createElement("li", "No event matches the filter."));
  list.replaceChildren(...items);
  // The filters may hide the current event.
  const nearest = events.find((event) => event.index >= currentIndex) ?? events.at(-1);
  const selector = `[data-index="${nearest?.index}"]`;
  scrollToCurrent(list, selector);
  if (hadFocus) list.querySelector(selector)?.focus({ preventScroll: true });
}

function createEventItem({ index, label, mark, text }) {
  const button = createElement("button", "", findingIndices.has(index) ? "marked" : "");
  const details = createElement("code");
  if (mark) details.append(createElement("strong", mark, "milestone"), " ");
  details.append(...allowLineBreaks(text));
  button.append(createElement("span", label, "track"), details);
  button.dataset.index = index;
  if (index === currentIndex) button.setAttribute("aria-current", "true");
  button.addEventListener("click", () => goToEvent(index));
  return createListItem(button);
}

const formatEventCount = (count, adjective) =>
  `${count.toLocaleString("en")} ${adjective} ${count === 1 ? "event" : "events"}`;

// Returns the row at an end of the list, which continues at the event `index`.
function createMoreItem(count, side, index) {
  const button = createElement("button", `Go to the ${formatEventCount(count, side)}`, "more");
  button.addEventListener("click", () => goToEvent(index));
  return createListItem(button);
}

// Shows the number of matches, and for each mark a link that lists its events.
function renderMatchCount() {
  const { events, earlier, later } = listing;
  const count = events.length + (earlier?.count ?? 0) + (later?.count ?? 0);
  const isFiltered = Object.values(readFilters()).some(Boolean);
  const links = Object.entries(about.marks).map(([mark, total]) =>
    createLink(`${mark} (${total})`, formatHash(currentIndex, { text: mark })),
  );
  const summary = formatEventCount(count, isFiltered ? "matching" : "recorded");
  const parts = [...links, about.limit].filter(Boolean);
  byId("matches").replaceChildren(summary, ...parts.flatMap((part) => [" · ", part]));
}

function createLink(text, hash) {
  const link = createElement("a", text);
  link.href = hash;
  return link;
}

// A link to an event may be far from the list, as on a phone.
function revealListAfterLink(event) {
  const link = event.target.closest("a");
  if (!link) return;
  followsLink = true;
  if (link.hash === location.hash) renderLocation(); // an unchanged hash fires no event
}

function renderEventFields({ wall, ...fields }) {
  // `time` shows the same clock, formatted
  const body = createElement("tbody");
  body.append(...Object.entries(fields).map(([name, value]) => createLabelledRow(name, name, allowLineBreaks(value))));
  byId("event").replaceChildren(body);
}

// Lists the findings. The first is the root cause and starts expanded.
function renderFindings() {
  const items = about.findings.map((finding, i) => {
    const details = createElement("details");
    const name = createElement("summary");
    const verdict = finding.doubt ? " is inconclusive" : " is violated";
    name.append(createElement("strong", getLabel(finding.property)), verdict);
    const links = createElement("ul");
    links.append(...finding.places.map(({ index, label }) => createListItem(createLink(label, formatHash(index)))));
    details.append(
      name,
      ...finding.facts.map(([label, text]) => createElement("p", `${label}: ${text}`)),
      createElement("p", "Evidence:"),
      links,
    );
    details.open = i === 0;
    const item = createListItem(details);
    item.className = finding.doubt ? "doubt" : "";
    return item;
  });
  if (!items.length) items.push(createNoFindingItem());
  byId("findings").replaceChildren(...items);
}

// Data can be lost, or the service down, although every server kept to the protocol.
function createNoFindingItem() {
  if (about.passed) return createElement("li", "No violations found.", "none");
  const text = `Not a pass: ${about.status}. No single property shows it; see the diagnosis above.`;
  return createElement("li", text, about.story ? "" : "doubt");
}

function highlightCurrentFinding() {
  for (const link of byId("findings").querySelectorAll("a")) {
    if (link.hash === formatHash(currentIndex)) link.setAttribute("aria-current", "true");
    else link.removeAttribute("aria-current");
  }
}

// Shows the status and each property's verdict for the recording up to the current event.
async function validatePrefix() {
  await rendering;
  const at = currentIndex;
  await renderLatest(
    "event",
    () => callApi("judge", { at }),
    ({ status, properties }) => {
      const order = ["violated", "inconclusive", "undecided", "holds", "not checked"];
      properties.sort((a, b) => order.indexOf(a.verdict) - order.indexOf(b.verdict));
      byId("properties").replaceChildren(...properties.map(createVerdictItem));
      byId("judged-title").textContent = `Up to event ${at + 1}: ${status}`;
      byId("judged-part").hidden = false;
      byId("judged-part").scrollIntoView({ block: "nearest" });
    },
  );
}

function createVerdictItem({ name, verdict, reason, checked }) {
  const classes = { violated: "violated", holds: "true" }[verdict] ?? "open";
  const text = checked ? `${verdict} (${checked})` : verdict;
  const item = createPropertyItem(getLabel(name), text, classes, about.properties[name]);
  if (reason) item.append(createElement("p", reason, "reason"));
  return item;
}

function renderDiagnosis() {
  byId("about").textContent = about.story ? about.status : `${about.status}: ${about.headline}`;
  byId("diagnosis-text").innerHTML = about.diagnosis; // the report's renderer has escaped it
  byId("diagnosis").hidden = !byId("diagnosis-text").childElementCount;
  byId("story").after(byId("diagnosis"));
  // The arrow keys scroll a long command.
  byId("diagnosis-text").addEventListener("keydown", (event) => event.stopPropagation());
}

const keyActions = {
  ArrowLeft: () => goToMatch(findPreviousIndex),
  ArrowRight: () => goToMatch(findNextIndex),
  Home: () => goToMatch(findFirstIndex),
  End: () => goToMatch(findLastIndex),
};

initializePage((description) => {
  about = description;
  setTitle(about.title);
  renderDiagnosis();
  for (const finding of about.findings) finding.places.forEach(({ index }) => findingIndices.add(index));
  renderFindings();
  // These links have no filters, which could hide their events.
  renderSummary(about.story, (number) => formatHash(about.moments[number]));
  byId("track").append(
    ...Object.entries(about.tracks).map(([track, title]) => {
      const option = createElement("option", title);
      option.value = track;
      return option;
    }),
  );
  if (!about.count) return;
  bindActions(keyActions, { judge: validatePrefix });
  byId("judge").disabled = !about.judges;
  byId("track").addEventListener("change", applyFilters);
  byId("filter").addEventListener("input", applyFilters);
  for (const id of ["story", "findings"]) byId(id).addEventListener("click", revealListAfterLink);
}, renderLocation);
