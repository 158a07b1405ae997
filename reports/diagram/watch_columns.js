// Watch columns beside the steps, each with the value of a field or expression after every step.
function createWatchColumns(diagram, headerContainer, columnContainer) {
  const columnsByTitle = new Map();
  const listFields = () => diagram.initial.map(([field]) => field);

  function evaluateAlongTrace(source) {
    const evaluate = compileExpression(source, listFields()),
      state = new Map(diagram.initial);
    let previous = evaluate(state);
    return diagram.rows.map((row) => {
      for (const { field, after } of row.changes) state.set(field, after);
      const value = evaluate(state),
        hasChanged = value !== previous;
      previous = value;
      return [value, hasChanged];
    });
  }

  function createCell([value, hasChanged]) {
    const cell = document.createElement("li");
    cell.textContent = cell.title = value;
    cell.className = hasChanged ? "new" : "";
    return cell;
  }

  // Adds a column of [value, isHighlighted] cells. Clicking its header removes it.
  function add(title, cells) {
    if (columnsByTitle.has(title)) return;
    const header = document.createElement("button"),
      column = document.createElement("ol");
    header.type = "button";
    header.textContent = header.title = title;
    header.setAttribute("aria-label", `Stop watching ${title}`);
    header.addEventListener("click", () => {
      header.remove();
      column.remove();
      columnsByTitle.delete(title);
    });
    column.setAttribute("aria-label", title);
    column.append(...cells.map(createCell));
    columnsByTitle.set(title, column);
    headerContainer.append(header);
    columnContainer.append(column);
  }

  return {
    // Watches every field that is named `text` or ends with it, such as `role` for all servers, or else an expression.
    watch(text) {
      const matching = listFields().filter((field) => field === text || field.endsWith(`.${text}`));
      for (const source of matching.length ? matching : [text]) add(source, evaluateAlongTrace(source));
    },
    // Evaluates every column along another trace. One that this trace does not determine shows the reason.
    setDiagram(other) {
      diagram = other;
      for (const [source, column] of columnsByTitle) {
        try {
          column.replaceChildren(...evaluateAlongTrace(source).map(createCell));
        } catch (error) {
          column.replaceChildren(...diagram.rows.map(() => createCell([error.message, false])));
        }
      }
    },
    createOptions: () => listFields().map((field) => new Option("", field)),
    fold(hiddenRows) {
      for (const column of columnsByTitle.values())
        [...column.children].forEach((cell, i) => {
          cell.hidden = hiddenRows.has(i + 1);
        });
    },
  };
}

// Watches what the user enters, or shows at the input why that is impossible.
function bindWatchInput(input, watchColumns, onWatched = () => {}) {
  input.addEventListener("input", () => input.setCustomValidity(""));
  input.addEventListener("change", () => {
    try {
      if (input.value.trim()) watchColumns.watch(input.value.trim());
    } catch (error) {
      input.setCustomValidity(error.message);
    }
    if (!input.reportValidity()) return;
    input.value = "";
    onWatched();
  });
}
