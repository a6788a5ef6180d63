package schedule

import "github.com/gravenio/graven/openapi"

// Shortfalls names the ways in which a policy protects less than another. Two clusters may call one target by different
// names, so any target will do.
func Shortfalls(p, other *openapi.Policy) (all []string) {
	note := func(text string, applies bool) {
		if applies {
			all = append(all, text)
		}
	}
	note("no target", p.Backup == "" && other.Backup != "")
	note("a longer interval", p.EverySeconds > other.EverySeconds)
	note("lower counts", p.KeepLast < other.KeepLast || p.KeepHourly < other.KeepHourly ||
		p.KeepDaily < other.KeepDaily || p.KeepWeekly < other.KeepWeekly || p.KeepMonthly < other.KeepMonthly)
	note("no freeze", !p.Freeze && other.Freeze)
	note("no refresh", p.RefreshSeconds == 0 && other.RefreshSeconds > 0)
	note("no verification", p.VerifySeconds == 0 && other.VerifySeconds > 0)
	return all
}
