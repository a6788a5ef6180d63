export { Client, type CallOptions, type ClientOptions, type EventOptions } from "./client.js";
export { ProblemError } from "./problem.js";
export type { Answer, Input, Method, PathOf, Schemas } from "./operations.js";
export type { components, operations, paths } from "./contract.js";
