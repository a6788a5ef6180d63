package idle

import "time"

// started is the origin of all beats; read-only.
var started = time.Now()

// Beat returns a channel that receives at the next multiple of a period since the process started.
func Beat(period time.Duration) <-chan time.Time { return time.After(UntilBeat(period)) }

// UntilBeat returns the time until Beat would receive: more than zero, and at most the period.
func UntilBeat(period time.Duration) time.Duration {
	past := (time.Since(started)%period + period) % period // the clock of a test may be before started
	return period - past
}
