// Package logs tests logs through the commands: appends, reads, takeovers, and the loss of daemons.
package logs
