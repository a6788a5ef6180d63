// The pages by their addresses, and the lists. No page loads more than a screen of items.

import { targetsFor } from "./backups.js";
import { button, buttons, isAdmin, mayCreate } from "./buttons.js";
import { details } from "./details.js";
import { el } from "./dom.js";
import { own } from "./format.js";
import { getJobs, someJobs, unfinishedJobs } from "./jobs.js";
import { manual } from "./manual.js";
import { notifications } from "./notifications.js";
import { overview } from "./overview.js";
import { policiesFor } from "./policies.js";
import { quotasFor } from "./quotas.js";
import { get } from "./requests.js";
import { kinds } from "./rows.js";
import { sums, thresholds } from "./space.js";
import { PAGE, facts, heading, pageLinks, section, whyEmpty } from "./tables.js";
import { volumeList } from "./volumelist.js";

// part returns a page of items, those with alarms first, and where the next page begins. That place is "" for the first
// page, and else "t." or "u." with a token of the API: for the troubled items, or for the untroubled ones.
/** @param {string} list @param {URLSearchParams} query */
async function part(list, query) {
  const [half, token] = (query.get("from") ?? "").split(".");
  if (list === "events" || list === "jobs") {
    const wanted = { limit: PAGE, continue: token };
    const all = await (list === "jobs" ? getJobs(wanted) : get("v1/journal", wanted));
    return { items: all.items, next: all.continue && `u.${all.continue}` };
  }
  const search = query.get("search") ?? "";
  const ask = (troubled, after, limit) => get(`v1/${list}`, { troubled, search, limit, continue: after });
  const bad = half === "u" ? { items: [] } : await ask(true, token, PAGE);
  if (bad.continue) return { items: bad.items, next: `t.${bad.continue}` };
  const room = PAGE - bad.items.length;
  const good = await ask(false, half === "u" ? token : "", Math.max(1, room));
  if (room === 0) return { items: bad.items, next: good.items.length ? "u." : "" };
  return { items: [...bad.items, ...good.items], next: good.continue && `u.${good.continue}` };
}

/** @param {Route} at @param {Promise<Status>} status @param {Kind} kind */
async function many(at, status, kind = kinds[at.list]) {
  const [{ caller }, { items, next }] = await Promise.all([status, part(at.list, at.query)]);
  return [section(kind, kind.title, items, { empty: whyEmpty(at, kind.one), more: pageLinks(at, next), caller })];
}

// The jobs follow the volumes, so that a new job moves no row under the pointer.
/** @type {Page} */
async function volumes(at, status) {
  const actions = (caller) =>
    (mayCreate(caller) ? buttons(button("upload-new", "Upload"), button("create", "Create volume")) : "");
  const [{ caller }, list, jobs] = await Promise.all([status, volumeList(at, status, { actions }), unfinishedJobs()]);
  return [list, someJobs("Unfinished jobs", jobs, caller)];
}

/** @type {Page} */
async function space(at) {
  const [all, { items, next }] = await Promise.all([get("v1/space"), part("daemons", at.query)]);
  const colours = thresholds(all);
  const disks = items.flatMap((d) => (d.disks ?? (d.store ? [d.store] : [])).map((store) => ({ ...d, store, colours })));
  return [el("section", { id: "detail", "aria-label": "Space" }, heading("Space"), facts(sums, all)),
    section(kinds.space, kinds.space.title, disks, { more: pageLinks(at, next) })];
}

/** @type {Page} */
async function quotas(_, status) {
  const [{ caller }, { items }] = await Promise.all([status, get("v1/quotas")]);
  const actions = buttons(isAdmin(caller) && button("quota", "Set quota"));
  return [section(quotasFor(caller), "Quotas", items, { actions })];
}

/** @type {Page} */
async function policies(_, status) {
  const [{ caller }, all] = await Promise.all([status, get("v1/policies")]);
  const actions = buttons(isAdmin(caller) && button("policy", "Create policy"));
  return [section(policiesFor(caller), "Policies", all.items, { actions })];
}

/** @type {Page} */
async function backups(at, status) {
  const [{ caller }, targets, all, unprotected] = await Promise.all([
    status, get("v1/targets"), get("v1/policies"), volumeList(at, status, { withoutBackup: true }),
  ]);
  return [section(targetsFor(caller, all.items), "Backup targets", targets.items), unprotected];
}

// hosts lists the daemons under the names by which an operator knows them.
/** @type {Page} */
function hosts(at, status) {
  const { Host, ...others } = kinds.daemons.columns;
  return many(at, status, { ...kinds.daemons, title: "Hosts", columns: { Host, ...others } });
}

/** @type {Record<string, Page>} */
const lists = {
  "": overview, volumes, space, backups, policies, quotas, notifications, manual, daemons: hosts,
  logs: many, jobs: many, events: many,
  incidents: async () => [], // the top of the page has them
};

// route reads "#/logs?search=a" or "#/logs/l1".
/** @param {string} hash @returns {Route} */
export function route(hash) {
  const [path, parameters] = hash.slice(2).split("?");
  const [list, name] = path.replace(/^hosts\/?$/, "daemons").split("/");
  const query = new URLSearchParams(parameters);
  if (!name || !Object.hasOwn(details, list)) return { list: Object.hasOwn(lists, list) ? list : "", name: "", query };
  try {
    return { list, name: decodeURIComponent(name), query };
  } catch {
    return { list, name, query };
  }
}

/** @type {Page} */
export async function view(at, status) {
  try {
    return await (at.name ? details : lists)[at.list](at, status);
  } catch (e) {
    if (!at.list || (e.status !== 400 && e.status !== 404)) throw e;
    const text = at.name && !at.query.size
      ? [`There is no ${at.list.slice(0, -1)} `, own(at.name), ". "] : [`This page can't be shown: ${e.message}. `];
    return [el("p", { class: "empty", id: "not-found" }, ...text, el("a", { href: `#/${at.list}` }, `All ${at.list}`))];
  }
}
