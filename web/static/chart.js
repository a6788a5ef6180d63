// The last hour of a volume, a log or a daemon, as charts.

import { el } from "./dom.js";
import { clock, duration, number, size } from "./format.js";

// paths returns the line of the values and the area below it. Each value is level for its step; one that is not known leaves a gap.
function paths(values, top) {
  let line = "", area = "";
  values.forEach((v, i) => {
    if (!Number.isFinite(v)) return;
    const [from, to] = [i, i + 1].map((n) => (1000 * n / values.length).toFixed(1));
    const y = (98 - 94 * v / (top || 1)).toFixed(1);
    line += `${Number.isFinite(values[i - 1]) ? "L" : "M"}${from} ${y}H${to}`;
    area += `M${from} 100V${y}H${to}V100Z`;
  });
  return { line, area };
}

function chart(title, points, of, format) {
  const values = points.map(of);
  const known = values.filter(Number.isFinite);
  const top = Math.max(0, ...known);
  const summary = known.length ? `${format(values.at(-1))}, at most ${format(top)}` : "no appends";
  const svg = /** @type {SVGElement} */ (document.getElementById("chart").content.firstElementChild.cloneNode(true));
  svg.setAttribute("aria-label", `${title}: ${summary}`);
  for (const [name, d] of Object.entries(paths(values, top))) svg.querySelector(`.${name}`).setAttribute("d", d);
  const value = el("span", { class: "dim" }, summary);
  svg.onpointermove = (e) => {
    const box = svg.getBoundingClientRect();
    const i = Math.max(0, Math.min(values.length - 1, Math.floor((e.clientX - box.left) / box.width * values.length)));
    value.replaceChildren(`${format(values[i])} at `, clock(points[i].at, true));
  };
  svg.onpointerleave = () => value.replaceChildren(summary);
  return el("figure", {}, el("figcaption", {}, el("strong", {}, title), " ", value), svg,
    el("div", { class: "axis dim" }, clock(points[0].at), clock(points.at(-1).at)));
}

export function charts({ points }) {
  if (!points.length) return el("p", { class: "empty" }, "This server has just started. The first figures come within a minute.");
  return el("div", { class: "charts" },
    chart("Appends", points, (p) => p.appends_per_second, (n) => `${number(n)}/s`),
    chart("Written", points, (p) => p.bytes_per_second, (n) => `${size(n)}/s`),
    chart("Latency", points, (p) => p.append_seconds, duration),
    points.some((p) => "store_lag_seconds" in p) ? chart("Store lag", points, (p) => p.store_lag_seconds, duration) : "");
}
