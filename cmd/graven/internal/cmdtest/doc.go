// Package cmdtest runs a command in the test's own process, and has helpers for tests that play
// the API server. A command gets the same global flags, settings and error reports as in the
// program. Tests may run commands concurrently: each run has its own [ui.App].
package cmdtest
