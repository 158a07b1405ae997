"""Geometric checks of a page in the browser. They measure boxes, so they do not depend on the wording of labels."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from playwright.sync_api import Page as Tab

_FIND_HORIZONTAL_SCROLLING = """() => [document.documentElement, ...document.querySelectorAll("body *")]
    .filter((node) => node === document.documentElement || /auto|scroll/.test(getComputedStyle(node).overflowX))
    .filter((node) => node.checkVisibility() && node.scrollWidth > node.clientWidth)
    .map((node) => `${node.tagName}#${node.id}.${node.className}`)"""

_LIST_VISIBLE_LANES = """() => {
    const left = document.querySelector(".steps").getBoundingClientRect().right;
    const right = Math.min(document.querySelector(".time").getBoundingClientRect().right, innerWidth);
    return [...document.querySelectorAll(".heads .title")]
        .filter((title) => title.getBoundingClientRect().left >= left && title.getBoundingClientRect().right <= right)
        .map((title) => title.textContent);
}"""

_FIND_LABEL_PROBLEMS = """() => {
    const svg = document.querySelector(".time > svg").getBoundingClientRect();
    const right = Math.min(document.querySelector(".time").getBoundingClientRect().right, svg.right);
    const labels = [...document.querySelectorAll(".time .message:not(.away) .label")];
    const boxes = labels.map((label) => label.getBoundingClientRect());
    const overlaps = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1
        && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 3;
    return labels.flatMap((label, i) => Object.entries({
        "out of view": boxes[i].left < svg.left || boxes[i].right > right,
        "too small": parseFloat(getComputedStyle(label).fontSize) < 11 || boxes[i].height < 11,
        "too faint": Number(getComputedStyle(label.parentNode).opacity) < 0.6,
        "overlaps": boxes.some((box, j) => j !== i && overlaps(box, boxes[i])),
    }).filter(([, applies]) => applies).map(([problem]) => `${problem}: ${label.textContent}`));
}"""

# A label of one message must be that message's text, which its tooltip holds. Line breaks replace spaces.
_FIND_ABBREVIATED_LABELS = r"""() => [...document.querySelectorAll(".time .message:not(.away):has(.label)")]
    .map((message) => [
        [...message.querySelectorAll(".label")].map((line) => line.textContent).join("").replaceAll(" ", ""),
        message.querySelector("title").textContent.replaceAll(" ", ""),
    ])
    .filter(([label, text]) => label.includes("…") || !(label.startsWith(text) || /^\d+[a-z]+$/.test(label)))
    .map(([label]) => label)"""

_FIND_BROKEN_WORDS = r"""(selector) => [...document.querySelectorAll(selector)].flatMap((element) => {
    const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT), broken = [];
    while (walker.nextNode())
        for (const word of walker.currentNode.data.matchAll(/\w+/g)) {
            const range = new Range();
            range.setStart(walker.currentNode, word.index);
            range.setEnd(walker.currentNode, word.index + word[0].length);
            if (new Set([...range.getClientRects()].map((box) => box.top)).size > 1) broken.push(word[0]);
        }
    return broken;
})"""

_FIND_CLIPPED_STEPS = """() => [...document.querySelectorAll(".steps .name")]
    .filter((name) => name.scrollHeight > name.clientHeight + 1 || name.scrollWidth > name.clientWidth)
    .map((name) => name.textContent)"""

_FIND_MISALIGNED_ROWS = """() => [...document.querySelectorAll(".time .row:not(.away)")].filter((row) => {
    const step = document.querySelector(".steps").children[row.dataset.row - 1];
    return Math.abs(row.querySelector(".hit").getBoundingClientRect().top - step.getBoundingClientRect().top) > 1;
}).map((row) => row.dataset.row)"""


def list_visible_lanes(tab: Tab) -> list[str]:
    """Return the titles of the sequence diagram's lanes that are in view without horizontal scrolling."""
    titles: list[str] = tab.evaluate(_LIST_VISIBLE_LANES)
    return titles


def find_layout_problems(tab: Tab) -> dict[str, list[str]]:
    """Return horizontal scrolling, unreadable message labels, and rows that are not level with their step."""
    scripts = {
        "horizontal scrolling": _FIND_HORIZONTAL_SCROLLING,
        "unreadable labels": _FIND_LABEL_PROBLEMS,
        "misaligned rows": _FIND_MISALIGNED_ROWS,
    }
    return {name: problems for name, script in scripts.items() if (problems := tab.evaluate(script))}


def find_abbreviated_labels(tab: Tab) -> list[str]:
    """Return the message labels that do not show their whole text."""
    labels: list[str] = tab.evaluate(_FIND_ABBREVIATED_LABELS)
    return labels


def find_clipped_steps(tab: Tab) -> list[str]:
    """Return the step names that do not fit their row."""
    names: list[str] = tab.evaluate(_FIND_CLIPPED_STEPS)
    return names


def find_broken_words(tab: Tab, selector: str) -> list[str]:
    """Return the words that span two lines in the elements that ``selector`` matches."""
    assert tab.locator(selector).count() > 0
    words: list[str] = tab.evaluate(_FIND_BROKEN_WORDS, selector)
    return words
