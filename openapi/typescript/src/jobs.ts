import type { Schemas } from "./operations.js";
import { pause } from "./pause.js";
import { ProblemError } from "./problem.js";

export type Job = Schemas["Job"];
export type JobRequest = Schemas["JobRequest"];

export interface WaitOptions {
  /** Ends the wait. The job goes on: `jobs.wait` and `jobs.cancel` take its ID, which `onProgress` gets. */
  signal?: AbortSignal;
  /** Is called when the job exists, and about once a second until the job ends. */
  onProgress?: (job: Job) => void;
}

/** A job has failed or was cancelled. Branch on `problem.type`. */
export class JobError extends ProblemError {
  constructor(readonly job: Job) {
    super(job.problem ?? { type: "urn:graven:problem:job-failed", title: `The job is ${job.state}`, status: 409 });
  }
}

/** Sends a request that may be repeated. `onLost` is called if a server may have carried it out without answering. */
export type Send = (method: string, path: string, options: {
  header?: Record<string, string>; body?: unknown; signal?: AbortSignal | undefined; onLost?: () => void;
}) => Promise<Response>;

// `make generate` writes this list, from internal/volumes/jobkind.
const NEEDS_ETAG = ["delete", "demote", "follow", "import", "promote", "recover", "restore_in_place", "rollback", "shrink", "upgrade"];
const ETAG_ATTEMPTS = 5;
const POLL = 250; // the shortest time between two requests
const PATIENCE = 120_000; // while no server answers

const hasEnded = (job: Job) => job.state !== "waiting" && job.state !== "running";
const is = (error: unknown, ...types: string[]) => error instanceof ProblemError && types.some((t) => error.problem.type === `urn:graven:problem:${t}`);
const isTransient = (error: unknown) => !(error instanceof ProblemError) || error.problem.status >= 500 || error.problem.status === 429;

/** `crypto.randomUUID` is missing in pages without TLS. */
const randomKey = () => Array.from(crypto.getRandomValues(new Uint32Array(4)), (n) => n.toString(16)).join("-");

/** Creates and follows jobs. `Client.jobs` has one. */
export class Jobs {
  readonly #send: Send;

  constructor(send: Send) {
    this.#send = send;
  }

  /** Creates a job, and returns it when it is done. A refusal is thrown as a `ProblemError`, and a failure as a `JobError`. */
  async run(request: JobRequest, options: WaitOptions = {}): Promise<Job> {
    return this.#follow(await this.start(request, options), options);
  }

  /**
   * Creates a job, and returns it without waiting. An exclusive job gets the volume's ETag: a restore of etcd forgets the
   * idempotency key, so without the ETag a repeated request could destroy later writes.
   */
  async start(request: JobRequest, { signal }: Pick<WaitOptions, "signal"> = {}): Promise<Job> {
    let volume = request.volumes?.[0] ?? request.volume;
    if (!volume || !NEEDS_ETAG.includes(request.kind)) return this.#post(request, {}, signal);
    for (let attempt = 1; ; attempt++) {
      const answer = await this.#send("GET", `/v1/volumes/${encodeURIComponent(volume)}`, { signal });
      volume = (await answer.json() as Schemas["Volume"]).volume_id; // another volume may get the name meanwhile
      const etag = answer.headers.get("ETag");
      const named = request.volumes?.length ? { volumes: [volume, ...request.volumes.slice(1)] } : { volume };
      let lost = false;
      try {
        return await this.#post({ ...request, ...named }, etag ? { "If-Match": etag } : {}, signal, () => { lost = true; });
      } catch (error) {
        if (!is(error, "precondition-failed") || lost || attempt === ETAG_ATTEMPTS) throw error;
      }
      await pause(attempt * 100, signal); // the server's view was out of date
    }
  }

  /** Returns a job when it is done, or throws a `JobError`. It continues for two minutes while no server answers. */
  async wait(id: string, options: WaitOptions = {}): Promise<Job> {
    return this.#follow(await this.#poll(id, options.signal), options);
  }

  /** Cancels a job. With `abandon`, it also ends a job that has begun, whose outcome is then unknown. */
  cancel(id: string, { abandon, signal }: { abandon?: boolean; signal?: AbortSignal } = {}): Promise<Job> {
    return this.#job("DELETE", `/${encodeURIComponent(id)}${abandon ? "?abandon=true" : ""}`, { signal });
  }

  async #job(method: string, path: string, options: Parameters<Send>[2]): Promise<Job> {
    return await (await this.#send(method, `/v1/jobs${path}`, options)).json() as Job;
  }

  async #post(body: JobRequest, header: Record<string, string>, signal?: AbortSignal, onLost = () => {}): Promise<Job> {
    try {
      return await this.#job("POST", "", { header: { ...header, "Idempotency-Key": randomKey(), Prefer: "wait=0" }, body, signal, onLost });
    } catch (error) {
      // A job that has failed at once is answered with its problem. These two problems name another job.
      const failed = error instanceof ProblemError && !is(error, "job-conflict", "log-in-use") && error.problem.job_id;
      if (!failed) throw error;
      return this.#poll(failed, signal);
    }
  }

  /** Returns the job at its end, or after a second. */
  async #poll(id: string, signal?: AbortSignal): Promise<Job> {
    for (const begun = Date.now(); ; await pause(POLL, signal)) {
      signal?.throwIfAborted();
      try {
        return await this.#job("GET", `/${encodeURIComponent(id)}`, { header: { Prefer: "wait=1" }, signal });
      } catch (error) {
        if (signal?.aborted || !isTransient(error) || Date.now() - begun > PATIENCE) throw error;
      }
    }
  }

  async #follow(job: Job, { signal, onProgress }: WaitOptions): Promise<Job> {
    while (!hasEnded(job)) {
      onProgress?.(job);
      const begun = Date.now();
      job = await this.#poll(job.job_id, signal);
      if (!hasEnded(job)) await pause(POLL - (Date.now() - begun), signal); // a server that stops answers at once
    }
    if (job.state !== "done") throw new JobError(job);
    return job;
  }
}
