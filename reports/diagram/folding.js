"use strict";
// Returns a function that folds ranges of rows in a sequence diagram and its step list. Each folded range keeps one
// row, with a button that unfolds it.
function createRowFolder(svg, stepList) {
  const ROW_HEIGHT = 34,
    HEADER_HEIGHT = 40; // must match svg.py
  const shapes = [...svg.querySelectorAll("[y], [y1], [cy], [d]")].map((element) => ({
    element,
    kept: Object.fromEntries(["y", "y1", "y2", "cy", "height", "d"].map((name) => [name, element.getAttribute(name)])),
  }));
  const fullHeight = Number(svg.getAttribute("height"));
  // By SVG path command: whether its i-th argument is a y coordinate.
  const isYArgument = {
    M: (i) => i % 2,
    L: (i) => i % 2,
    Q: (i) => i % 2,
    V: () => true,
    H: () => false,
    A: (i) => i === 6,
  };

  // Maps a y coordinate of the unfolded diagram to the folded one, in which hidden rows have no height.
  function shiftY(y, hiddenRows) {
    const row = Math.floor((y - HEADER_HEIGHT) / ROW_HEIGHT) + 1;
    let hiddenHeight = 0;
    for (const number of hiddenRows)
      hiddenHeight += number < row ? ROW_HEIGHT : number === row ? (y - HEADER_HEIGHT) % ROW_HEIGHT : 0;
    return y - hiddenHeight;
  }

  function shiftPath(d, hiddenRows) {
    return d.replace(
      /([A-Z])([^A-Z]*)/g,
      (_, command, numbers) =>
        command +
        numbers
          .trim()
          .split(/[ ,]+/)
          .map((number, i) => (number && isYArgument[command]?.(i) ? shiftY(Number(number), hiddenRows) : number))
          .join(" "),
    );
  }

  // `ranges` are inclusive pairs of row numbers. Returns the numbers of the hidden rows.
  return (ranges, onUnfold) => {
    const hiddenRows = new Set(
      ranges.flatMap(([first, last]) => Array.from({ length: last - first }, (_, i) => first + 1 + i)),
    );
    for (const { element, kept: original } of shapes) {
      for (const name of ["y", "y1", "y2", "cy"])
        if (original[name]) element.setAttribute(name, shiftY(Number(original[name]), hiddenRows));
      if (original.d) element.setAttribute("d", shiftPath(original.d, hiddenRows));
      if (original.y && original.height)
        element.setAttribute(
          "height",
          shiftY(Number(original.y) + Number(original.height), hiddenRows) - shiftY(Number(original.y), hiddenRows),
        );
    }
    const isFolded = (number) => ranges.some(([first, last]) => first <= number && number <= last);
    svg.querySelectorAll(".row").forEach((row) => row.classList.toggle("away", isFolded(Number(row.dataset.row))));
    svg
      .querySelectorAll(".message")
      .forEach((message) => message.classList.toggle("away", isFolded(Number(message.dataset.ended))));
    const foldedHeight = fullHeight - ROW_HEIGHT * hiddenRows.size;
    svg.setAttribute("height", foldedHeight);
    svg.setAttribute("viewBox", `0 0 ${svg.getAttribute("width")} ${foldedHeight}`);
    stepList.querySelectorAll(".more").forEach((button) => button.remove());
    [...stepList.children].forEach((item, i) => {
      item.hidden = hiddenRows.has(i + 1);
    });
    for (const [first, last] of ranges) {
      const unfoldButton = document.createElement("button");
      unfoldButton.type = "button";
      unfoldButton.className = "more";
      unfoldButton.textContent = `⋯ ${last - first + 1} steps`;
      unfoldButton.title = `Show steps ${first} to ${last}`;
      unfoldButton.addEventListener("click", () => onUnfold(first));
      stepList.children[first - 1].append(unfoldButton);
    }
    return hiddenRows;
  };
}
