// The recording page. The URL hash holds the index of the current event: #<index>.
"use strict";

let about = null; // the response of /api/about
let currentIndex = 0;
let visibleEvents = [];
const findingIndices = new Set(); // of the events that are evidence for a finding

const parseHash = (hash) => {
  const match = /^#(\d+)$/.exec(hash);
  return match ? Math.min(Number(match[1]), Math.max(about.count - 1, 0)) : null;
};

const getLabel = (property) => about.labels[property] ?? property;
const goToEvent = (index) => navigateToHash(`#${index}`, renderLocation);

async function renderLocation() {
  if (!about.count) {
    setStatus("The recording has no events.");
    return;
  }
  currentIndex = parseHash(location.hash) ?? about.start;
  highlightSummaryEvent(currentIndex);
  byId("judged-part").hidden = true;
  byId("position").textContent = `event ${currentIndex + 1} of ${about.count}`;
  const query = { at: currentIndex, track: byId("track").value, text: byId("filter").value };
  const request = () => Promise.all([callApi("events", query), callApi("event", { at: currentIndex })]);
  await renderLatest("event", request, ([around, event]) => {
    visibleEvents = around.events;
    renderEventList();
    renderEventFields(event.fields);
    highlightCurrentFinding();
    setStatus("");
  });
}

// The nearest event after or before the current one that passes the filters.
const findNextIndex = () => visibleEvents.find((event) => event.index > currentIndex)?.index;
const findPreviousIndex = () => visibleEvents.findLast((event) => event.index < currentIndex)?.index;
const goToEventIfAny = (index) => index !== undefined && goToEvent(index);

function renderEventList() {
  enableNavigation(findPreviousIndex() !== undefined, findNextIndex() !== undefined);
  const items = visibleEvents.map((event) => {
    const button = createElement("button", "", findingIndices.has(event.index) ? "marked" : "");
    const text = createElement("code");
    text.append(...allowLineBreaks(event.text));
    button.append(createElement("span", event.label, "track"), text);
    if (event.index === currentIndex) button.setAttribute("aria-current", "true");
    button.addEventListener("click", () => goToEvent(event.index));
    return createListItem(button);
  });
  if (!items.length) items.push(createElement("li", "No event matches the filter."));
  byId("events").replaceChildren(...items);
  scrollToCurrent(byId("events"));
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
    links.append(
      ...finding.places.map(({ index, label }) => {
        const link = createElement("a", label);
        link.href = `#${index}`;
        return createListItem(link);
      }),
    );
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
  if (!items.length) items.push(createElement("li", "No violations found.", "none"));
  byId("findings").replaceChildren(...items);
}

function highlightCurrentFinding() {
  for (const link of byId("findings").querySelectorAll("a")) {
    if (link.hash === `#${currentIndex}`) link.setAttribute("aria-current", "true");
    else link.removeAttribute("aria-current");
  }
}

// Shows each property's verdict for the recording up to the current event.
async function validatePrefix() {
  const at = currentIndex;
  setStatus("Validating…");
  await renderLatest(
    "event",
    () => callApi("judge", { at }),
    (result) => {
      const order = ["violated", "holds", "inconclusive", "not decidable"];
      const sorted = result.properties.sort((a, b) => order.indexOf(a.verdict) - order.indexOf(b.verdict));
      byId("properties").replaceChildren(
        ...sorted.map((property) => {
          const classes = { violated: "violated", holds: "true" }[property.verdict] || "open";
          const checkCount = property.checked ? ` (${property.checked})` : "";
          return createPropertyItem(
            getLabel(property.name),
            `${property.verdict === "not decidable" ? "not checked" : property.verdict}${checkCount}`,
            classes,
            about.properties[property.name],
          );
        }),
      );
      byId("judged-title").textContent = `Verdicts up to event ${at + 1}`;
      byId("judged-part").hidden = false;
      setStatus("");
    },
  );
}

const keyActions = {
  ArrowLeft: () => goToEventIfAny(findPreviousIndex()),
  ArrowRight: () => goToEventIfAny(findNextIndex()),
  Home: () => goToEvent(0),
  End: () => goToEvent(about.count - 1),
};

initializePage((description) => {
  about = description;
  setTitle(about.title);
  byId("about").textContent = `${about.status}: ${about.headline}`;
  byId("diagnosis-text").textContent = about.limit;
  byId("diagnosis").hidden = !about.limit;
  for (const finding of about.findings) finding.places.forEach(({ index }) => findingIndices.add(index));
  renderFindings();
  renderSummary(about.story, (index) => `#${index}`);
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
  byId("track").addEventListener("change", renderLocation);
  byId("filter").addEventListener("input", renderLocation);
}, renderLocation);
