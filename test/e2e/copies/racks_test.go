package copies

import (
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// newRacks starts an agent with a disk in each of these racks, and creates the idle volume v1 with data.
func newRacks(t *testing.T, racks string, create ...string) (h e2e.IdleSite, content []byte) {
	t.Helper()
	e2e.Long(t)
	h = e2e.IdleSite{CopiesSite: &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.ShortLease, 0)}}}
	for _, rack := range strings.Fields(racks) {
		addToRack(h, rack)
	}
	h.Graven("operator", "limits", "--grace", "3s", "--max-down", "100")
	h.Graven(append([]string{"volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB", "--failure-domain", "rack"}, create...)...)
	return h, h.Overwrite("v1", 8<<20)
}

func addToRack(h e2e.IdleSite, rack string) {
	h.T.Helper()
	id := h.StartAgent(true, "--label", "rack="+rack, "--log-level", "info").ID
	h.Until("the disk is known", func() bool { return slices.Contains(h.Disks(), id) })
}

func TestCopiesInOneRackCountAsOne(t *testing.T) {
	h, content := newRacks(t, "a b", "--replicas", "2")
	d2 := h.Agent("d2")
	h.OK(d2.Stop())
	d2.Args()[slices.Index(d2.Args(), "rack=b")] = "rack=a"
	h.OK(d2.Start())
	tended(h, "a copy is misplaced", func() bool {
		return slices.ContainsFunc(h.Copies("v1"), func(c openapi.VolumeCopy) bool { return c.Misplaced != "" })
	})
	alarms, v := h.Alarms(), h.Show().Volume("v1")
	if !slices.Contains(alarms, openapi.AlarmVolumeCopies) || !slices.Contains(alarms, openapi.AlarmLogDegraded) || *v.IndependentCopies != 1 {
		t.Errorf("%d independent copies, and the alarms %v", *v.IndependentCopies, h.AlarmTexts())
	}
	for _, c := range v.Copies {
		if *c.Counts != (c.Misplaced == "") {
			t.Errorf("the copy on %s counts: %v, although it %q", c.DaemonID, *c.Counts, c.Misplaced)
		}
	}
	t.Log(h.AlarmTexts(), h.Graven("volume", "show", "v1"), h.Graven("df"))

	addToRack(h, "c")
	tended(h, "a copy and a replica move", func() bool {
		now := h.Holders("v1")
		return (now == "d1 d3" || now == "d2 d3") && !slices.Contains(h.Alarms(), openapi.AlarmLogDegraded)
	})
	if slices.Contains(h.Alarms(), openapi.AlarmVolumeCopies) {
		t.Errorf("after the move: %v", h.AlarmTexts())
	}
	h.Has("v1", content)
}

func TestSpareHostInTheSameRack(t *testing.T) {
	h, content := newRacks(t, "a b c", "--copies", "3")
	addToRack(h, "a")
	addToRack(h, "b")
	h.OK(h.Agent("d1").Kill())
	h.Hide("d1")
	tended(h, "the copy is rebuilt in rack a", func() bool { return h.Holders("v1") == "d2 d3 d4" })
	h.Graven("daemon", "drain", "d2", "--wait", "--timeout", e2e.TendPatience.String())
	if now := h.Holders("v1"); now != "d3 d4 d5" {
		t.Errorf("after the drain, the copies are on %s", now)
	}
	h.Has("v1", content)
}
