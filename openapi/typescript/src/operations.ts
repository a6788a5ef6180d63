// The types of each operation's options and answer, taken from the contract.

import type { components, paths } from "./contract.js";

export type Schemas = components["schemas"];

type MethodsOf<Path> = { [M in keyof Path]-?: Path[M] extends { responses: unknown } ? M : never }[keyof Path];

/** The methods that the contract uses. */
export type Method = { [P in keyof paths]: MethodsOf<paths[P]> }[keyof paths];

/** The paths that take a method. */
export type PathOf<M extends Method> = { [P in keyof paths]: paths[P][M] extends { responses: unknown } ? P : never }[keyof paths];

type Member<Name extends string, T> = [NonNullable<T>] extends [never]
  ? { [N in Name]?: never }
  : undefined extends T ? { [N in Name]?: NonNullable<T> } : { [N in Name]: T };

type Parameters<Op> = Op extends { parameters: infer P } ? P : never;
type At<T, Name> = Name extends keyof T ? T[Name] : undefined;
type Json<T> = T extends { content: { "application/json": infer Body } } ? Body : undefined;

/** What an operation takes. */
export type Input<Op> =
  & Member<"path", At<Parameters<Op>, "path">>
  & Member<"query", At<Parameters<Op>, "query">>
  & Member<"header", At<Parameters<Op>, "header">>
  & Member<"body", Json<At<Op, "requestBody">>>;

/** The body of an operation's successful answer; undefined if it has none. */
export type Answer<Op> = Op extends { responses: infer R } ? Json<R[keyof R & (200 | 201 | 204)]> : never;
