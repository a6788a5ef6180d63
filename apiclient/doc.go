// Package apiclient is a client of the control plane's API that fails over between
// servers.
//
// All API servers are equal, because they keep all data in etcd. A [Client] uses the
// server that answered last. If that server fails, the client sends the request to
// another one, provided that repeating the request is safe. It tries a server that
// failed last until a backoff is over. The backoff grows with each failure and is
// random, so that clients do not all return at once. If a host accepts no TCP connection within
// 200 ms, the client first tries the other servers, and then waits for that host.
//
// A server with TLS may name the cluster's other servers in its answers. The client adds these to
// its list, so it survives the loss of all servers that it was started with.
//
// # Which requests are repeated
//
// The client sends a request to another server after
//
//   - a timeout or a connection error;
//   - a status of 500 or above;
//   - an error that is not problem+json, because a Graven server did not send it;
//   - a 401, because another server may have newer token or certificate files.
//
// Every other problem is the cluster's answer, including 409 conflict: the caller must
// read the object again and decide.
//
// A request that no server can have carried out is always repeated: the connection
// failed, or the server answered 401. Other requests are repeated only if it is harmless
// when two servers carry them out: GET, PUT and DELETE, a POST with an Idempotency-Key,
// and calls that are marked with [Repeatable].
//
// A server may have carried out a DELETE although its answer was lost; the next server
// then answers 404. [NoteLost] lets the caller recognize this case.
//
// A server of the previous release refuses a request with members that it does not know. It gets the request again
// without those that the caller has marked as [Optional]. If a server of a release before that refuses a member or a
// path, the problem's detail says that the server must be upgraded.
//
// Requests go through the proxy that HTTP_PROXY or HTTPS_PROXY names, except to loopback and to
// the hosts in NO_PROXY. What fails there is a [ProxyError]. See also [Options.NoProxy].
//
// If all servers fail, the client returns the last answer that it received, or a
// [NoAnswerError] with the reason for each server.
//
// # Retry-After
//
// If the last answer has the status 429 or 503 and a Retry-After, in seconds or as a date, the
// call waits and repeats its request: after a 429 always, and after a 503 if that is harmless.
// It does so up to three times, and waits up to a minute in all. It returns the answer instead if
// the wait would leave less than a second before the context's deadline, or if its attempts have
// taken longer than [Options.Timeout]. A later call with the same method and URL first waits for
// the rest of the time, at most a minute, if its deadline allows that.
//
// # Volumes and jobs
//
// [Volumes] has one call for each change of a volume, which waits for its job and reports the
// job's progress. [Jobs] starts, follows and cancels jobs without waiting.
//
// # Limits
//
// An attempt ends after [Options.Timeout], or earlier if the caller's context has a
// deadline: each attempt gets an equal share of the remaining time, so that a server
// that hangs leaves time for the others. Answers may have up to 8 MiB and are read
// completely before the caller gets them. An event stream is passed on as it arrives,
// and ends if nothing arrives for [Options.StreamIdle]. Redirects are not followed.
//
// # Concurrency
//
// A Client is safe for concurrent use; an [Events] belongs to one goroutine. The
// package runs no goroutines between calls. Close closes idle connections.
package apiclient
