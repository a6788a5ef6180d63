// Package clustercmd has the commands that show and operate a running cluster: `graven status`,
// `events`, `watch`, `daemon` and `operator`.
//
// These commands use only the HTTP API, and never connect to a daemon.
package clustercmd
