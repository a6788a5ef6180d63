// Package parts is what packages mirror and spread tell each other about one part of a volume.
//
// # What it promises
//
// Nothing of its own: package spread has the rules.
//
// # What it assumes
//
// Each part has one [Member].
//
// # Concurrency
//
// The methods of a Member may be called from any goroutine.
package parts
