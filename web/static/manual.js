// Shows the troubleshooting guide, which is part of the program. It needs neither etcd nor the internet.

import { el } from "./dom.js";
import { markdown } from "./markdown.js";
import { api } from "./stream.js";

// link leads to an entry of the guide. For the manual's other pages, it names the file.
/** @type {Linker} */
function link(text, target) {
  if (target.startsWith("#")) return el("a", { href: `#/manual?entry=${target.slice(1)}` }, ...text);
  const file = new URL(target, "file:/docs/operate/").pathname.slice(1);
  return el("span", {}, ...text, el("span", { class: "dim" }, ` (${file})`));
}

let guide = "";

/** @type {Page} */
export async function manual() {
  guide ||= await (await api("ui/troubleshooting.markdown", "")).text();
  return [el("article", { id: "manual" }, ...markdown(guide, link))];
}
