// The bookmarks of the model page, stored in localStorage. Uses globals of model.js.
"use strict";

const getStorageKey = () => `zabcheck:${about.title}`;

function loadBookmarks() {
  try {
    return JSON.parse(localStorage.getItem(getStorageKey())) || [];
  } catch {
    return [];
  }
}

function saveBookmarks(bookmarks) {
  localStorage.setItem(getStorageKey(), JSON.stringify(bookmarks));
  renderBookmarks();
}

// Names the current state by the narration of its last step, or else by that step's name in words.
function nameCurrentState() {
  if (!cursor.position) return about.roots > 1 ? `Initial state ${cursor.root}` : "Initial state";
  const [, transition, rest] = /^([^(]*)(.*)$/s.exec(cursor.path[cursor.position - 1]);
  const words = `${transition.replaceAll("_", " ")} ${rest.replace(/^\(\)/, "")}`.trim();
  return `Step ${cursor.position}: ${state.story || words}`;
}

function addBookmark() {
  const name = nameCurrentState();
  saveBookmarks([
    ...loadBookmarks().filter((bookmark) => bookmark.hash !== formatHash(cursor)),
    { name, hash: formatHash(cursor) },
  ]);
  setStatus(`Added the bookmark "${name}" below the trace.`);
}

function renderBookmarks() {
  const bookmarks = loadBookmarks();
  byId("marks-part").hidden = !bookmarks.length;
  byId("marks").replaceChildren(
    ...bookmarks
      .filter((bookmark) => parseHash(bookmark.hash))
      .map((bookmark) => {
        const link = createElement("a", bookmark.name);
        link.href = bookmark.hash;
        const remove = createElement("button", "×");
        remove.setAttribute("aria-label", `Remove bookmark ${bookmark.name}`);
        remove.addEventListener("click", () =>
          saveBookmarks(loadBookmarks().filter((other) => other.hash !== bookmark.hash)),
        );
        return createListItem(link, remove);
      }),
  );
}
