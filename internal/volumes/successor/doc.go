// Package successor names the log that is being prepared to take the place of a volume's log. It has no state.
package successor
