// Draws values over time.

import { byID, el } from "./dom.js";
import { clock } from "./format.js";

// paths returns the line of the values and the area below it. A value that is not known leaves a gap.
/** @param {number[]} values @param {number} top */
function paths(values, top) {
  let line = "", area = "";
  const x = (i) => (1000 * i / values.length).toFixed(1);
  values.forEach((v, i) => {
    if (!Number.isFinite(v)) return;
    const y = (100 - 100 * v / top).toFixed(1);
    const [first, last] = [i - 1, i + 1].map((n) => !Number.isFinite(values[n]));
    const part = `L${x(i + 0.5)} ${y}${last ? `H${x(i + 1)}` : ""}`;
    line += (first ? `M${x(i)} ${y}` : "") + part;
    area += (first ? `M${x(i)} 100V${y}` : "") + part + (last ? "V100Z" : "");
  });
  return { line, area };
}

/** @param {number[][]} series one or two @param {number} top */
function drawing(series, top) {
  const svg = /** @type {SVGElement} */ (byID("chart").content.firstElementChild.cloneNode(true));
  series.forEach((values, i) => {
    for (const [name, d] of Object.entries(paths(values, top))) {
      svg.querySelector(`.s${i} .${name}`).setAttribute("d", d);
    }
  });
  return svg;
}

// roundUp returns the top of an axis. It and its half are round numbers in units that differ by the factor base.
/** @param {number} n @param {number} base */
function roundUp(n, base) {
  const unit = base ** Math.floor(Math.log(n) / Math.log(base));
  const power = 10 ** Math.floor(Math.log10(n / unit));
  const top = power * ([1, 2, 3, 4, 6, 8].find((step) => step * power * unit >= n) ?? 10);
  return unit * (top >= 1000 ? base : top);
}

export const sparkline = (/** @type {number[]} */ values) =>
  el("div", { class: "spark" }, drawing([values], Math.max(1, ...values)));

// explore calls show with the index of the point that the pointer or the arrow keys choose, and with -1 afterwards.
// A redraw replaces the figure, so the new figure takes the chosen moment over from the one that has the focus.
/** @param {HTMLElement} figure @param {Point[]} points @param {(i: number) => void} show */
function explore(figure, points, show) {
  const [svg, n] = [figure.querySelector("svg"), points.length];
  let at = n;
  function go(i) {
    at = Math.max(0, Math.min(n - 1, i));
    figure.dataset.at = points[at].at;
    show(at);
  }
  const former = /** @type {HTMLElement} */ (document.activeElement);
  if (former?.id === figure.id && former.dataset.at) {
    go(points.findLastIndex((p) => Date.parse(p.at) <= Date.parse(former.dataset.at)));
  }

  svg.onpointermove = (e) => {
    const box = svg.getBoundingClientRect();
    go(Math.floor((e.clientX - box.left) / box.width * n));
  };
  figure.onkeydown = (e) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[e.key];
    if (step) go(at + step);
  };
  svg.onpointerleave = figure.onblur = () => {
    delete figure.dataset.at;
    show(-1);
  };
}

// chart draws one or two series. Its legend has their newest values.
/**
 * @param {string} title @param {Point[]} points @param {Scale} scale
 * @param {Record<string, (p: Point) => number>} of
 */
export function chart(title, points, { format, base = 1000, least }, of) {
  const series = Object.values(of).map((value) => points.map(value));
  const most = Math.max(0, ...series.flat().filter(Number.isFinite));
  const top = roundUp(Math.max(most, least), base);
  const [svg, legend] = [drawing(series, top), el("span", { class: "legend" })];
  const show = (i) => {
    legend.replaceChildren(i < 0 ? "" : clock(points[i].at, true), ...Object.keys(of).map((name, n) =>
      el("span", { class: `s${n}` }, `${name} `, el("strong", {}, format(series[n].at(i))))));
    svg.querySelector(".cursor").setAttribute("d", i < 0 ? "" : `M${1000 * (i + 0.5) / points.length} 0V100`);
  };
  show(-1);
  const times = points.length ? [0, points.length >> 1, -1].map((i) => clock(points.at(i).at, points.length < 12)) : [];
  const id = `chart-${title.toLowerCase().replaceAll(" ", "-")}`;
  const figure = el("figure", { id, tabindex: 0, "aria-label": `${title}, at most ${format(most)}` },
    el("figcaption", {}, el("strong", {}, title), legend),
    el("div", { class: "scale" }, ...[format(top), format(top / 2), "0"].map((text) => el("span", {}, text))),
    el("div", { class: "plot" }, svg),
    el("div", { class: "axis" }, ...times, points.length ? "" : "The first figures come within a minute."));
  if (points.length) explore(figure, points, show);
  return figure;
}
