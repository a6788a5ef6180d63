// Package logopen opens a log for a command or a gateway. It says why an open waits, and adds
// hints to the errors of an open.
package logopen
