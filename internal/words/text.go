package words

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/gravenio/graven/openapi"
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

// Writer names the writer of a log, with its process and host.
func Writer(w *openapi.Writer) string {
	return fmt.Sprintf("%s (process %d on %s)", cmp.Or(w.Name, "unnamed"), w.PID, w.Host)
}

// Clones returns the names of a volume's clones.
func Clones(v *openapi.Volume) string {
	const most = 10
	names := make([]string, 0, most)
	for i := range v.Clones[:min(most, len(v.Clones))] {
		names = append(names, v.Clones[i].Name)
	}
	text := strings.Join(names, ", ")
	if more := len(v.Clones) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
