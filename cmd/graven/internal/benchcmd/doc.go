// Package benchcmd has `graven bench`. It checks the flags, calls package bench, and prints
// results.
package benchcmd
