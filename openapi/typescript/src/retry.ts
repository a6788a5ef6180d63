import { pause } from "./pause.js";

/** The longest time that one call waits because of `Retry-After`, in milliseconds. */
const MAX_WAIT = 60_000;
/** How often a call repeats its request because of `Retry-After`. */
const MAX_REPEATS = 3;
const MAX_HOLDS = 1024;

/** Returns the milliseconds that an answer with the status 429 or 503 asks the client to wait (RFC 9110, 10.2.3). */
export function retryAfter({ status, headers }: Response): number | undefined {
  const text = headers.get("Retry-After") ?? "";
  if (status !== 429 && status !== 503) return undefined;
  if (/^\d+$/.test(text)) return Number(text) * 1000;
  const wait = parseDate(text) - (parseDate(headers.get("Date") ?? "") || Date.now()); // by the server's clock
  return Number.isNaN(wait) ? undefined : Math.max(0, wait);
}

/** `Date.parse` takes almost any text, and takes a date without a zone for local time. */
const parseDate = (text: string) => /\d\d:\d\d:\d\d/.test(text) ? Date.parse(text.replace(/( GMT)?$/, " GMT")) : NaN;

/** How the servers have refused a request. The function that sends the request fills it in. */
export interface Refusal {
  wait?: number | undefined;
  repeatable?: boolean | undefined;
}

/** Remembers until when servers have asked not to get a request again. */
export class Holds {
  readonly #until = new Map<string, number>();

  /** Calls `send`, and repeats that as `Retry-After` says. A later call with the same name waits for the rest of the time. */
  async obey<T>(name: string, signals: AbortSignal[], send: (refusal: Refusal) => Promise<T>): Promise<T> {
    for (let repeats = 0, waited = 0; ; repeats++) {
      const wait = Math.min((this.#until.get(name) ?? 0) - Date.now(), MAX_WAIT);
      if (wait > 0) {
        const signal = AbortSignal.any(signals);
        await pause(wait, signal);
        signal.throwIfAborted();
        waited += wait;
      }
      const refusal: Refusal = {};
      try {
        return await send(refusal);
      } catch (error) {
        if (refusal.wait === undefined) throw error;
        if (this.#until.size >= MAX_HOLDS) this.#until.clear();
        this.#until.set(name, Date.now() + Math.min(refusal.wait, MAX_WAIT));
        if (!refusal.repeatable || repeats === MAX_REPEATS || waited + refusal.wait > MAX_WAIT) throw error;
      }
    }
  }
}
