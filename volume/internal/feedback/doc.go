// Package feedback carries notices and progress from an operation on a volume to its caller.
//
// A [Sink] may be used from any goroutine. It makes one call of a callback at a time.
package feedback
