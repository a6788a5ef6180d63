package planner

import "strconv"

// Duration is a time in nanoseconds. As a point in time it is the reading of a monotonic clock.
type Duration int64

// Common durations.
const (
	Second Duration = 1e9
	Minute          = 60 * Second
	Hour            = 60 * Minute
)

// String returns the duration in seconds.
func (d Duration) String() string { return strconv.FormatInt(int64(d/Second), 10) + " s" }
