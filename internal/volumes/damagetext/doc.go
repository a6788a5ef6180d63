// Package damagetext writes and reads the texts by which a volume's reports say that damage prevents the open, and how
// many backups are damaged.
//
// # What it promises
//
// It reads the texts in all stored reports.
//
// # What it assumes
//
// Nothing.
//
// # Concurrency
//
// All functions may be called from any goroutine.
//
// # On the wire
//
// Each text is the member damage of a report. Release 0.12.0 writes and parses the same texts.
package damagetext
