// The interactive diagram of an HTML report: row selection, filters, folding and the detail pane.
// Rows are numbered from 1; row 0 is the initial state. All content is inserted as text, never as markup.
(() => {
  const diagram = JSON.parse(document.getElementById("run").textContent);
  const queryAll = (selector) => [...document.querySelectorAll(selector)];
  const queryOne = (selector) => document.querySelector(selector);
  const steps = queryAll(".step"),
    rows = queryAll(".diagram .row"),
    messages = queryAll(".diagram .message");
  const detail = queryOne(".detail"),
    kindFilter = queryOne(".kind-filter"),
    textFilter = queryOne(".text-filter"),
    laneButtons = queryAll(".lane-filter");
  const searchTexts = diagram.rows.map((row, i) =>
    [
      row.name,
      row.detail,
      row.sentence,
      row.story,
      row.time,
      ...row.changes.flatMap((c) => [c.field, c.before, c.after]),
      ...getArrowsAt(i + 1).map((a) => a.text),
    ]
      .join(" ")
      .toLowerCase(),
  );
  const foldButton = queryOne(".fold"),
    watchInput = queryOne(".watch"),
    unfoldedRanges = new Set();
  const applyFolding = createRowFolder(queryOne(".time > .diagram"), queryOne(".steps")),
    watchColumns = createWatchColumns(diagram, queryOne(".column-heads"), queryOne(".columns"));
  const isNarrow = matchMedia("(max-width: 860px)").matches;
  let current = 0,
    onlyChanged = isNarrow,
    areFieldsOpen = false;
  const player = diagram.frames && createPlayer((number) => goToRow(number));

  // Returns the messages that are sent, received or lost in a row.
  function getArrowsAt(number) {
    return diagram.arrows.filter((arrow) => arrow.sent === number || arrow.ended === number);
  }

  // Returns the rows in which a drawn message is sent and ends. Not every message is drawn.
  function getRowsOf(node) {
    return [node.dataset.sent, node.dataset.ended].filter(Boolean).map(Number);
  }

  function createElement(tag, text, className) {
    const node = document.createElement(tag);
    if (text !== undefined) node.textContent = text;
    if (className) node.className = className;
    return node;
  }

  function computeStateAfter(number) {
    const state = new Map(diagram.initial);
    for (const row of diagram.rows.slice(0, number))
      for (const { field, after } of row.changes) state.set(field, after);
    return state;
  }

  function createTable(header, body) {
    const node = createElement("table"),
      headerRow = node.createTHead().insertRow(),
      tableBody = node.createTBody();
    for (const name of header) {
      const cell = createElement("th", name);
      cell.scope = "col";
      headerRow.append(cell);
    }
    for (const [cells, className] of body) {
      const row = tableBody.insertRow();
      row.className = className;
      for (const cell of cells) row.insertCell().append(cell);
    }
    return node;
  }

  // Returns a list item with the message's text, endpoints and fate.
  function renderMessage(arrow, number) {
    const endpoints = `${diagram.lanes[arrow.sender] ?? "?"} → ${diagram.lanes[arrow.receiver] ?? "?"}`,
      where = (row) => (row === number ? "here" : row ? `in ${diagram.unit} ${row}` : "before the first step"),
      end = arrow.ended === null ? "still in transit" : `${arrow.received ? "received" : "lost"} ${where(arrow.ended)}`,
      fate = arrow.sent === arrow.ended ? "" : `, sent ${where(arrow.sent)}, ${end}`;
    const item = createElement("li"),
      text = createElement("code");
    text.append(...allowLineBreaks(arrow.text));
    item.append(text, createElement("span", endpoints + fate, "soft"));
    return item;
  }

  // Highlights a row and shows its details.
  function selectRow(number) {
    current = number;
    const row = diagram.rows[number - 1];
    for (const step of steps) step.removeAttribute("aria-current");
    if (row) steps[number - 1].setAttribute("aria-current", "step");
    rows.forEach((node, i) => node.classList.toggle("chosen", i === number - 1));
    for (const node of messages) node.classList.toggle("chosen", !!row && getRowsOf(node).includes(number));
    const title = row ? `${number}  ${row.name}` : "Initial state";
    const parts = [createElement("h2", title)];
    if (row) {
      if (row.remark) parts.push(createElement("p", row.remark, "remark"));
      if (row.story) parts.push(createElement("p", `${row.time} ${row.story}`.trim()));
      if (row.detail) parts.push(createElement("p", row.detail));
      if (row.sentence) parts.push(createElement("p", row.sentence, "soft"));
      const baselineNote = diagram.beside?.notes[number - 1];
      if (baselineNote) parts.push(createElement("p", `≠ ${diagram.beside.title}: ${baselineNote}`, "remark"));
      if (row.down.length)
        parts.push(createElement("p", `Down: ${row.down.map((lane) => diagram.lanes[lane]).join(", ")}`, "soft"));
      const arrows = getArrowsAt(number);
      if (arrows.length) {
        const list = createElement("ul");
        list.append(...arrows.map((arrow) => renderMessage(arrow, number)));
        parts.push(createElement("h3", "Messages"), list);
      }
    }
    if (player) {
      showFrame(number, row);
      const fields = createElement("details");
      fields.open = areFieldsOpen;
      fields.append(createElement("summary", "Raw fields"), ...renderState(number, row));
      fields.addEventListener("toggle", () => (areFieldsOpen = fields.open));
      parts.push(fields);
    } else if (diagram.initial.length) parts.push(...renderState(number, row));
    if (number === diagram.rows.length)
      parts.push(createElement("h3", diagram.headline), createElement("p", diagram.clause));
    detail.replaceChildren(...parts);
    detail.scrollTop = 0;
  }

  // Shows the ensemble picture after a row, and highlights its caption.
  function showFrame(number, row) {
    const root = new XMLSerializer().serializeToString(queryOne(".picture svg").cloneNode()),
      parts = diagram.frames.rows[number].map((index) => diagram.frames.parts[index]),
      length = diagram.rows.length;
    player.update({
      position: number,
      length,
      svg: `${root.slice(0, -2)}>${parts.join("")}</svg>`,
      words: row && (row.story || row.name),
      caption: diagram.captions[number],
    });
    queryOne(".position").textContent = `step ${number} of ${length}`;
    queryOne(".back").disabled = number === 0;
    queryOne(".forward").disabled = number === length;
    const chapters = queryAll(".chapters button"),
      shown = chapters.find((chapter) => Number(chapter.dataset.row) >= number);
    for (const chapter of chapters) chapter.ariaCurrent = chapter === shown ? "step" : null;
  }

  // Returns the elements that show the state after a row, with changed fields and evidence first.
  function renderState(number, row) {
    const before = new Map((row ? row.changes : []).map((change) => [change.field, change.before]));
    const durable = new Set((row ? row.changes : []).filter((change) => change.durable).map((change) => change.field));
    const visibleLanes = laneButtons
      .filter((lane) => lane.ariaPressed === "true")
      .map((lane) => diagram.lanes[lane.dataset.lane]);
    const body = [];
    for (const [field, value] of computeStateAfter(number)) {
      const changed = before.has(field),
        owner = diagram.owners[field];
      if (!changed && (onlyChanged || (owner !== undefined && !visibleLanes.includes(owner)))) continue;
      const cell = createElement("span");
      if (changed) cell.append(createElement("del", before.get(field)), " ");
      cell.append(...allowLineBreaks(value), durable.has(field) ? " (on disk)" : "");
      const evidence = number === diagram.rows.length && diagram.evidence.includes(field);
      const name = createElement("button", undefined, "field");
      name.append(...allowLineBreaks(field));
      name.type = "button";
      name.tabIndex = -1;
      name.title = "Watch this field";
      name.addEventListener("click", () => {
        watchColumns.watch(field);
        applyFilters();
      });
      body.push([[name, cell], `${changed ? "changed" : ""} ${evidence ? "evidence" : ""}`.trim()]);
    }
    body.sort(([, a], [, b]) => (b.length > 0) - (a.length > 0));
    const heading = createElement("h3", row ? "State after this step" : "State");
    const toggle = createElement("button", onlyChanged ? "Show all fields" : "Show changed fields only");
    toggle.type = "button";
    toggle.addEventListener("click", () => {
      onlyChanged = !onlyChanged;
      selectRow(current);
      queryOne(".detail button").focus();
    });
    const notation = queryAll(":not(.detail) > .notation").map((legend) => legend.cloneNode(true));
    return [heading, toggle, createTable(["field", "value"], body), ...notation];
  }

  function matchesFilters(row, i) {
    const selectedLanes = new Set(
      laneButtons.filter((lane) => lane.ariaPressed === "true").map((lane) => Number(lane.dataset.lane)),
    );
    if (row.lanes.length && !row.lanes.some((lane) => selectedLanes.has(lane))) return false;
    const selectedKind = kindFilter.value;
    if (selectedKind === "fault" && !row.fault) return false;
    if (selectedKind === "disk" && !row.changes.some((change) => change.durable)) return false;
    if (selectedKind === "message" && !getArrowsAt(i + 1).length) return false;
    if (selectedKind.startsWith("=") && row.name !== selectedKind.slice(1)) return false;
    return searchTexts[i].includes(textFilter.value.toLowerCase());
  }

  // Returns the ranges of rows between lifecycle events. A single row is not worth folding.
  function findFoldableRanges() {
    const boundaries = [0, ...diagram.story, diagram.rows.length];
    return boundaries
      .slice(1)
      .map((end, i) => [boundaries[i] + 1, end - 1])
      .filter(([first, last]) => last > first && !unfoldedRanges.has(first));
  }

  let visible = []; // numbers of the rows that keyboard navigation visits

  // Dims the rows that do not match the filters. Rows are folded only while no filter is active.
  function applyFilters() {
    visible = diagram.rows.map((row, i) => (matchesFilters(row, i) ? i + 1 : 0)).filter(Boolean);
    const folded =
      foldButton?.ariaPressed === "true" && visible.length === diagram.rows.length ? findFoldableRanges() : [];
    watchColumns.fold(
      applyFolding(folded, (first) => {
        unfoldedRanges.add(first);
        applyFilters();
        goToRow(first, true);
      }),
    );
    const matching = new Set(visible);
    steps.forEach((step, i) => step.classList.toggle("other", !matching.has(i + 1)));
    rows.forEach((row, i) => row.classList.toggle("other", !matching.has(i + 1)));
    for (const node of messages) node.classList.toggle("other", !getRowsOf(node).some((row) => matching.has(row)));
    const total = diagram.rows.length;
    queryOne(".count").textContent =
      `${visible.length === total ? "" : `${visible.length} of `}${total} ${diagram.unit}${total === 1 ? "" : "s"}`;
    visible = visible.filter((number) => !folded.some(([first, last]) => first <= number && number <= last));
    selectRow(current);
  }

  // Selects a row and scrolls its pane to it. With `focus`, the row gets the focus, and the page scrolls to it too.
  function goToRow(number, focus) {
    if (focus) queryOne(".run details").open = true;
    selectRow(number);
    const target = steps[number - 1],
      pane = queryOne(".time"),
      top = target?.parentElement.offsetTop ?? 0;
    if (top < pane.scrollTop + 40) pane.scrollTop = top - 60;
    else if (top + 70 > pane.scrollTop + pane.clientHeight) pane.scrollTop = top - pane.clientHeight + 110;
    if (!focus) return;
    target?.focus({ preventScroll: true });
    (target ?? queryOne(".corner")).scrollIntoView({ block: "nearest" });
  }

  const findNextRow = () => visible.find((number) => number > current) ?? current;
  const findPreviousRow = () =>
    visible.findLast((number) => number < current) ?? (diagram.initial.length ? 0 : current);
  const keys = {
    j: findNextRow,
    ArrowDown: findNextRow,
    ArrowRight: findNextRow,
    k: findPreviousRow,
    ArrowUp: findPreviousRow,
    ArrowLeft: findPreviousRow,
    Home: () => (diagram.initial.length ? 0 : (visible[0] ?? current)),
    End: () => visible.at(-1) ?? current,
  };

  document.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === "Escape") {
      textFilter.value = kindFilter.value = "";
      laneButtons.forEach((lane) => {
        lane.ariaPressed = "true";
      });
      applyFilters();
      steps[Math.max(current - 1, 0)].focus();
    } else if (event.target.matches("input, select")) {
      if (event.key === "Enter" && event.target !== watchInput) goToRow(findNextRow(), true);
    } else if (event.key === "/") {
      event.preventDefault();
      textFilter.focus();
    } else if (event.target.closest(".player") && /^Arrow(Left|Right)$/.test(event.key)) {
      queryOne(event.key === "ArrowLeft" ? ".back" : ".forward").click();
    } else if (keys[event.key] && (!event.key.startsWith("Arrow") || event.target.closest(".time"))) {
      // Outside the diagram, the arrow keys keep scrolling the page or the detail pane.
      event.preventDefault();
      goToRow(keys[event.key](), true);
    }
  });
  steps.forEach((step, i) => step.addEventListener("click", () => goToRow(i + 1)));
  rows.forEach((row, i) => row.addEventListener("click", () => goToRow(i + 1)));
  for (const button of queryAll(".back, .forward, .chapters button"))
    button.addEventListener("click", () => {
      player.pause();
      goToRow(Number(button.dataset.row ?? current + (button.matches(".back") ? -1 : 1)));
      queryOne(".player").scrollIntoView({ block: "nearest" });
    });
  laneButtons.forEach((lane) =>
    lane.addEventListener("click", () => {
      lane.ariaPressed = String(lane.ariaPressed !== "true");
      applyFilters();
    }),
  );
  kindFilter.addEventListener("change", applyFilters);
  textFilter.addEventListener("input", applyFilters);
  foldButton?.addEventListener("click", () => {
    foldButton.ariaPressed = String(foldButton.ariaPressed !== "true");
    unfoldedRanges.clear();
    applyFilters();
  });
  queryOne("#fields")?.append(...watchColumns.createOptions());
  if (watchInput) bindWatchInput(watchInput, watchColumns, applyFilters);
  queryOne(".run details").addEventListener("toggle", () => goToRow(current));
  applyFilters();
  goToRow(diagram.begin);

  // Follows a #row-N link from a table, unfolding the row if necessary.
  function openLinkedRow() {
    const number = Number(/^#row-(\d+)$/.exec(location.hash)?.[1]);
    if (!steps[number - 1]) return;
    queryOne(".run details").open = true;
    if (!visible.includes(number)) {
      unfoldedRanges.add(findFoldableRanges().find(([first, last]) => first <= number && number <= last)?.[0]);
      applyFilters();
    }
    goToRow(number, true);
  }
  addEventListener("hashchange", openLinkedRow);
  openLinkedRow();
})();
