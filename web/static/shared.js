// A shared worker with one event stream for all pages in the browser. Browsers open only six
// connections to a server without HTTP/2, and each stream uses one permanently. Each page
// sends its token, if it has one, when it opens. The status that the pages get includes the
// token in use.

import { Stream } from "./stream.js";

const pages = new BroadcastChannel(import.meta.url);
const stream = new Stream((status) => pages.postMessage(status));

self.onconnect = ({ ports: [page] }) => {
  page.onmessage = ({ data: { token, typed, signOut } }) => {
    if (signOut) stream.signOut();
    else stream.open(typed || !stream.status.token ? token : "");
    page.postMessage(stream.status);
  };
};
