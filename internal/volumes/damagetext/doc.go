// Package damagetext writes and reads the texts by which a volume's reports say that damage prevents the open, and how
// many backups are damaged.
//
// # What it promises
//
// It reads what the gateways of all releases report.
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
// Each text is the member damage of a report. Older servers refuse members that they don't know.
package damagetext
