package openapi

import "time"

// Sentence returns the incident's text with its time in a zone. The time has a date if it is 20 hours or more from now.
func (in *Incident) Sentence(now time.Time, zone *time.Location) string {
	text := in.Cause
	if in.Since != nil {
		layout := "15:04 MST"
		if now.Sub(*in.Since).Abs() >= 20*time.Hour {
			layout = "2006-01-02 " + layout
		}
		text += " since " + in.Since.In(zone).Format(layout)
	}
	if in.Where != "" {
		text += " (" + in.Where + ")"
	}
	if in.Effect != "" {
		text += ": " + in.Effect
	}
	return text
}
