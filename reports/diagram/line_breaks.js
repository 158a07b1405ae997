// Line breaking for field paths and state values. Shared by the HTML report and the explorer.
"use strict";

// Returns `text` as nodes that can wrap before a member or subscript or after "(" or "/", but not within a word.
function allowLineBreaks(text) {
  return text
    .split(/(?=\.\p{L}|\[)|(?<=\((?!\))|\w\/)/u)
    .flatMap((part, i) => (i ? [document.createElement("wbr"), part] : [part]));
}
