// The page of a recording. The address names the event: #<number>.
"use strict";

let about = null;
let here = 0;
let shown = [];
const marked = new Set();

const numberOf = (hash) => {
  const match = /^#(\d+)$/.exec(hash);
  return match ? Math.min(Number(match[1]), Math.max(about.count - 1, 0)) : null;
};

const go = (number) => visit(`#${number}`, show);

async function show() {
  if (!about.count) {
    say("There are no events.");
    return;
  }
  here = numberOf(location.hash) ?? about.start;
  markStory(here);
  element("judged-part").hidden = true;
  element("position").textContent = `event ${here + 1} of ${about.count}`;
  const given = { at: here, track: element("track").value, text: element("filter").value };
  const question = () => Promise.all([ask("events", given), ask("event", { at: here })]);
  await latest("event", question, ([around, event]) => {
    shown = around.events;
    drawEvents();
    drawEvent(event.fields);
    markFindings();
    say("");
  });
}

// The nearest shown event before or after this one.
const next = () => shown.find((event) => event.index > here)?.index;
const previous = () => shown.findLast((event) => event.index < here)?.index;
const move = (number) => number !== undefined && go(number);

function drawEvents() {
  enableMoves(previous() !== undefined, next() !== undefined);
  const items = shown.map((event) => {
    const button = make("button", "", marked.has(event.index) ? "marked" : "");
    button.append(make("span", event.label, "track"), make("code", event.text));
    if (event.index === here) button.setAttribute("aria-current", "true");
    button.addEventListener("click", () => go(event.index));
    return listed(button);
  });
  if (!items.length) items.push(make("li", "No event matches."));
  element("events").replaceChildren(...items);
  reveal(element("events"));
}

function drawEvent({ wall, ...fields }) { // `time` shows the same clock, formatted
  const body = make("tbody");
  body.append(...Object.entries(fields).map(([name, value]) => labelled(name, name, [value])));
  element("event").replaceChildren(body);
}

// The findings, the cause first: it is open, and what follows from it can be opened.
function drawFindings() {
  const items = about.findings.map((finding, i) => {
    const details = make("details");
    const name = make("summary");
    name.append(make("strong", finding.property), finding.doubt ? " is not decided" : " is violated");
    const places = make("ul");
    places.append(...finding.places.map(({ index, label }) => {
      const link = make("a", label);
      link.href = `#${index}`;
      return listed(link);
    }));
    details.append(name, ...finding.facts.map(([label, words]) => make("p", `${label}: ${words}`)), make("p", "shown by"), places);
    details.open = i === 0;
    const item = listed(details);
    item.className = finding.doubt ? "doubt" : "";
    return item;
  });
  if (!items.length) items.push(make("li", "none", "none"));
  element("findings").replaceChildren(...items);
}

function markFindings() {
  for (const link of element("findings").querySelectorAll("a")) {
    if (link.hash === `#${here}`) link.setAttribute("aria-current", "true");
    else link.removeAttribute("aria-current");
  }
}

async function judge() {
  const at = here;
  say("Judging …");
  await latest("event", () => ask("judge", { at }), (judged) => {
    const order = ["violated", "holds", "inconclusive", "not decidable"];
    const sorted = judged.properties.sort((a, b) => order.indexOf(a.verdict) - order.indexOf(b.verdict));
    element("properties").replaceChildren(...sorted.map((property) => {
      const classes = { violated: "violated", holds: "true" }[property.verdict] || "open";
      const places = property.checked ? ` (${property.checked})` : "";
      return judgedItem(property.name, `${property.verdict}${places}`, classes, about.properties[property.name]);
    }));
    element("judged-title").textContent = `Decided up to event ${at + 1}`;
    element("judged-part").hidden = false;
    say("");
  });
}

const moves = {
  ArrowLeft: () => move(previous()),
  ArrowRight: () => move(next()),
  Home: () => go(0),
  End: () => go(about.count - 1),
};

begin((said) => {
  about = said;
  entitle(about.title);
  element("about").textContent = [`${about.verdict}: ${about.reason}`, about.limit].filter(Boolean).join("; ");
  for (const finding of about.findings) finding.places.forEach(({ index }) => marked.add(index));
  drawFindings();
  drawStory(about.story, (number) => `#${number}`);
  element("track").append(...Object.entries(about.tracks).map(([track, title]) => {
    const option = make("option", title);
    option.value = track;
    return option;
  }));
  if (!about.count) return;
  onActions(moves, { judge });
  element("judge").disabled = !about.judges;
  element("track").addEventListener("change", show);
  element("filter").addEventListener("input", show);
}, show);
