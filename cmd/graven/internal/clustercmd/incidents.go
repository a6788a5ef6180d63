package clustercmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// troubleshootingPage has an anchor for each kind of alarm.
const troubleshootingPage = "docs/operate/troubleshooting.md"

// incidentRows shows the incidents, or that there are none.
func incidentRows(t *ui.Table, s *openapi.Status, now time.Time) {
	if s.Summary != "" && (len(s.Incidents) == 0 || s.Incidents[0].Severity == openapi.SeverityInfo) {
		t.Row(s.Summary)
		t.Row()
	}
	for i := range s.Incidents {
		in := &s.Incidents[i]
		t.Row(ui.Printable(strings.ToUpper(string(in.Severity)) + ": " + in.Sentence(now, t.Zone)))
		row := func(name, text string) {
			if text != "" {
				t.Row("  "+name, ui.Printable(text))
			}
		}
		names := func(noun string, all openapi.IncidentNames) {
			if all.Count > 1 || !strings.Contains(in.Text, noun+" "+namesText(all)) {
				row(noun+"s", namesText(all))
			}
		}
		row("detail", in.Detail)
		if in.Kind != openapi.AlarmDaemonDown { // the sentence names their hosts
			names("daemon", in.Daemons)
		}
		names("volume", in.Volumes)
		names("log", in.Logs)
		var kinds []string
		for _, kind := range slices.Sorted(maps.Keys(in.Alarms)) {
			kinds = append(kinds, fmt.Sprintf("%d %s", in.Alarms[kind], kind))
		}
		row("alarms", strings.Join(kinds, ", "))
		for i, step := range in.Steps {
			row([...]string{"next", "or"}[min(i, 1)], step.Command+"  # "+step.Purpose)
		}
		row("manual", troubleshootingPage+"#"+string(in.Kind))
		fmt.Fprintln(t)
	}
	if more := s.IncidentCount - len(s.Incidents); more > 0 {
		t.Row(fmt.Sprintf("and %d more, which are less serious", more))
		t.Row()
	}
}

// namesText lists the first names.
func namesText(all openapi.IncidentNames) string {
	const most = 10
	shown := all.Names[:min(len(all.Names), most)]
	if more := all.Count - len(shown); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), more)
	}
	return strings.Join(shown, ", ")
}
