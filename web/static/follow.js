// Connects a page to the event stream. Where the browser has shared workers, all its pages
// share one stream (see shared.js); else each page has its own.

import { Stream } from "./stream.js";

// follow calls onStatus with each new Stream.status. It returns a function that sets the
// page's token: { token, typed }, with typed if the user has just entered the token, or { signOut }.
/** @returns {(message: { token?: string, typed?: boolean, signOut?: boolean }) => void} */
export function follow(onStatus) {
  if (!self.SharedWorker) return followAlone(onStatus);
  const url = new URL("shared.js", import.meta.url);
  const worker = new SharedWorker(url, { type: "module" });
  const pages = new BroadcastChannel(url.href);
  const receive = ({ data }) => onStatus(data);
  pages.onmessage = receive;
  worker.port.onmessage = receive;
  let last = {};
  let send = (message) => worker.port.postMessage(message);
  worker.onerror = () => { // Old browsers can't load modules in shared workers.
    pages.close();
    send = followAlone(onStatus);
    send(last);
  };
  return (message) => {
    last = message;
    send(message);
  };
}

function followAlone(onStatus) {
  const stream = new Stream(onStatus);
  return ({ token, signOut }) => (signOut ? stream.signOut() : stream.open(token));
}
