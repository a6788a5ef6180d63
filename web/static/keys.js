// The keys beyond those that every page has.

import { byID } from "./dom.js";

// neighbour returns the link, box or button in the same column of the nearest row that has one.
/** @param {Element} from @param {"nextElementSibling" | "previousElementSibling"} way */
function neighbour(from, way) {
  const cell = from.closest("td");
  for (let row = cell?.parentElement[way]; row; row = row[way]) {
    const found = row.children[cell.cellIndex].querySelector(from.localName);
    if (found) return found;
  }
  return null;
}

// targets returns, for each key, the element that gets the focus.
/** @type {Record<string, (from: Element) => Element | null>} */
const targets = {
  "/": () => (byID("find").hidden ? null : byID("search")),
  a: (from) => from.closest("table") && document.querySelector("#selection button:enabled"),
  ArrowDown: (from) => neighbour(from, "nextElementSibling"),
  ArrowUp: (from) => neighbour(from, "previousElementSibling"),
};

/** @param {KeyboardEvent} e */
export function onKey(e) {
  const from = /** @type {Element} */ (e.target);
  if (e.ctrlKey || e.metaKey || e.altKey || byID("ask").open) return;
  let to = null;
  if (from.id === "search" && e.key === "ArrowDown") to = document.querySelector("#view > section td :is(input, a)");
  else if (!from.matches("input:not([type=checkbox])")) to = targets[e.key]?.(from);
  if (!(to instanceof HTMLElement)) return;
  e.preventDefault();
  to.focus();
}
