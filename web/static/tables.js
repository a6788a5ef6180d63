// Tables and lists of facts. A kind of item has columns: each has a title, and a function that returns an item's cell.

import { el } from "./dom.js";
import { UNKNOWN } from "./format.js";

export const PAGE = 50;

// table passes the caller of /v1/status to the cells that have buttons.
/** @param {Kind} kind @param {object[]} items @param {Caller} [caller] */
export function table(kind, items, caller) {
  const columns = Object.entries(kind.columns);
  const head = kind.head ?? ((title) => el("th", { scope: "col" }, title));
  const row = (item) => el("tr", { [`data-${kind.one}`]: kind.name(item) }, ...columns.map(([title, cell]) => {
    const content = cell(item, caller);
    return el("td", { "data-title": title, class: content === UNKNOWN && "unknown" },
      el("div", {}, ...[content].flat()));
  }));
  return el("table", { class: `items ${kind.one}s`, "aria-label": kind.title },
    el("thead", {}, el("tr", {}, ...columns.map(([title]) => head(title)))), el("tbody", {}, ...items.map(row)));
}

/** @param {Pick<Kind, "columns" | "facts">} kind @param {object} item */
export function facts(kind, item) {
  const all = [...Object.entries(kind.columns).slice(1), ...Object.entries(kind.facts)];
  return el("dl", { class: "facts" },
    ...all.map(([title, cell]) => el("div", {}, el("dt", {}, title), el("dd", {}, ...[cell(item)].flat()))));
}

export const heading = (title, actions = "") => el("div", { class: "heading" }, el("h2", {}, title), actions);

/** @param {Kind} kind @param {string} title @param {object[]} items */
export function section(kind, title, items,
  { empty = kind.empty, more = [], actions = "", bar = "", caller = null } = {}) {
  const [text, command] = empty;
  const body = items.length
    ? table(kind, items, caller) : el("p", { class: "empty" }, text, command && el("code", {}, command));
  return el("section", { "aria-label": kind.title }, heading(title, actions), bar,
    el("div", { id: `${kind.one}-body` }, body),
    more.some(Boolean) ? el("p", { class: "pages" }, ...more) : "");
}

// address returns the address of a page with other parameters.
/** @param {Route} at @param {Record<string, string>} changes */
export function address({ list, name, query }, changes) {
  const set = Object.entries({ ...Object.fromEntries(query), ...changes }).filter(([, value]) => value);
  return `#/${list}${name && `/${encodeURIComponent(name)}`}?${new URLSearchParams(set)}`;
}

/** @param {Route} at @param {string} [next] */
export const pageLinks = (at, next) => [
  at.query.get("from") && el("a", { href: address(at, { from: "" }) }, "First page"),
  next && el("a", { href: address(at, { from: next }) }, "Next page"),
];

// whyEmpty explains an empty page of a list, unless the whole list is empty.
/** @param {Route} at @param {string} noun */
export function whyEmpty({ query }, noun) {
  if (query.get("search")) return [`No ${noun} matches “${query.get("search")}”.`];
  return query.get("from") ? ["There are no more."] : undefined;
}
