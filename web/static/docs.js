// Draws the API's contract: the operations for users by tag, those for gateways and agents, then the types of their bodies.

import { el } from "./dom.js";
import { markdown } from "./markdown.js";

const METHODS = ["get", "put", "post", "delete"];

const response = await fetch(new URL("../openapi.json", import.meta.url));
const contract = await response.json();

const resolve = (o) => (o.$ref ? o.$ref.slice(2).split("/").reduce((at, key) => at[key], contract) : o);
const nameOf = (ref) => ref.split("/").pop();
const json = (value) => el("pre", {}, JSON.stringify(value, null, 2));

// type describes a schema in a few words, with links to the types that it refers to.
function type(schema) {
  if (schema.$ref) return [el("a", { href: `#type-${nameOf(schema.$ref)}` }, nameOf(schema.$ref))];
  const part = schema.allOf ?? schema.anyOf; // anyOf: known values, and others in later versions
  if (part) return [...type(part[0]), schema.nullable ? " or null" : ""];
  if (schema.type === "array") return ["list of ", ...type(schema.items)];
  const limits = [
    schema.format, schema.minimum !== undefined && `from ${schema.minimum}`, schema.maximum !== undefined && `to ${schema.maximum}`,
    schema.multipleOf && `a multiple of ${schema.multipleOf}`, schema.maxLength && `up to ${schema.maxLength} characters`,
    schema.default !== undefined && `default ${schema.default}`, schema.nullable && "or null",
  ].filter(Boolean);
  return [schema.type ?? "any", limits.length > 0 ? ` (${limits.join(", ")})` : ""];
}

function rows(list) {
  return el("div", { class: "scroll" }, el("table", {}, el("tbody", {}, ...list.map(([name, required, schema, text]) => el(
    "tr", {},
    el("td", { class: "id" }, el("code", {}, name), required ? "" : el("div", { class: "dim" }, "optional")),
    el("td", {}, ...type(schema), ...details(schema)),
    el("td", {}, ...markdown(text)),
  )))));
}

function members(schema) {
  const required = schema.required ?? [];
  return rows(Object.entries(schema.properties).map(([name, s]) => [name, required.includes(name), s, resolve(s).description]));
}

// details are the members, values and pattern of a schema that has no name.
function details(schema) {
  const s = schema.type === "array" && !schema.items.$ref ? schema.items : schema;
  return [
    s.properties && members(s),
    s.enum && el("p", {}, ...s.enum.flatMap((v) => [el("code", {}, String(v)), " "])),
    s.pattern && el("p", {}, "matches ", el("code", {}, s.pattern)),
  ].filter(Boolean);
}

// body is the type and an example of a request or an answer.
function body(content = {}) {
  return Object.entries(content).flatMap(([media, { schema, examples = {} }]) => [
    el("p", {}, el("code", {}, media), " ", ...type(schema)),
    ...[...Object.values(examples).map((e) => resolve(e).value), schema.$ref && media === "application/json" && resolve(schema).example]
      .filter(Boolean).slice(0, 1).map((e) => el("details", {}, el("summary", {}, "Example"), json(e))),
  ]);
}

// An upload has no JSON, and so no members.
const request = (content) => [...body(content), ...details(resolve(content["application/json"]?.schema ?? {}))];

function answer([status, ref]) {
  const a = resolve(ref);
  const problems = a["x-problem-types"];
  return el(
    "tr", {}, el("td", { class: "id" }, status === "default" ? "other" : status),
    el("td", {}, ...markdown(a.description), ...(problems ? [el("p", { class: "dim" }, problems.join(", "))] : body(a.content))),
  );
}

function operation(path, method, op, shared = []) {
  const parameters = [...shared, ...(op.parameters ?? [])].map(resolve);
  return el(
    "details", { class: "operation", id: op.operationId },
    el("summary", {}, el("code", {}, `${method.toUpperCase()} ${path}`), ` ${op.summary}`),
    ...markdown(op.description),
    el("p", { class: "dim" }, `Roles: ${op["x-roles"].join(", ")}`),
    ...(parameters.length > 0 ? [el("h4", {}, "Parameters"), rows(parameters.map((p) =>
      [p.name, p.required, p.schema ?? p.content["application/json"].schema, p.description]))] : []),
    ...(op.requestBody ? [el("h4", {}, "Request"), ...request(op.requestBody.content)] : []),
    el("h4", {}, "Answers"),
    el("div", { class: "scroll" }, el("table", {}, el("tbody", {}, ...Object.entries(op.responses).map(answer)))),
  );
}

// section lists a tag's operations for users, or its operations for gateways and agents.
function section(tag, internal) {
  const list = Object.entries(contract.paths).flatMap(([path, item]) => METHODS
    .filter((m) => item[m]?.tags[0] === tag.name && Boolean(item[m]["x-internal"]) === internal).map((m) => operation(path, m, item[m], item.parameters)));
  if (list.length === 0) return [];
  return internal ? [el("h3", {}, tag.name), ...list] : [el("h3", { id: tag.name }, tag.name), ...markdown(tag.description), ...list];
}

// Most users come for volumes, so that tag comes first.
const tags = [...contract.tags.filter((t) => t.name === "volumes"), ...contract.tags.filter((t) => t.name !== "volumes")];

function schema([name, s]) {
  return el("details", { class: "operation", id: `type-${name}` }, el("summary", {}, el("code", {}, name)),
    ...markdown(s.description), s.properties ? "" : el("p", {}, ...type(s)), ...details(s));
}

// A link to something folded opens it.
function unfold() {
  const target = document.getElementById(decodeURIComponent(location.hash.slice(1)));
  if (target?.tagName !== "DETAILS") return;
  target.setAttribute("open", "");
  target.scrollIntoView();
}

document.getElementById("contract").append(
  el("details", { class: "operation" }, el("summary", {}, "Conventions, authentication and errors"), ...markdown(contract.info.description)),
  el("section", { id: "for-users" }, el("h2", {}, "Operations for users"), ...tags.flatMap((tag) => section(tag, false))),
  el("section", { id: "internal" }, el("h2", {}, "Operations for gateways and agents"),
    el("p", {}, "Graven's gateways, agents, commands and Go packages call these operations as steps of their protocols. Scripts don't need them."),
    ...tags.flatMap((tag) => section(tag, true))),
  el("h2", { id: "types" }, "Types"), ...Object.entries(contract.components.schemas).map(schema),
);
addEventListener("hashchange", unfold);
unfold();
