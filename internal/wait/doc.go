// Package wait has waits that end with a context: pauses, background jobs, and reads and writes of
// pipes, which the operating system can't cancel.
package wait
