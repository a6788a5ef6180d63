// The hosts that have a volume by NVMe/TCP: their paths, and the buttons that map and unmap.

import { el } from "./dom.js";
import { choice, confirmation, input } from "./fields.js";
import { dim, own } from "./format.js";
import { report } from "./reports.js";

/** @param {Volume} v */
const mappedClients = (v) => (v.clients?.items ?? []).filter((c) => c.mapping);

/** @param {Schemas["Mapping"]} m */
export const paths = (m) => [
  ...(m.unconfirmed ? [dim("The host waits, because etcd was restored. Confirm it by Map to host, or unmap it.")] : []),
  ...m.paths.map((p) => dim(own(`NVMe path ${p.address} on ${p.daemon_id}: ${p.state}`))),
  ...(m.paths.length ? [] : [dim("No agent accepts NVMe hosts.")]),
];

/** @param {Volume} v @param {string} host */
const route = (v, host) => `v1/volumes/${v.volume_id}/mappings/${encodeURIComponent(host)}`;

const commands = (/** @type {string[]} */ ...lines) => el("code", { class: "commands" }, lines.join("\n"));

// showCommands stays on the page until it is dismissed, since no later answer has the key.
/** @param {Volume} v @param {string} host @param {Schemas["Mapping"]} m */
function showCommands(v, host, m) {
  const key = m.key ? ` -S ${m.key}` : "";
  const portals = m.paths.map(({ address }) => {
    const [, ip, port] = address.match(/^\[?(.*?)\]?:(\d+)$/);
    return `-t tcp -a ${ip} -s ${port} --ctrl-loss-tmo=-1${key}`;
  });
  if (!portals.length) return report("warn", "No agent accepts NVMe hosts now.");
  return report("calm", `On ${host}, run as root:`, commands("modprobe nvme-tcp", `nvme connect-all ${portals[0]}`),
    `The disk is /dev/disk/by-id/nvme-uuid.${v.volume_id}`,
    "If no disk appears, or the kernel lacks native multipath, see docs/volumes/nvme.md.",
    "To connect at each boot, add these lines to /etc/nvme/graven.conf, unless it has them:", commands(...portals),
    "For the host's first volume, also create /etc/systemd/system/graven-nvme.service:",
    commands("[Unit]", "Wants=network-online.target", "After=network-online.target",
      "[Service]", "ExecStartPre=modprobe nvme-tcp",
      "ExecStartPre=-sh -c 'for c in /sys/class/nvme/*; do grep -q graven $$c/subsysnqn && echo -1 >$$c/ctrl_loss_tmo; done'",
      "ExecStart=xargs -r -L1 -a /etc/nvme/graven.conf nvme connect-all",
      "Restart=on-failure", "RestartSec=30", "[Install]", "WantedBy=multi-user.target"),
    "To shorten a shutdown while no agent answers, create /etc/systemd/system/graven-nvme-shutdown.service:",
    commands("[Unit]", "DefaultDependencies=no", "RefuseManualStart=yes", "[Service]", "Type=oneshot",
      "ExecStart=-sh -c 'for c in /sys/class/nvme/*; do grep -q graven $$c/subsysnqn && echo 60 >$$c/ctrl_loss_tmo; done'",
      "[Install]", "WantedBy=shutdown.target"),
    "Then run:",
    commands("chmod 600 /etc/nvme/graven.conf", "systemctl enable graven-nvme.service graven-nvme-shutdown.service"));
}

/** @param {Volume} v @param {string} host */
const showDisconnect = (v, host) => report("calm", `On ${host}, remove the disk with:`,
  commands(`grep -h ${v.volume_id} /sys/class/nvme/*/subsysnqn | sort -u | xargs -rn1 nvme disconnect -n`));

const STILL_KEYLESS = "The mapping has no key, so any machine that names the NQN can use the volume. " +
  "To get a key, first unmap it.";

/** @type {Forms} */
export const mappingForms = {
  map: ({ volumes: [v] }) => ({
    title: `Map ${v.name} to a host`, submit: "Map",
    text: [
      `A Linux host gets the volume as a disk by NVMe/TCP, and needs only nvme-cli. The data travels in clear text. To see
      a host's commands again, map the volume to it again.`,
    ],
    fields: {
      host: input("host", "Host's name", {
        pattern: "\\s*[A-Za-z0-9][A-Za-z0-9._:\\-]{0,254}\\s*", title: "letters, digits, dots, dashes and underscores",
      }),
      nqn: input("nqn", "Its NQN, from /etc/nvme/hostnqn", mappedClients(v).length
        ? { required: false, placeholder: "only for a new host" } : { placeholder: "nqn.2014-08.org.nvmexpress:uuid:…" }),
      keyless: choice("keyless", "Authentication", [["", "By a key"], ["yes", "None, for a kernel without NVMe authentication"]]),
      ...(mappedClients(v).some((c) => c.mapping.unconfirmed) && {
        kept: choice("kept", "Since the backup of etcd", [
          ["", "I don't know"], ["yes", "This host has had the volume all the time"],
        ]),
      }),
    },
    steps: ({ host, nqn, keyless, kept }) => [{
      names: [v.name], method: "PUT", path: route(v, host),
      body: { host_nqn: nqn, ...(keyless && { no_key: true }), ...(kept && { confirm: true }) },
      answered(mapping) {
        if (!mapping.authenticates && !keyless) report("warn", STILL_KEYLESS);
        showCommands(v, host, mapping);
      },
    }],
    done: (what, got) => `Mapped ${what} to host ${got.host}.`,
  }),

  unmap: ({ volumes: [v] }) => ({
    title: `Unmap ${v.name}?`, submit: "Unmap", destroys: true,
    text: ["First unmount and disconnect the disk on that host, or else it gets I/O errors. The data stays."],
    fields: {
      host: choice("host", "Host", mappedClients(v).map((c) => [c.name, c.name])),
      confirm: confirmation([v]),
    },
    steps: ({ host }) => [{
      names: [v.name], method: "DELETE", path: route(v, host), answered: () => showDisconnect(v, host),
    }],
    done: (what, got) => `Unmapped ${what} from host ${got.host}.`,
  }),
};
