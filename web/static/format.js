// Numbers, times and states as the page shows them. What is not known is a dash.

import { el } from "./dom.js";

// skew is by how many milliseconds the server's clock is ahead of this device's.
export const server = { skew: 0 };
export const now = () => Date.now() + server.skew;

export const UNKNOWN = "–";

export function size(n) {
  if (!Number.isFinite(n)) return UNKNOWN;
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let i = 0;
  while (n >= 1024 && i < units.length - 1) { n /= 1024; i++; }
  // Rounded down, so that free space never looks larger than it is.
  return `${n >= 100 || i === 0 ? Math.floor(n) : Math.floor(n * 100) / 100} ${units[i]}`;
}

// inUnits rewrites the numbers of bytes in a text of the server.
export const inUnits = (text = "") => text.replace(/\b(\d{4,})(?: bytes\b|(?= (?:to|of) \d+ bytes))/g, (_, n) => size(+n));

export const rate = (n) => (Number.isFinite(n) ? `${size(n)}/s` : UNKNOWN);

export const number = (n) => (Number.isFinite(n) ? n.toLocaleString("en", { maximumFractionDigits: n < 10 ? 1 : 0 }) : UNKNOWN);

export const count = (n, what) => `${number(n)} ${what}${n === 1 ? "" : "s"}`;

/** @param {Volume[]} volumes */
export const named = (volumes) => (volumes.length > 1 ? count(volumes.length, "volume") : volumes[0].name);

export const hostOf = (/** @type {Daemon} */ d) => d.labels.host || d.daemon_id;

export function duration(s) {
  if (!Number.isFinite(s)) return UNKNOWN;
  if (s > 0 && s < 0.001) return `${number(s * 1e6)} µs`;
  if (s > 0 && s < 1) return `${number(s * 1e3)} ms`;
  if (s < 60) return `${number(s)} s`;
  return s < 3600 ? `${Math.floor(s / 60)} min` : s < 172_800 ? `${Math.floor(s / 3600)} h` : `${Math.floor(s / 86_400)} days`;
}

// exactDuration is for a time that must not be cut off at whole minutes.
export const exactDuration = (s) => (s >= 60 ? `${number(s)} s` : duration(s));

function time(iso, text) {
  const at = Date.parse(iso);
  return at > 0 ? el("time", { datetime: iso, title: new Date(at).toLocaleString() }, text(at)) : UNKNOWN;
}

export const ago = (iso) => time(iso, (at) => `${duration(Math.max(0, Math.round((now() - at) / 1000)))} ago`);

// clock is a time in this device's zone, with its date if it is 20 hours away or more, and with its year from 180 days.
export const clock = (iso, seconds = false) => time(iso, (at) => new Date(at).toLocaleString([], {
  hour: "2-digit", minute: "2-digit", hourCycle: "h23",
  ...(seconds && { second: "2-digit" }),
  ...(Math.abs(now() - at) >= 20 * 3_600_000 && { month: "short", day: "numeric" }),
  ...(Math.abs(now() - at) >= 180 * 86_400_000 && { year: "numeric" }),
}));

const tones = {
  good: ["up", "healthy", "open", "served", "present", "ok", "done", "daemon-up", "quorum-back", "gateway-back", "store-back"],
  warn: ["deleting", "draining", "recovering", "learner", "degraded", "read-only", "volatile", "unfilled", "behind", "incomplete", "misplaced",
    "comes and goes", "daemon-restarted", "store-failing", "daemon-refused", "waiting", "cancelling", "warning", "evicted", "replaced",
    "throttled", "full"],
  bad: ["failed", "lost", "down", "missing", "suspect", "unreachable", "damaged", "unavailable", "writes wait", "writes fail", "gateway lost", "contested",
    "daemon-down", "quorum-lost", "gateway-lost", "daemon-lost", "data-loss-accepted", "etcd-restored",
    "critical", "exceeded"],
};

export const tag = (text) => el("span", { class: `tag ${Object.keys(tones).find((t) => tones[t].includes(text)) ?? ""}` }, text);

export const dim = (...children) => el("div", { class: "dim" }, ...children);

// own is text that a user has chosen. It may be written from right to left.
export const own = (text) => el("bdi", {}, text);

export const link = (kind, name, text = name) => el("a", { href: `#/${kind}/${encodeURIComponent(name)}` }, text);

// compressed describes what compression saves.
/** @param {number} stored @param {number} saved */
export const compressed = (stored, saved) =>
  `${size(stored + saved)} stored in ${size(stored)}, ratio ${((stored + saved) / stored).toFixed(2)}`;

/** @param {Volume} v */
export const limitsText = ({ limits: l = {} }) => [
  l.iops && `${number(l.iops)} IOPS`, l.bytes_per_second && rate(l.bytes_per_second),
  l.burst_seconds && `bursts of ${exactDuration(l.burst_seconds)}`, l.locked && "locked",
].filter(Boolean).join(", ");
