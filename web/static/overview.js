// The first page: the cluster on one screen.

import { sparkline } from "./chart.js";
import { el } from "./dom.js";
import { clock, inUnits, own } from "./format.js";
import { guestCharts } from "./history.js";
import { unfinishedJobs } from "./jobs.js";
import { get } from "./requests.js";
import { kinds } from "./rows.js";
import { tiles } from "./status.js";
import { heading, table } from "./tables.js";
import { iops, volumeRows } from "./volumelist.js";

const BUSIEST = 6;
const EVENTS = 12;
// The journal also records each open of a log, each scheduled snapshot and each step of a repair. These would displace
// what an operator has to know.
const NOTABLE = `daemon-down daemon-up daemon-restarted daemon-refused daemon-registered daemon-draining daemon-undrained
  daemon-deleted daemon-lost quorum-lost quorum-back gateway-lost gateway-back store-failing store-back data-loss-accepted
  etcd-restored maintenance-begun maintenance-ended operators-paused operators-resumed replacement-done volume-created
  volume-deleted volume-resized volume-renamed volume-rolled-back volume-taken-over volume-log-replaced
  log-taken-over`.split(/\s+/);

/** @param {string} id @param {string} title @param {string} href @param {string} more @param {HTMLElement} body */
const panel = (id, title, href, more, body) =>
  el("section", { id, class: "panel", "aria-label": title }, heading(title, el("a", { href }, more)), body);

/** @param {Volume[]} volumes */
function busiest(volumes) {
  const { Volume, IOPS, Throughput, Latency } = volumeRows.columns;
  const columns = { Volume, Trend: (v) => sparkline(v.recent_iops ?? []), IOPS, Throughput, Latency };
  const head = (title) => el("th", { scope: "col", "data-title": title }, title);
  const busy = volumes.filter(iops);
  return panel("busiest", "Busiest volumes", "#/volumes?sort=iops", "All volumes", busy.length
    ? table({ ...volumeRows, columns, head }, busy) : el("p", { class: "dim" }, "No guest reads or writes."));
}

// line shows an event. It names the subject once, although many details begin with it.
/** @param {Schemas["JournalEntry"]} e */
function line(e) {
  const { Kind, Subject } = kinds.events.columns;
  const [subject, detail] = [Subject(e), inUnits(e.detail)];
  const name = subject instanceof Node ? `${subject.textContent} ` : "";
  return el("li", { title: detail }, clock(e.at), " ", Kind(e), " ", name && subject, " ",
    own(detail.startsWith(name) ? detail.slice(name.length) : detail));
}

/** @param {Schemas["JournalEntry"][]} entries */
function recent(entries) {
  return panel("recent", "Recent events", "#/events", "All events", el("ul", { tabindex: 0 }, ...entries.map(line)));
}

/** @type {Page} */
export async function overview(_, status) {
  const [s, jobs, { points }, volumes, journal, sums] = await Promise.all([
    status, unfinishedJobs(), get("v1/history"),
    get("v1/volumes", { sort: "iops", recent: true, limit: BUSIEST }),
    get("v1/journal", { kind: NOTABLE, limit: EVENTS }),
    get("v1/space"),
  ]);
  return [tiles(s, jobs, sums), el("div", { id: "overview" },
    el("section", { class: "charts", "aria-label": "Last hour" }, ...guestCharts(points)),
    el("div", { class: "side" }, busiest(volumes.items), recent(journal.items)))];
}
