// Draws the Markdown that the contract and the troubleshooting guide use: headings, anchors, paragraphs, lists, tables,
// code, links and emphasis. Everything else, HTML too, stays text.

import { el } from "./dom.js";

const ITEM = /^(?:-|\d+\.) /m;

/** @param {string} text @param {Linker} [link] */
function inline(text, link) {
  return text.split(/(`[^`]+`|\*\*[^*]+\*\*|\B\*\w[\w ]*\*\B|\[[^\]]+\]\([^)]+\))/).map((part, i) => {
    if (i % 2 === 0) return part;
    if (part.startsWith("`")) return el("code", {}, part.slice(1, -1));
    if (part.startsWith("**")) return el("strong", {}, ...inline(part.slice(2, -2), link));
    if (part.startsWith("*")) return el("em", {}, part.slice(1, -1));
    const [label, target] = part.slice(1, -1).split("](");
    return link ? link(inline(label), target) : part;
  });
}

/** @param {string[]} lines @param {Linker} [link] */
function table(lines, link) {
  const [head, , ...rows] = lines.map((line) => line.trim().replace(/^\||\|$/g, "").split(/(?<!\\)\|/));
  const row = (cells, tag) =>
    el("tr", {}, ...cells.map((c) => el(tag, {}, ...inline(c.trim().replaceAll("\\|", "|"), link))));
  return el("div", { class: "scroll", tabindex: 0 },
    el("table", {}, el("thead", {}, row(head, "th")), el("tbody", {}, ...rows.map((r) => row(r, "td")))));
}

/** @param {string} text @param {Linker} [link] */
function list(text, link) {
  const items = text.split(ITEM).slice(1).map((item) => {
    const flat = item.replace(/^ +/gm, "");
    const nested = flat.search(ITEM);
    if (nested < 0) return el("li", {}, ...inline(flat, link));
    return el("li", {}, ...inline(flat.slice(0, nested), link), list(flat.slice(nested), link));
  });
  return text.startsWith("-") ? el("ul", {}, ...items) : el("ol", { start: parseInt(text, 10) }, ...items);
}

/** @param {string} text @param {Linker} [link] */
function block(text, link) {
  const lines = text.split("\n");
  const [, level, title] = /^(#{1,5}) (.*)$/.exec(text) ?? [];
  if (title) {
    const id = `entry-${title.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-")}`;
    return el(`h${level.length + 1}`, { id, tabindex: -1 }, ...inline(title));
  }
  if (/^(<a id="[\w-]+"><\/a>)+$/.test(text)) {
    const ids = [...text.matchAll(/"(.+?)"/g)].map(([, id]) => `entry-${id}`);
    return el("div", {}, ...ids.map((id) => el("div", { id, tabindex: -1 })));
  }
  if (lines.length > 2 && lines.every((l) => l.trim().startsWith("|"))) return table(lines, link);
  return text.search(ITEM) === 0 ? list(text, link) : el("p", {}, ...inline(text, link));
}

/** @param {Linker} [link] */
export function markdown(text = "", link = undefined) {
  return text.split(/^```.*$/m).flatMap((part, i) => (i % 2
    ? el("pre", { tabindex: 0 }, part.trim())
    : part.trim().split(/\n\s*\n/).filter(Boolean).map((one) => block(one, link))));
}
