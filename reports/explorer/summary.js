// The summary at the top of a page: the violation, and links to the lifecycle events that led to it.
"use strict";

function renderSummary(summary, formatHash) {
  const section = byId("story");
  section.hidden = !summary;
  if (!summary) return;
  const items = summary.moments.map((event) => {
    const link = createElement("a", event.words);
    link.href = formatHash(event.number);
    link.dataset.number = event.number;
    const item = createListItem(createElement("span", event.when, "when"), link);
    if (event.mistake) item.append(createElement("strong", event.mistake));
    item.className = event.mistake ? "mistake" : "";
    return item;
  });
  const list = createElement("ol");
  list.append(...items);
  section.replaceChildren(
    ...[
      createElement("p", summary.wrong, "wrong"),
      summary.heading && createElement("h2", summary.heading),
      items.length && list,
      summary.expected && createElement("p", summary.expected, "expected"),
    ].filter(Boolean),
  );
}

// Highlights the last lifecycle event at or before `position`.
function highlightSummaryEvent(position) {
  const links = [...byId("story").querySelectorAll("a")];
  const last = links.findLast((link) => Number(link.dataset.number) <= position);
  for (const link of links) {
    if (link === last) link.setAttribute("aria-current", "step");
    else link.removeAttribute("aria-current");
  }
}
