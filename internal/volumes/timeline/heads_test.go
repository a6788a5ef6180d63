package timeline

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

// seriesOf reads backups "NAME OPTION...", with semicolons between them. The first letter of a name is its writer and
// its cluster. A name with a colon is that of a switch, as in "a1:demoted".
func seriesOf(text string) Series {
	var all []openapi.Backup
	for i, line := range strings.Split(text, ";") {
		w := strings.Fields(line)
		name, role, isOfSwitch := strings.Cut(w[0], ":")
		b := openapi.Backup{
			BackupID: name, Identity: name, Snapshot: name[1:], VolumeID: name[:1], ClusterID: name[:1],
			Number: int64(i + 1), Final: role+":" == Demoted,
		}
		if isOfSwitch {
			b.Snapshot = role + ":" + name
		}
		for _, option := range w[1:] {
			switch key, value, _ := strings.Cut(option, "="); key {
			case "from":
				b.Followed = value
			case "handed-over-by":
				b.HandedOver, b.SourceID = true, value
			case "moment":
				b.Moment = value
			case "partners":
				b.Partners = new(strings.Split(value, ","))
			case "took-over":
				b.TookOver = true
			case "ended":
				b.Ended = true
			case "discarded":
				b.Ended, b.DiscardNumber = true, 1
			case "unreadable":
				b.Snapshot = ""
			default:
				panic("unknown option " + option)
			}
		}
		all = append(all, b)
	}
	return Of(all)
}

func namesOf(s Series) string {
	var names []string
	for _, b := range s {
		names = append(names, b.BackupID)
	}
	return strings.Join(names, " ")
}

func TestHeads(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ backups, want string }{
		"one writer":                   {"a1; a2", "a2"},
		"a switch":                     {"a1:demoted; b2 from=a1", "b2"},
		"a switch and back":            {"a1:demoted; b2:demoted from=a1; a3 from=b2", "a3"},
		"a switch that was called off": {"a1:demoted; a2; b3 from=a1", "b3 a2"},
		"two successors":               {"a1:demoted; b2 from=a1; c3 from=a1", "c3 b2"},
		"a failover":                   {"a1 ended; a2 ended; b3 from=a1 took-over", "b3"},
		"its end is not stored":        {"a1; b2 from=a1 took-over", "b2"},
		"the lost site has more":       {"a1; a2; b3 from=a1 took-over", "b3 a2"},
		"the lost site returns":        {"a1 ended; b2 from=a1 took-over; a3", "a3 b2"},
		"a rehearsal":                  {"a1; b2 from=a1", "b2 a1"},
		"all have ended":               {"a1 ended; b2 discarded", ""},
		"a deleted handover of 0.12.0": {"a1; b3 from=a2 handed-over-by=a", "b3"},
		"its writer has gone on":       {"a1; b3 from=a2 handed-over-by=a; a4; b5 from=a2 handed-over-by=a", "b5 a4"},
		"new backups need an end":      {"a1; b3 from=a2 handed-over-by=a moment=m", "b3 a1"},
	} {
		if got := namesOf(seriesOf(c.backups).Heads()); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestPastOfTheNewestBackup(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ backups, want string }{
		"one writer":           {"a1; a2", "a1 a2"},
		"a fork":               {"a1; a2; a3; b4 from=a2", "a1 a2 b4"},
		"a failback":           {"a1; a2; b3 from=a1; a4 from=b3", "a1 b3 a4"},
		"discarded writes":     {"a1 discarded; a2", "a2"},
		"an expired fork":      {"a1; b3 from=a2", "b3"},
		"a deleted handover":   {"a1; b3 from=a2 handed-over-by=a", "a1 b3"},
		"a damaged manifest":   {"a1; b2 from=a1; b3 unreadable", "a1 b2 b3"},
		"forks in a circle":    {"a1 from=b2; b2 from=a1", "a1 b2"},
		"a writer's own final": {"a1:demoted; a2", "a1 a2"},
	} {
		s := seriesOf(c.backups)
		if got := namesOf(s.Past(s[len(s)-1])); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOfClusterPrefersAHead(t *testing.T) {
	t.Parallel()
	s := seriesOf("a1; b2 ended; c3 ended")
	s[1].ClusterID = "a"
	for cluster, want := range map[string]*openapi.Backup{"a": s[0], "c": nil, "d": nil} {
		if got := s.OfCluster(cluster); got != want {
			t.Errorf("cluster %s: got %+v, want %+v", cluster, got, want)
		}
	}
}

func TestSplitNamesEachSite(t *testing.T) {
	t.Parallel()
	for backups, want := range map[string]string{"a1; b2": "several sites", "a1 ended; b2 ended": "given way"} {
		got := seriesOf(backups).DescribeSplit()
		for _, part := range []string{want, "cluster a until", "@a1", "cluster b until", "@b2"} {
			if !strings.Contains(got, part) {
				t.Errorf("%q lacks %q", got, part)
			}
		}
	}
}
