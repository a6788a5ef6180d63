// The Go test TestScripts runs this file.

import assert from "node:assert/strict";
import { test } from "node:test";

const element = () => ({
  setAttribute() {}, addEventListener() {},
  append(...children) { this.toString = () => children.join(""); },
});
globalThis.document = { ...element(), createElement: element, getElementById: element };
const { dataForms } = await import("../static/forms.js");
const { kinds } = await import("../static/rows.js");

const MiB = 1 << 20;
const shown = (compress, enabled) => kinds.volumes.facts.Compression({
  spec: { compress },
  report: { stored_bytes: 8 * MiB, compression: { enabled, saved_bytes: 8 * MiB, waiting_bytes: MiB, held_bytes: MiB } },
}).join("; ");

test("a volume shows what is left to convert", () => {
  assert.match(shown(true, true), /^on; .*ratio 2\.00; .*left to compress; .*stay as they are/);
  assert.match(shown(false, undefined), /^off; .*ratio 2\.00; .*left to expand; .*stay as they are/);
});

test("a report that is older than the option promises no conversion", () => {
  for (const text of [shown(false, true), shown(true, undefined)]) {
    assert.match(text, /ratio 2\.00/);
    assert.doesNotMatch(text, /left to|stay/);
  }
});

test("a clone follows the cluster's setting if its origin never had the option", () => {
  const asked = (spec) => `${dataForms.clone({ volumes: [{ name: "v", spec }], snapshot: {} }).fields.spec.row}`;
  assert.match(asked({ compress: false }), /CompressionDefault: as its origin/);
  assert.match(asked({}), /CompressionDefault: as the cluster sets/);
});
