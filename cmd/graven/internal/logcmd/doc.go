// Package logcmd has `graven log`, which creates, appends to, reads, verifies, recovers and
// deletes replicated logs, and `graven place`, which shows where a log's replicas would be placed.
//
// Commands that open a log go through [ui.App.OpenLog]. `log append` reports only records that an
// ack quorum has persisted, also when it is interrupted.
package logcmd
