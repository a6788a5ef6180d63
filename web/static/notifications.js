// The page of destinations and silences, and what its buttons ask. Only admins may read or change them.

import { button, buttons, isAdmin } from "./buttons.js";
import { el } from "./dom.js";
import { choice, proposing } from "./fields.js";
import { ago, clock, count, dim, number, own, tag } from "./format.js";
import { get, refusal, session } from "./requests.js";
import { api } from "./stream.js";
import { heading, section } from "./tables.js";

const HOUR = 3600;
const DURATIONS = [
  ...[1, 2, 8].map((n) => [`${n * HOUR}`, count(n, "hour")]),
  ...[1, 7, 30, 90].map((n) => [`${n * 24 * HOUR}`, count(n, "day")]),
];

/** @typedef {Schemas["Destination"]} Destination */

/** @param {Destination} d */
function state(d) {
  if (!d.error) return d.delivered_at ? tag("ok") : dim("no incident sent yet");
  return [tag("failed"), d.failing_since ? [" since ", clock(d.failing_since)] : "", dim(own(d.error))].flat();
}

const destinations = {
  title: "Destinations", one: "destination", name: (/** @type {Destination} */ d) => d.name,
  empty: ["No destination is told of incidents. Its secrets stay on the servers, so add one there, with ", "graven notify add"],
  /** @type {Record<string, (d: Destination) => unknown>} */
  columns: {
    Name: (d) => own(d.name),
    Kind: (d) => [d.kind ?? "", dim(own(d.host ?? ""))],
    State: state,
    "Is told of": (d) => (d.kind === "heartbeat" ? "a working cluster" : { critical: "critical incidents", warning: "all incidents" }[d.severity] ?? ""),
    Waiting: (d) => number(d.waiting_messages),
    "Last message": (d) => (d.delivered_at ? ago(d.delivered_at) : dim("none")),
    Actions: (d) => buttons(d.kind && button("test-destination", "Test", { item: d.name }, `Test ${d.name}`),
      !d.sender && !d.kind && d.name !== "*" && button("delete-destination", "Forget", { item: d.name }, `Forget ${d.name}`)),
  },
};

const silences = {
  title: "Silences", one: "silence", name: (/** @type {Schemas["Silence"]} */ s) => s.kind,
  empty: ["No incident is silenced."],
  /** @type {Record<string, (s: Schemas["Silence"]) => unknown>} */
  columns: {
    Incidents: (s) => own(s.kind),
    Until: (s) => clock(s.until),
    Actions: (s) => buttons(button("unsilence", "End", { item: s.kind }, `End the silence of ${s.kind} incidents`)),
  },
};

/** @type {Page} */
export async function notifications(_, status) {
  if (!isAdmin((await status).caller)) {
    return [el("section", { "aria-label": "Notifications" }, heading("Notifications"),
      el("p", { class: "empty" }, "Only admins can see destinations and silences."))];
  }
  const list = await get("v1/destinations");
  return [
    section(destinations, "Destinations", list.items),
    section(silences, "Silences", list.silences, { actions: buttons(button("silence", "Silence incidents")) }),
  ];
}

/** @param {string} name */
async function test(name) {
  const answer = await api(`v1/destinations/${name}/test`, session.token, { method: "POST" });
  const { delivered, server, error } = await answer.json();
  if (!delivered) throw refusal(`API server ${server} can't send to ${name}: ${error}`);
}

/** @type {Forms} */
export const notificationForms = {
  async silence() {
    const { incidents = [] } = await get("v1/status");
    const kinds = ["all", ...new Set(incidents.map((i) => i.kind).filter(Boolean))];
    return {
      title: "Silence incidents", submit: "Silence", noun: "incidents of the kind",
      text: [`No destination is told of new incidents of this kind. An incident that outlasts the silence is told then. The
        silence replaces a present one of the same kind.`],
      fields: {
        kind: proposing("kind", "Kind of incidents, or all", kinds, { pattern: "\\s*[A-Za-z\\-]{1,40}\\s*", title: "a kind such as policy-late" }),
        seconds: choice("seconds", "For", DURATIONS),
      },
      steps: ({ kind, seconds }) =>
        [{ names: [kind], method: "PUT", path: `v1/silences/${kind.toLowerCase()}`, body: { seconds: Number(seconds) } }],
      done: (what) => `Silenced ${what}.`,
    };
  },

  unsilence: ({ item }) => ({
    title: `End the silence of ${item} incidents?`, submit: "End silence", noun: "the silence of",
    text: ["The destinations are told of those that still last, unless another silence covers them."],
    steps: () => [{ names: [item], method: "DELETE", path: `v1/silences/${item}` }],
    done: (what) => `Ended ${what}.`,
  }),

  "test-destination": ({ item }) => ({
    title: `Test ${item}?`, submit: "Send a test message", noun: "destination",
    text: ["The API server that serves this page sends the message, also during a silence."],
    steps: () => [{ names: [item], run: () => test(item) }],
    done: (what) => `The ${what} has taken the message.`,
  }),

  "delete-destination": ({ item }) => ({
    title: `Forget ${item}?`, submit: "Forget", noun: "destination", destroys: true,
    text: ["This ends its alarm, and drops its waiting messages. If a server has its file, the destination appears again."],
    steps: () => [{ names: [item], method: "DELETE", path: `v1/destinations/${item}` }],
    done: (what) => `Forgot ${what}.`,
  }),
};
