package words

import (
	"errors"
	"regexp"
	"strings"
	"time"
)

var (
	errDuration  = errors.New("must be a number with a unit, such as 30s, 10m, 12h or 1d")
	durationPart = regexp.MustCompile(`^([0-9]+(?:\.[0-9]*)?|\.[0-9]+) ?([a-zµμ]+) ?`)
	// durationUnits has Go's name of each unit; it is read-only.
	durationUnits = map[string]string{
		"ns": "ns", "us": "us", "µs": "us", "μs": "us", "ms": "ms", "s": "s", "m": "m", "h": "h", "d": "d",
		"sec": "s", "second": "s", "seconds": "s", "min": "m", "minute": "m", "minutes": "m", "hour": "h", "hours": "h", "day": "d", "days": "d",
		"w": "w", "week": "w", "weeks": "w",
	}
)

// ParseDuration reads 30s, 1h30m, 10 min, 1d12h or 1w; a day has 24 hours.
func ParseDuration(text string) (time.Duration, error) {
	rest := strings.TrimSpace(text)
	rest, negative := strings.CutPrefix(rest, "-")
	rest = strings.TrimPrefix(rest, "+")
	if rest == "0" {
		return 0, nil
	}
	if rest == "" {
		return 0, errDuration
	}
	var total time.Duration
	for rest != "" {
		m := durationPart.FindStringSubmatch(rest)
		if m == nil || durationUnits[m[2]] == "" {
			return 0, errDuration
		}
		rest = rest[len(m[0]):]
		unit, times := durationUnits[m[2]], time.Duration(1)
		switch unit {
		case "d":
			unit, times = "h", 24
		case "w":
			unit, times = "h", 7*24
		}
		d, err := time.ParseDuration(m[1] + unit)
		if err != nil || d*times/times != d || total+d*times < total {
			return 0, errors.New("is too long")
		}
		total += d * times
	}
	if negative {
		total = -total
	}
	return total, nil
}
