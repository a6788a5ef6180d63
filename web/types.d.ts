// The types that the scripts in static name in their JSDoc comments. Browsers get the scripts as they are.

type Schemas = import("../openapi/typescript/src/contract.js").components["schemas"];
type Daemon = Schemas["Daemon"];
type Space = Schemas["Space"];
type Job = Schemas["Job"];
type Volume = Schemas["Volume"];
type Snapshot = Schemas["Snapshot"];
type Policy = Schemas["Policy"];
type Quota = Schemas["Quota"];
type Point = Schemas["HistoryPoint"];
type Status = Schemas["Status"];
type Caller = Status["caller"];

/** An input of a dialog. */
interface Field {
  field: HTMLInputElement;
  row: HTMLElement;
  value(): any;
  /** Why the value can't be used, or "". */
  refusal?(): string;
}

/** What the user has entered, by the names of the fields. */
type Values = Record<string, any>;

/** What a button is about. */
interface Subject {
  volumes: (Volume & { etag: string })[];
  snapshot?: Snapshot;
  daemons: string[];
  /** A policy, a target, or the KIND/NAME of a quota, as in a URL. */
  item?: string;
}

/** A request that a form sends, or a function that it runs instead. */
interface Step {
  /** Of the volumes or other objects that it changes. */
  names: string[];
  method?: string;
  path?: string;
  body?: object;
  file?: File;
  etag?: string;
  /** Whether its job is sent again while the cluster has no place for the volume. */
  awaitsPlace?: boolean;
  /** Fails while the backup target of its job is unavailable. The job is sent again after such an outage. */
  readTarget?(): Promise<unknown>;
  /** Runs before the request. If it fails, the request is not sent. */
  check?(): Promise<void>;
  /** Gets the answer of a request that is no job. */
  answered?(body: any): unknown;
  /** Runs in place of the first request. It may return a job that exists already. */
  run?(): Promise<Job | void>;
}

/** A step that the server has accepted. */
interface Accepted {
  names: string[];
  step: Step;
  job?: Job;
}

/** What a button asks, and what it then does. */
interface Form {
  title: string;
  text: string[];
  submit: string;
  fields?: Record<string, Field>;
  /** Whether it destroys data, or stops a guest. */
  destroys?: boolean;
  /** What the steps' names are; "volume" by default. */
  noun?: string;
  /** Runs before the steps. If it fails, no step is sent. */
  prepare?(values: Values): Promise<void>;
  steps(values: Values): Step[];
  /** The sentence for the steps that have succeeded. what is like "volume db" or "3 volumes". */
  done(what: string, values: Values): string;
}

type Forms = Record<string, (subject: Subject) => Form | Promise<Form>>;

/** The address of a page: #/LIST/NAME?QUERY. */
interface Route {
  list: string;
  name: string;
  query: URLSearchParams;
}

/** Loads what a page shows, and returns its elements. */
type Page = (at: Route, status: Promise<Status>) => Promise<HTMLElement[]>;

/** How items of one kind are shown. */
interface Kind {
  title: string;
  one: string;
  name(item: any): string;
  /** A text and a command, for an empty list. */
  empty?: string[];
  columns: Record<string, (item: any, caller?: Caller) => unknown>;
  facts?: Kind["columns"];
  head?(title: string): HTMLElement;
}

/** The vertical axis of a chart. */
interface Scale {
  format(n: number): string;
  /** The factor between two units; 1000 by default. */
  base?: number;
  /** The lowest top. */
  least: number;
}

/** Makes the element of a link in Markdown. */
type Linker = (text: (Node | string)[], target: string) => HTMLElement;

/** What download.js uses of a service worker's events. */
interface WorkerEvent extends MessageEvent {
  request: Request;
  respondWith(answer: Response): void;
  waitUntil(work: Promise<unknown>): void;
}

// The elements of index.html that have more than an HTMLElement.
interface Document {
  getElementById(id: "ask"): HTMLDialogElement;
  getElementById(id: "ask-submit"): HTMLButtonElement;
  getElementById(id: "search" | "token"): HTMLInputElement;
  getElementById(id: "sign-in"): HTMLFormElement;
  getElementById(id: "chart"): HTMLTemplateElement;
}

interface Window {
  /** Only in a shared worker. */
  onconnect: (event: MessageEvent) => void;
  /** Only in a service worker. */
  skipWaiting(): Promise<void>;
}

interface Error {
  /** The HTTP status, if a server has answered. */
  status?: number;
  /** The type of the server's problem. */
  type?: string;
}
