// The types that the scripts in static name in their JSDoc comments. Browsers get the scripts as they are.

type Schemas = import("../openapi/typescript/src/contract.js").components["schemas"];
type Daemon = Schemas["Daemon"];
type Space = Schemas["Space"];
type Job = Schemas["Job"];
type Volume = Schemas["Volume"];
type Snapshot = Schemas["Snapshot"];
type Caller = Schemas["Status"]["caller"];

/** An input of a dialog. */
interface Field {
  field: HTMLInputElement;
  row: HTMLElement;
  value(): string | number;
  /** Why the value can't be used, or "". */
  refusal?(): string;
}

/** What the user has entered into the fields. */
interface Values {
  name?: string;
  size?: number;
}

/** What a button asks, and the job that it posts. */
interface Form {
  title: string;
  text: string[];
  submit: string;
  fields: Record<string, Field>;
  /** Whether the job destroys data. */
  destroys?: boolean;
  request(values: Values): Schemas["JobRequest"];
  /** The sentence for a job that is done. */
  done(values: Values): string;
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
}

interface Error {
  /** The HTTP status, if a server has answered. */
  status?: number;
}
