package ui

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// LabelText formats labels as KEY=VALUE, sorted and separated by commas.
func LabelText(labels map[string]string) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, k+"="+labels[k])
	}
	return strings.Join(parts, ",")
}

// RoundDuration keeps three digits.
func RoundDuration(d time.Duration) time.Duration {
	unit := time.Duration(1)
	for d/unit >= 1000 {
		unit *= 10
	}
	return d.Round(unit)
}

// Seconds converts a number of seconds to a duration.
func Seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// SecondsText writes seconds with three digits.
func SecondsText(s float64) string {
	return RoundDuration(time.Duration(s * float64(time.Second))).String()
}
