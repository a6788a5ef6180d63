// Package damagetext writes and reads the text by which a volume's report says that damage prevents the open.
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
// The text is the member damage of a report. Older servers refuse members that they don't know.
package damagetext
