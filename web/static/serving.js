// What the buttons ask that change where and how fast volumes are served, and their requests.

import { UNITS, choice, confirmation, input, proposing } from "./fields.js";
import { count, hostOf, limitsText, named } from "./format.js";
import { get, randomID, wantUnchanged } from "./requests.js";

// A takeover names the level of the new host's gateway. The server checks it again when that gateway opens the volume.
const CLIENT_LEVEL = 3;

/** @param {Volume} v @param {string} method @param {string} part @param {object} [body] @returns {Step} */
const request = (v, method, part, body) =>
  ({ names: [v.name], method, path: `v1/volumes/${v.volume_id}/${part}`, body });

/** @param {Volume} v */
export const activeClients = (v) => (v.clients?.items ?? []).filter((c) => ["writer", "joining"].includes(c.state));

/** @param {string} id @param {string} label @param {string} [value] */
const limit = (id, label, value, placeholder = "no limit") => input(id, label, { required: false, value, placeholder });

// exactSize writes a size so that the server reads the same number again.
/** @param {number} [bytes] */
function exactSize(bytes) {
  const [unit, factor] = Object.entries({ B: 1, KiB: 1024, ...UNITS }).findLast(([, n]) => bytes % n === 0) ?? [];
  return bytes && `${bytes / factor}${unit}`;
}

// limitOptions leaves out a burst that the user has not touched, since the server ends that with the last limit.
/** @param {Values} got @param {string | undefined} shownBurst is undefined if the volumes differ */
const limitOptions = ({ iops, bandwidth, burst, lock }, shownBurst) => ({
  iops: iops || "none", bandwidth: bandwidth || "none",
  ...(burst !== shownBurst && { burst: burst || "none" }), ...(lock && { "lock-limits": lock }),
});

/** @type {Forms} */
export const servingForms = {
  async takeover({ volumes }) {
    const { items } = await get("v1/daemons", { state: "up", limit: 1000 });
    const running = volumes.filter((v) => v.state === "served");
    const entries = volumes.map(randomID);
    return {
      title: `Take over ${named(volumes)}`, submit: "Take over", destroys: running.length > 0,
      text: [
        `Only the new host can open a volume afterwards. Start the gateway and the guest there. A guest that still runs
        on the old host gets I/O errors, so it can't damage the disk.`,
        running.length && `A gateway serves ${named(running)} now. To move a running guest, use a live migration.`,
        volumes.some((v) => v.publication) && "For a published volume, name the NBD client that gets it.",
      ],
      fields: {
        host: proposing("host", "New host", [...new Set(items.map(hostOf))]),
        ...(running.length && { confirm: confirmation(volumes) }),
      },
      steps: ({ host }) => volumes.map((v, i) => (v.publication
        ? request(v, "POST", "clients", { action: "takeover", client: host })
        : request(v, "POST", "hosts", {
          action: "takeover", host, entry_id: entries[i], pin: true, client_level: CLIENT_LEVEL,
        }))),
      done: (what, got) => `Host ${got.host} has ${what} now.`,
    };
  },

  release: ({ volumes }) => ({
    title: `Release ${named(volumes)}`, submit: "Release",
    text: [`Release a volume when its guest has stopped on
      ${[...new Set(volumes.map((v) => v.hosts[0].host))].join(", ")}.
      Any host can then open it, and it can be rolled back or deleted.`],
    steps: () => volumes.map((v) => request(v, "DELETE", `hosts/${v.hosts[0].entry_id}`)),
    done: (what) => `Released ${what}.`,
  }),

  publish: ({ volumes }) => ({
    title: `Publish ${named(volumes)}`, submit: "Publish",
    text: ["An agent serves a published volume over NBD, and another agent takes over if that one fails."],
    fields: {
      shared: choice("shared", "Writers", [
        ["", "As set for the volume"], ["false", "One client at a time"], ["true", "Many, with a cluster file system"],
      ]),
    },
    steps: (got) =>
      volumes.map((v) => request(v, "PUT", "publication", got.shared ? { shared: got.shared === "true" } : {})),
    done: (what) => `Published ${what}. A volume's page has its addresses.`,
  }),

  // A request evicts clients only if the question has named some.
  unpublish({ volumes }) {
    const clients = volumes.flatMap(activeClients).length;
    return {
      title: `Unpublish ${named(volumes)}?`, submit: "Unpublish", destroys: clients > 0,
      text: ["The data stays.", clients && `${count(clients, "client")} will be evicted, and will get I/O errors.`],
      fields: clients ? { confirm: confirmation(volumes) } : {},
      steps: () => volumes.map((v) => request(v, "DELETE", `publication?force=${activeClients(v).length > 0}`)),
      done: (what) => `Unpublished ${what}.`,
    };
  },

  limits({ volumes }) {
    const same = new Set(volumes.map((v) => JSON.stringify(v.limits ?? {}))).size === 1;
    const now = (same && volumes[0].limits) || {};
    const burst = now.burst_seconds ? `${now.burst_seconds}s` : "";
    let read = ""; // by the server, because 1Gb/s and 2.000MiB may not be what the user has meant
    return {
      title: `Limit ${named(volumes)}`, submit: "Set limits",
      text: [
        "The limits apply at once, to each volume's reads and writes together. An empty field removes its limit.",
        !same && "The volumes have different limits now, and all are replaced.",
      ],
      fields: {
        iops: limit("iops", "IOPS, such as 2000 or 2k", now.iops && `${now.iops}`),
        bandwidth: limit("bandwidth", "Bytes (not bits) in a second, such as 100MiB", exactSize(now.bytes_per_second)),
        burst: limit("burst", "Burst, such as 10s", burst, "100ms"),
        lock: choice("lock", "Who may change them",
          [["", "As before"], ["yes", "Only admins"], ["no", "Owners and admins"]]),
      },
      steps: (got) => volumes.map((v) => ({
        names: [v.name], method: "PATCH", path: `v1/volumes/${v.volume_id}`,
        body: { options: limitOptions(got, same ? burst : undefined) },
        check: () => wantUnchanged(`v1/volumes/${v.volume_id}`, v, (present) => present.limits ?? {}),
        answered: (changed) => { read = limitsText(changed); },
      })),
      done: (what) => (read ? `Set the limits of ${what}: ${read}.` : `Removed the limits of ${what}.`),
    };
  },

  async maintain({ daemons }) {
    const [{ maintenance }, ...all] =
      await Promise.all([get("v1/status"), ...daemons.map((id) => get(`v1/daemons/${id}`))]);
    const risk = all.some((d) => d.state !== "down") && maintenance && !maintenance.safe;
    return {
      title: `Begin a maintenance of ${daemons.join(", ")}?`, submit: "Begin maintenance", noun: "daemon",
      destroys: Boolean(risk),
      text: [
        `Published volumes move to other hosts. While the host is down, its replicas and copies are not rebuilt, and its
        outage is not notified. Migrate or stop its guests yourself.`,
        risk && `The host may not go down now: ${maintenance.reason}.`,
      ],
      fields: {
        hours: choice("hours", "It ends by itself after",
          [1, 2, 4, 8, 24, 72].map((hours) => [String(hours), count(hours, "hour")])),
      },
      steps: ({ hours }) => daemons.map((id) =>
        ({ names: [id], method: "PUT", path: `v1/daemons/${id}/maintenance`, body: { seconds: Number(hours) * 3600 } })),
      done: (what) => `Began the maintenance of ${what}.`,
    };
  },

  unmaintain: ({ daemons }) => ({
    title: `End the maintenance of ${daemons.join(", ")}?`, submit: "End maintenance", noun: "daemon",
    text: ["If the host is still down, its replicas and copies are rebuilt on other hosts."],
    steps: () => daemons.map((id) => ({ names: [id], method: "DELETE", path: `v1/daemons/${id}/maintenance` })),
    done: (what) => `Ended the maintenance of ${what}.`,
  }),

  drain: ({ daemons }) => ({
    title: `Drain ${daemons.join(", ")}?`, submit: "Drain", noun: "daemon",
    text: [`A daemon's replicas, copies and published volumes move to other hosts, as far as these have room. It gets no
      new ones until you stop the drain. Guests go on.`],
    steps: () => daemons.map((id) => ({ names: [id], method: "POST", path: `v1/daemons/${id}/drain` })),
    done: (what) => `Began to drain ${what}.`,
  }),

  undrain: ({ daemons }) => ({
    title: `Stop draining ${daemons.join(", ")}?`, submit: "Stop draining", noun: "daemon",
    text: ["What has moved stays where it is."],
    steps: () => daemons.map((id) => ({ names: [id], method: "POST", path: `v1/daemons/${id}/undrain` })),
    done: (what) => `Stopped draining ${what}.`,
  }),
};
