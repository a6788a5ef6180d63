// Package publications assigns published volumes to agents, and keeps their routes and their clients.
//
// # What it promises
//
// Only the assigned agent opens the log. The documentation of package store has the rules, under
// "Publications".
//
// # What it assumes
//
// Package store keeps the Table up to date, and documents the errors of the calls that it delegates.
//
// # Concurrency
//
// Service and View are safe for concurrent use. A method of Table needs the view's lock.
//
// # On the wire
//
// The records of package schema.
package publications
