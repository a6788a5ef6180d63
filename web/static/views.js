// The pages. Each loads what it shows with get(path, query), and returns its elements. No page loads more than a screen of items.

import { button, buttons, mayChange, mayCreate } from "./buttons.js";
import { charts } from "./chart.js";
import { el } from "./dom.js";
import { own } from "./format.js";
import { facts, kinds, table } from "./rows.js";
import { snapshotsOf } from "./snapshots.js";
import { sums } from "./space.js";
import { tiles } from "./status.js";

const PAGE = 50;
const GLANCE = 8;

// route reads "#/logs?search=a" or "#/logs/l1".
export function route(hash) {
  const [path, query] = hash.slice(2).split("?");
  const [list, name = ""] = path.split("/");
  const found = { list: Object.hasOwn(kinds, list) ? list : "", name: "", query: new URLSearchParams(query) };
  try {
    if (found.list && kinds[list].facts) found.name = decodeURIComponent(name);
  } catch {
    found.name = name;
  }
  return found;
}

// page returns up to limit items, those with alarms first, and where the next page begins. That place is "" for the first
// page, and else "t." or "u." with a token of the API: for the troubled items, or for the untroubled ones.
async function page(get, list, limit, { search = "", from = "" } = {}) {
  const [part, token] = from.split(".");
  if (list === "events" || list === "jobs") {
    const all = await (list === "jobs" ? getJobs(get, { limit, continue: token }) : get("v1/journal", { limit, continue: token }));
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

// getJobs returns no jobs if an older server answers, as one may behind a load balancer.
const getJobs = (get, query) => get("v1/jobs", query).catch((e) => {
  if (e.status !== 404) throw e;
  return { items: [] };
});

const heading = (title, actions) => el("div", { class: "heading" }, el("h2", {}, title), actions);

function section(kind, title, items, { empty = kind.empty, more = [], actions = "", caller = null } = {}) {
  const [text, command] = empty;
  return el("section", { "aria-label": title }, heading(title, actions),
    el("div", { id: `${kind.one}-body` }, items.length ? table(kind, items, caller) : el("p", { class: "empty" }, text, command && el("code", {}, command))),
    more.some(Boolean) ? el("p", { class: "pages" }, ...more) : "");
}

// someJobs shows a list of jobs. Its place stays while the list is empty, so that the elements after it keep the focus.
const someJobs = (title, list, caller) => el("div", {}, list.items.length
  ? section(kinds.jobs, title, list.items, { caller, more: [list.continue && el("a", { href: "#/jobs" }, "All jobs")] }) : "");

const unfinishedJobs = (get) => getJobs(get, { unfinished: true, limit: GLANCE });
const createButton = (list, caller) => buttons(list === "volumes" && mayCreate(caller) && button("create", "Create volume"));

async function overview(get, status) {
  const lists = ["events", "volumes", "daemons", "logs"];
  const [s, jobs, ...pages] = await Promise.all([status, unfinishedJobs(get), ...lists.map((list) => page(get, list, list === "events" ? 5 : GLANCE))]);
  return [tiles(s), someJobs("Unfinished jobs", jobs, s.caller), ...pages.map(({ items, next }, i) => {
    const kind = kinds[lists[i]];
    return section(kind, i ? kind.title : "Recent events", items, {
      actions: createButton(lists[i], s.caller), more: [next && el("a", { href: `#/${lists[i]}` }, `All ${lists[i]}`)],
    });
  })];
}

async function many(get, status, { list, query }) {
  const search = query.get("search") ?? "";
  const from = query.get("from") ?? "";
  const [{ caller }, { items, next }, jobs] = await Promise.all([status, page(get, list, PAGE, { search, from }), list === "volumes" && unfinishedJobs(get)]);
  const to = (text, place) => el("a", { href: `#/${list}?${new URLSearchParams({ search, from: place })}` }, text);
  return [jobs && someJobs("Unfinished jobs", jobs, caller), section(kinds[list], kinds[list].title, items, {
    empty: search ? [`No ${kinds[list].one} matches “${search}”.`] : from ? ["There are no more."] : undefined,
    more: [from && to("First page", ""), next && to("Next page", next)],
    actions: createButton(list, caller), caller,
  })];
}

async function disks(get, { query }) {
  const from = query.get("from") ?? "";
  const [all, { items, next }] = await Promise.all([get("v1/space"), page(get, "daemons", PAGE, { from })]);
  const to = (text, place) => el("a", { href: `#/space?${new URLSearchParams({ from: place })}` }, text);
  return [el("section", { id: "detail", "aria-label": "Space" }, heading("Space", ""), facts(sums, all)),
    section(kinds.space, kinds.space.title, items.flatMap((d) => (d.disks ?? (d.store ? [d.store] : [])).map((store) => ({ ...d, store }))), { more: [from && to("First page", ""), next && to("Next page", next)] })];
}

// volumeParts returns a volume's buttons, and its sections of jobs and snapshots. The newest snapshots come first.
function volumeParts(v, caller, [unfinished, recent, snapshots], all) {
  const changes = mayChange(caller, v.log);
  const usable = changes && v.state !== "deleting";
  const action = (name, text) => button(name, text, { volume: v.volume_id });
  const jobs = [...unfinished.items, ...recent.items.filter((job) => !unfinished.items.some((other) => other.job_id === job.job_id))];
  const shown = [...snapshots.items].reverse().slice(0, all ? Infinity : PAGE);
  const more = shown.length < snapshots.items.length && el("a", { href: `#/volumes/${v.name}?snapshots=all` }, `All ${snapshots.items.length} snapshots`);
  return [
    buttons(usable && action("snapshot", "Take snapshot"), usable && action("grow", "Grow"), changes && action("delete", "Delete volume")),
    someJobs("Jobs", { items: jobs, continue: recent.continue }, caller),
    section(snapshotsOf(v, usable), "Snapshots", shown, { more: [more] }),
  ];
}

async function one(get, status, { list, name, query }) {
  const kind = kinds[list];
  const path = `v1/${list}/${encodeURIComponent(name)}`;
  const [item, history, journal, logs, ofVolume] = await Promise.all([
    get(path), get("v1/history", { [kind.one]: name }),
    get("v1/journal", { [list === "daemons" ? "daemon" : "log"]: name, limit: 20 }),
    list === "daemons" && get("v1/logs", { daemon: name, limit: PAGE }),
    list === "volumes" && Promise.all([
      getJobs(get, { volume: name, unfinished: true, limit: GLANCE }), getJobs(get, { volume: name, limit: 3 }), get(`${path}/snapshots`),
    ]),
  ]);
  const id = `${kind.one}_id`;
  const { alarms: allAlarms, caller } = await status;
  const alarms = allAlarms.filter((a) => a[id] === item[id]);
  const [actions, ...sections] = ofVolume ? volumeParts(item, caller, ofVolume, query.get("snapshots") === "all") : [];
  return [
    el("section", { id: "detail", "aria-label": `${kind.one} ${name}` }, heading(`${kind.title.slice(0, -1)} ${kind.name(item)}`, actions),
      alarms.length ? el("ul", { class: "alarms" }, ...alarms.map((a) => el("li", { class: a.severity === "critical" ? "bad" : "warn" }, own(a.detail)))) : "",
      facts(kind, item)),
    ...sections,
    el("section", { id: "history", "aria-label": "Last hour" }, el("h2", {}, logs ? "Last hour of the logs with a replica here" : "Last hour"), charts(history)),
    section(kinds.events, "Events", journal.items),
    logs && section(kinds.logs, logs.continue ? `The first ${PAGE} logs with a replica here` : "Logs with a replica here", logs.items, { empty: ["It has no replicas."] }),
  ];
}

// view returns the elements of a route. status is the promise of the cluster's status.
export async function view(get, status, at) {
  if (!at.list) return overview(get, status);
  try {
    if (at.list === "space") return await disks(get, at);
    return await (at.name ? one(get, status, at) : many(get, status, at));
  } catch (e) {
    if (e.status !== 400 && e.status !== 404) throw e;
    const text = at.name ? [`There is no ${kinds[at.list].one} `, own(at.name), ". "] : [`This page can't be shown: ${e.message}. `];
    return [el("p", { class: "empty", id: "not-found" }, ...text, el("a", { href: `#/${at.list}` }, `All ${at.list}`))];
  }
}
