// The pages. Each loads what it shows with get(path, query), and returns its elements. No page loads more than a screen of items.

import { charts } from "./chart.js";
import { el } from "./dom.js";
import { own } from "./format.js";
import { facts, kinds, table } from "./rows.js";
import { tiles } from "./status.js";

const PAGE = 50;
const GLANCE = 8;

// route reads "#/logs?search=a" or "#/logs/l1".
export function route(hash) {
  const [path, query] = hash.slice(2).split("?");
  const [list, name = ""] = path.split("/");
  const found = { list: Object.hasOwn(kinds, list) ? list : "", name: "", query: new URLSearchParams(query) };
  try {
    if (found.list && list !== "events") found.name = decodeURIComponent(name);
  } catch {
    found.name = name;
  }
  return found;
}

// page returns up to limit items, those with alarms first, and where the next page begins. That place is "" for the first
// page, and else "t." or "u." with a token of the API: for the troubled items, or for the untroubled ones.
async function page(get, list, limit, { search = "", from = "" } = {}) {
  const [part, token] = from.split(".");
  if (list === "events") {
    const all = await get("v1/journal", { limit, continue: token });
    return { items: all.items, next: all.continue && `u.${all.continue}` };
  }
  const ask = (troubled, after, most) => get(`v1/${list}`, { troubled, search, limit: most, continue: after });
  const bad = part === "u" ? { items: [] } : await ask(true, token, limit);
  if (bad.continue) return { items: bad.items, next: `t.${bad.continue}` };
  const room = limit - bad.items.length;
  const good = await ask(false, part === "u" ? token : "", Math.max(1, room));
  if (room === 0) return { items: bad.items, next: good.items.length ? "u." : "" };
  return { items: [...bad.items, ...good.items], next: good.continue && `u.${good.continue}` };
}

function section(kind, title, items, { empty = kind.empty, more = [] } = {}) {
  const [text, command] = empty;
  return el("section", { "aria-label": title }, el("h2", {}, title),
    el("div", { id: `${kind.one}-body` }, items.length ? table(kind, items) : el("p", { class: "empty" }, text, command && el("code", {}, command))),
    more.some(Boolean) ? el("p", { class: "pages" }, ...more) : "");
}

async function overview(get, status) {
  const lists = ["events", "volumes", "daemons", "logs"];
  const pages = await Promise.all(lists.map((list) => page(get, list, list === "events" ? 5 : GLANCE)));
  return [tiles(await status), ...pages.map(({ items, next }, i) => {
    const kind = kinds[lists[i]];
    return section(kind, i ? kind.title : "Recent events", items, { more: [next && el("a", { href: `#/${lists[i]}` }, `All ${lists[i]}`)] });
  })];
}

async function many(get, { list, query }) {
  const search = query.get("search") ?? "";
  const from = query.get("from") ?? "";
  const { items, next } = await page(get, list, PAGE, { search, from });
  const to = (text, place) => el("a", { href: `#/${list}?${new URLSearchParams({ search, from: place })}` }, text);
  return [section(kinds[list], kinds[list].title, items, {
    empty: search ? [`No ${kinds[list].one} matches “${search}”.`] : from ? ["There are no more."] : undefined,
    more: [from && to("First page", ""), next && to("Next page", next)],
  })];
}

async function one(get, status, { list, name }) {
  const kind = kinds[list];
  const [item, history, journal, logs] = await Promise.all([
    get(`v1/${list}/${encodeURIComponent(name)}`), get("v1/history", { [kind.one]: name }),
    get("v1/journal", { [list === "daemons" ? "daemon" : "log"]: name, limit: 20 }),
    list === "daemons" && get("v1/logs", { daemon: name, limit: PAGE }),
  ]);
  const id = `${kind.one}_id`;
  const alarms = (await status).alarms.filter((a) => a[id] === item[id]);
  return [
    el("section", { id: "detail", "aria-label": `${kind.one} ${name}` }, el("h2", {}, `${kind.title.slice(0, -1)} ${kind.name(item)}`),
      alarms.length ? el("ul", { class: "alarms" }, ...alarms.map((a) => el("li", { class: a.severity === "critical" ? "bad" : "warn" }, own(a.detail)))) : "",
      facts(kind, item)),
    el("section", { id: "history", "aria-label": "Last hour" }, el("h2", {}, logs ? "Last hour of the logs with a replica here" : "Last hour"), charts(history)),
    section(kinds.events, "Events", journal.items),
    logs && section(kinds.logs, logs.continue ? `The first ${PAGE} logs with a replica here` : "Logs with a replica here", logs.items, { empty: ["It has no replicas."] }),
  ];
}

// view returns the elements of a route. status is the promise of the cluster's status.
export async function view(get, status, at) {
  if (!at.list) return overview(get, status);
  try {
    return await (at.name ? one(get, status, at) : many(get, at));
  } catch (e) {
    if (e.status !== 400 && e.status !== 404) throw e;
    const text = at.name ? [`There is no ${kinds[at.list].one} `, own(at.name), ". "] : [`This page can't be shown: ${e.message}. `];
    return [el("p", { class: "empty", id: "not-found" }, ...text, el("a", { href: `#/${at.list}` }, `All ${at.list}`))];
  }
}
