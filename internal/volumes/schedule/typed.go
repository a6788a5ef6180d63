package schedule

import (
	"regexp"
	"strings"
	"time"
)

// Normalized returns the policy with its time of day and its zone in the form that all releases read: 2am becomes
// 02:00, and europe/berlin becomes Europe/Berlin. A text that it can't read stays, and [New] refuses that.
func Normalized(p Policy) Policy {
	typed := strings.NewReplacer(" ", "", ".m.", "m").Replace(strings.ToLower(p.At))
	for _, layout := range []string{"15:04:05", "3pm", "3:04pm", "3:04:05pm"} {
		if at, err := time.Parse(layout, typed); err == nil && at.Second() == 0 {
			p.At = at.Format("15:04")
		}
	}
	for _, name := range append([]string{p.Zone}, spellings(p.Zone)...) {
		if _, err := time.LoadLocation(name); err == nil {
			p.Zone = name
			break
		}
	}
	return p
}

// maxZoneWords is the number of words in America/North_Dakota/New_Salem.
const maxZoneWords = 5

var zoneWord = regexp.MustCompile(`[a-z]+[^a-z]*`)

// spellings returns the ways to capitalize a zone's name. Go can load a zone by its name, but can't list the zones.
func spellings(zone string) []string {
	zone = strings.ReplaceAll(strings.ToLower(strings.TrimSpace(zone)), " ", "_")
	parts := zoneWord.FindAllString(zone, maxZoneWords)
	if zone == "" || strings.Join(parts, "") != zone {
		return nil
	}
	const irregular = "McMurdo DumontDUrville ComodRivadavia DeNoronha EasterIsland BajaNorte BajaSur"
	all := []string{""}
	for _, word := range parts {
		title := strings.ToUpper(word[:1]) + word[1:]
		for name := range strings.FieldsSeq(irregular) {
			if strings.EqualFold(name, word) {
				title = name
			}
		}
		var longer []string
		for _, start := range all {
			longer = append(longer, start+title, start+strings.ToUpper(word), start+word)
		}
		all = longer
	}
	return all
}
