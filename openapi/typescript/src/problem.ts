import type { Schemas } from "./operations.js";

/** An error answer of a server. Branch on `problem.type`. */
export class ProblemError extends Error {
  override readonly name = "ProblemError";

  constructor(readonly problem: Schemas["Problem"]) {
    super(`${problem.detail || problem.title} (${problem.type.replace("urn:graven:problem:", "")})`);
  }
}

/** Whether the answer comes from a Graven server, and not from a proxy in front of it. */
export function isProblem(answer: Response): boolean {
  return (answer.headers.get("Content-Type") ?? "").startsWith("application/problem+json");
}

/** Reads an error answer. One that is no problem, such as a proxy's, gets the type `about:blank`. */
export async function readProblem(answer: Response): Promise<ProblemError> {
  if (isProblem(answer)) return new ProblemError(await answer.json() as Schemas["Problem"]);
  await answer.body?.cancel();
  return new ProblemError({
    type: "about:blank", title: answer.statusText || "Error", status: answer.status,
    detail: `the server answered ${answer.status} without a reason; check that the address is that of a Graven API server`,
  });
}
