// Package web holds the status page and the API's description for people, and serves them.
//
// # What it promises
//
// The page shows the cluster's incidents, daemons, volumes, snapshots, quotas, jobs, logs and events as the API returns them, and
// says when its data is out of date. Its buttons use the public API, and ask before they destroy data. It loads one screen of items, however large the cluster is. It loads nothing from other servers, so it works
// without internet access, and has a copy of the troubleshooting guide. It inserts all data as text, never as HTML.
//
// # What it assumes
//
// The API has the same origin as the page and is under the same path, as package server
// serves it. A proxy may add a prefix to both.
//
// # Concurrency
//
// The handler keeps no state. All pages in one browser share one event stream
// (shared.js), because browsers open only a few connections to a server without HTTP/2.
//
// # On the wire
//
// The status page is at /, the API's description at /docs, and their files are at /ui/. A content security policy allows only
// these files and the API. The page authenticates like any other client of the API: by
// the browser's certificate, or by a token that the user enters. A link can't send a token, so a service
// worker (download.js) streams downloads then.
package web
