package words

import (
	"errors"
	"strings"
	"time"
)

// ParseTime reads a moment in the past: a date with or without a time, or an age such as 6h. A date alone means its
// end, and a time without an offset is in a zone. It also reads what Time prints, and the time in a snapshot's name.
func ParseTime(text string, now time.Time, zone *time.Location) (time.Time, error) {
	text = strings.Join(strings.Fields(text), " ")
	if strings.EqualFold(text, "now") {
		return now, nil
	}
	if age, err := ParseDuration(strings.TrimSuffix(text, " ago")); err == nil && age >= 0 {
		return now.Add(-age), nil
	}
	if day, err := time.ParseInLocation(time.DateOnly, text, zone); err == nil {
		return day.AddDate(0, 0, 1).Add(-time.Nanosecond), nil
	}
	text = strings.Replace(strings.ToUpper(text), " UTC", "Z", 1)
	for _, layout := range []string{"2006-01-02 15:04:05", "2006-01-02 15:04", "20060102 150405"} {
		for _, offset := range []string{"", "Z07:00", " Z07:00", " Z0700"} {
			for _, between := range []string{" ", "T"} {
				at, err := time.ParseInLocation(strings.Replace(layout, " ", between, 1)+offset, text, zone)
				if err == nil {
					return at, nil
				}
			}
		}
	}
	return time.Time{}, errors.New("must be a time such as '2027-01-04 08:00' or 2027-01-04T08:00+01:00, " +
		"or an age such as 6h")
}
