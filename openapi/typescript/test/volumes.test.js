// Runs each kind of job in a cluster whose API is in GRAVEN_API, and whose agents reach the folder GRAVEN_STORE.
// The Go test TestVolumeLifeInTypeScript starts one.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Client, JobError, ProblemError } from "../dist/index.js";

const { GRAVEN_API: api, GRAVEN_STORE: store } = process.env;
assert(api && store, "GRAVEN_API or GRAVEN_STORE is not set");
const client = new Client({ servers: api.split(",") });
const { volumes, jobs } = client;

const MiB = 2 ** 20;
const small = { log_capacity_bytes: 64 * MiB };
/** @param {string} type */
const problem = (type) => (/** @type {unknown} */ e) => e instanceof ProblemError && e.problem.type === `urn:graven:problem:${type}`;

test("each call does its job", async () => {
  assert.equal((await volumes.create("ts1", 8 * MiB, small)).result?.size_bytes, 8 * MiB);
  await assert.rejects(volumes.create("ts1", MiB), problem("name-taken"));
  assert.equal((await volumes.snapshot("ts1", "a")).result?.snapshots?.[0]?.name, "a");
  assert.equal((await volumes.clone("ts2", "ts1", "a", small)).origin?.name, "ts1");
  await volumes.flatten("ts2");
  assert.equal((await volumes.snapshotGroup(["ts1", "ts2"], "both")).result?.snapshots?.length, 2);
  assert.equal((await volumes.rollbackGroup(["ts1", "ts2"], "both")).result?.snapshots?.length, 2);
  await volumes.deleteSnapshot("ts1", "both");
  assert.equal((await volumes.grow("ts1", 16 * MiB)).result?.former_size_bytes, 8 * MiB);
  assert.equal((await volumes.shrink("ts1", 12 * MiB)).result?.size_bytes, 12 * MiB);
  assert.equal((await volumes.rollback("ts1", "a")).result?.snapshots?.[0]?.name, "a");
  await assert.rejects(volumes.delete("ts1"), problem("loses-data"));
  await volumes.deleteSnapshot("ts1", "a");
  await volumes.delete("ts1");
  await assert.rejects(volumes.check("ts1"), problem("not-found"));

  assert.equal((await volumes.move("ts2", store)).result?.store, `file://${store}`);
  assert((await volumes.check("ts2")).result?.objects);
  assert((await volumes.upgrade("ts2")).result?.format_version);
  assert(!(await volumes.recover("ts2")).result?.changed);
  await volumes.delete("ts2", { with_snapshots: true });
});

test("a job that no agent can take says why, and can be cancelled", async () => {
  /** @type {Promise<unknown> | undefined} */ let cancelled;
  let reason = "";
  const created = volumes.create("ts3", MiB, {
    store: `${store}-elsewhere`,
    onProgress(job) {
      reason ||= job.waits_for ?? "";
      cancelled ??= jobs.cancel(job.job_id);
    },
  });
  await assert.rejects(created, (e) => e instanceof JobError && e.job.state === "cancelled" && problem("job-cancelled")(e));
  await cancelled;
  assert.match(reason, /-elsewhere/);
});
