// The charts of the last hour.

import { chart } from "./chart.js";
import { exactDuration, number, rate, size } from "./format.js";

/** @type {Record<string, Scale>} */
const scales = {
  count: { format: number, least: 10 },
  rate: { format: rate, base: 1024, least: 2048 },
  size: { format: size, base: 1024, least: 2 ** 21 },
  time: { format: exactDuration, least: 0.0002 },
};

// guestCharts shows what the guests of a volume or of the cluster do.
/** @param {Point[]} points */
export const guestCharts = (points) => [
  chart("IOPS", points, scales.count,
    { read: (p) => p.guest?.reads_per_second ?? 0, write: (p) => p.guest?.writes_per_second ?? 0 }),
  chart("Throughput", points, scales.rate,
    { read: (p) => p.guest?.read_bytes_per_second ?? 0, write: (p) => p.guest?.written_bytes_per_second ?? 0 }),
  chart("Latency", points, scales.time, { read: (p) => p.guest?.read_seconds, write: (p) => p.guest?.write_seconds }),
  chart("Space", points, scales.size, {
    used: (p) => p.volume_used_bytes ?? (p.space && 0),
    ...(points.some((p) => p.space?.size_bytes) && { "on disks": (p) => p.space?.used_bytes }),
  }),
];

/** @param {Point[]} points */
export const logCharts = (points) => [
  chart("Log appends", points, scales.count, { "per second": (p) => p.appends_per_second }),
  chart("Log throughput", points, scales.rate, { written: (p) => p.bytes_per_second }),
  chart("Log latency", points, scales.time, { mean: (p) => p.append_seconds }),
  points.some((p) => "store_lag_seconds" in p)
    ? chart("Store lag", points, { ...scales.time, least: 2 }, { "oldest write": (p) => p.store_lag_seconds }) : "",
];
