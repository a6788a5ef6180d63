// The Go test TestScripts runs this file.

import assert from "node:assert/strict";
import { test } from "node:test";

const made = [];
function element(tag) {
  const node = {
    tag, attributes: {}, addEventListener() {},
    setAttribute(name, value) { this.attributes[name] = value; },
    append(...children) { this.toString = () => children.join(""); },
  };
  made.push(node);
  return node;
}
globalThis.document = { ...element(), createElement: element, getElementById: element };
const { newestBackup } = await import("../static/backups.js");
const { tiles } = await import("../static/status.js");

// colour returns what HTML prescribes for the gauge, whose optimum lies below its low boundary.
function colour(used, free, stored, usable) {
  const status = { daemons: {}, logs: {}, bytes: {}, store_bytes: { size: used + free } };
  tiles(status, { items: [] }, { used_bytes: used, free_bytes: free, stored_bytes: stored, usable_bytes: usable });
  const { value, low, high, optimum } = made.findLast((node) => node.tag === "meter").attributes;
  assert.ok(optimum < low && low <= high);
  return value <= low ? "green" : value <= high ? "yellow" : "red";
}

test("the gauge follows the fill of equal disks", () => {
  assert.deepEqual([colour(0, 200, 0, 100), colour(100, 100, 50, 50), colour(170, 30, 85, 15), colour(190, 10, 95, 5)],
    ["green", "green", "yellow", "red"]);
});

test("the gauge warns if unequal disks have no room for a second copy", () => {
  assert.deepEqual([colour(100, 1000, 50, 50), colour(190, 910, 95, 5), colour(200, 900, 100, 0)], ["green", "yellow", "red"]);
});

test("the newest backup does not get the damage of another target", () => {
  const shown = (...backups) => [newestBackup({ protection: { backups } })].flat().join("");
  const [older, newer] = ["2001-01-01T00:00:00Z", "2002-01-01T00:00:00Z"];
  const damage = "1 of 1 backup can't be restored";
  assert.match(shown({ taken_at: older }, { taken_at: newer, damage }), /ago damaged/);
  assert.match(shown({ taken_at: older, damage }, { taken_at: newer }), /ago$/);
  assert.equal(shown({ damage }), "none");
});
