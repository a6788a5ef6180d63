import type { Schemas } from "./operations.js";

/** A part of an event stream: an event, the revision from which to resume, or both. */
export interface Part {
  id?: string;
  event?: Schemas["Event"];
}

/** Splits a stream of server-sent events. */
export async function* readParts(chunks: AsyncIterable<string>): AsyncGenerator<Part> {
  let part: Part = {};
  let data = "";
  let rest = "";
  for await (const chunk of chunks) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      if (line.startsWith("id: ")) part.id = line.slice(4);
      else if (line.startsWith("data: ")) data += line.slice(6);
      else if (line === "") {
        if (data) part.event = JSON.parse(data) as Schemas["Event"];
        yield part;
        part = {};
        data = "";
      }
    }
  }
}
