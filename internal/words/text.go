package words

import (
	"fmt"
	"strings"
	"time"
)

// Shell quotes a word for the shell if it needs that.
func Shell(s string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("_-./:=,@%+", r)
	}
	if s != "" && strings.IndexFunc(s, func(r rune) bool { return !plain(r) }) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// Count formats a number with its noun.
func Count(n uint64, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// List joins names for a sentence.
func List(names []string) string {
	if n := len(names); n > 1 {
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1]
	}
	return strings.Join(names, "")
}

// TimeLayout is the layout of times in tables and messages.
const TimeLayout = "2006-01-02 15:04:05Z07:00"

// Time formats a time, in UTC.
func Time(t time.Time) string { return TimeIn(t, time.UTC) }

// TimeIn formats a time in a zone. It returns "" for the zero time.
func TimeIn(t time.Time, zone *time.Location) string {
	if t.IsZero() {
		return ""
	}
	return t.In(zone).Format(TimeLayout)
}
