// The summary at the top of a page: the violation, its root cause, and a collapsed timeline with links to its events.
"use strict";

function renderSummary(summary, formatHash) {
  const section = byId("story");
  section.hidden = !summary;
  if (!summary) return;
  const createLink = (event, text) => {
    const link = createElement("a", text);
    link.href = formatHash(event.number);
    return link;
  };
  section.replaceChildren(createElement("p", summary.wrong, "wrong"));
  const rootCause = summary.moments.find((event) => event.mistake);
  if (rootCause) {
    const line = createElement("p", "", "mistake"),
      when = /^\d+$/.test(rootCause.when) ? `Step ${rootCause.when}` : rootCause.when || "Initial state";
    line.append(createLink(rootCause, when), ` · ${rootCause.mistake}`);
    section.append(line);
  }
  if (!summary.moments.length) return;
  const list = createElement("ol"),
    timeline = createElement("details");
  for (const event of summary.moments) {
    const link = createLink(event, event.words);
    link.dataset.number = event.number;
    list.append(createListItem(createElement("span", event.when, "when"), link));
    list.lastChild.classList.toggle("root-cause", event === rootCause);
  }
  timeline.append(createElement("summary", summary.heading), list);
  if (summary.expected) timeline.append(createElement("p", summary.expected, "expected"));
  section.append(timeline);
}

// Highlights the last lifecycle event at or before `position`.
function highlightSummaryEvent(position) {
  const links = [...byId("story").querySelectorAll("ol a")];
  const last = links.findLast((link) => Number(link.dataset.number) <= position);
  for (const link of links) {
    if (link === last) link.setAttribute("aria-current", "step");
    else link.removeAttribute("aria-current");
  }
}
