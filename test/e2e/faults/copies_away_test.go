package faults

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// An agent with a copy is killed under load. Another one gets what is written, and goes when the first one has what it missed.
func TestVolumeCopyAway(t *testing.T) {
	skipUnasked(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 3, 3)
	v := h.Show().Volume("v1")
	h.PutObjects()
	away, stays := v.Copies[0].DaemonID, v.Copies[1].DaemonID
	h.AwaitCopies("v1", away, stays)
	third := h.Others(away, stays)[0]
	before := h.Objects(away, v.VolumeID)
	h.OK(h.Agent(away).Kill())
	show := h.Hide(away)
	h.PutObjects()
	h.AwaitCopies("v1", "("+away+")", stays, "("+third+")")
	h.More()
	h.CompareStored()
	if missing, whole := len(h.Objects(third, v.VolumeID)), len(h.Objects(stays, v.VolumeID)); missing == 0 || missing >= whole {
		t.Errorf("the third copy has %d objects of %d, not just the new ones", missing, whole)
	}
	show()
	h.OK(h.Agent(away).Start())
	h.AwaitCopies("v1", away, stays)
	after := h.Objects(away, v.VolumeID)
	for name, at := range before {
		if now, ok := after[name]; ok && !now.Equal(at) {
			t.Errorf("object %s was copied again", name)
		}
	}
	h.WithoutLoad(func() {
		h.Until("the third copy is removed from its disk", func() bool { return len(h.Objects(third, v.VolumeID)) == 0 })
	})
	h.More()
	h.CompareStored()
	wantChanges(h, t, "complete", "remove")
}

// Only two hosts have a disk, and one of them is away. A volume goes on with one copy and an alarm; if it must have two, its writes wait.
func TestVolumeCopyAlone(t *testing.T) {
	skipUnasked(t)
	for _, least := range []string{"1", "2"} {
		t.Run("at least "+least, func(t *testing.T) {
			h := e2e.NewCopiesSite(t, e2e.ShortLease, 3, 2, "--min-copies", least)
			h.PutObjects()
			h.AwaitCopies("v1", "d1", "d2")
			h.OK(h.Agent("d2").Kill())
			show := h.Hide("d2")
			filled := make(chan error, 1)
			go func() {
				for range 3 { // more than the log has room for
					if err := h.Fill(h.Socket, h.Filled); err != nil {
						filled <- err
						return
					}
				}
				filled <- nil
			}()
			if least == "1" {
				h.OK(<-filled)
				h.AwaitCopies("v1", "d1", "(d2)")
				h.Until("there is an alarm", func() bool { return slices.Contains(h.Alarms(), openapi.AlarmVolumeCopies) })
				h.CompareStored()
			} else {
				h.Until("the gateway says what it waits for", func() bool { return strings.Contains(h.Gateway.Stderr(), "it must have 2") })
				h.Until("the log is full", func() bool { return strings.Contains(strings.Join(h.AlarmTexts(), "\n"), "v1") })
				select {
				case err := <-filled:
					t.Errorf("writes did not wait for a second copy: %v", err)
				default:
				}
			}
			show()
			h.OK(h.Agent("d2").Start())
			if least == "2" {
				h.OK(<-filled)
			}
			h.AwaitCopies("v1", "d1", "d2")
			h.Until("the alarm is gone", func() bool { return !slices.Contains(h.Alarms(), openapi.AlarmVolumeCopies) })
			h.CompareStored()
		})
	}
}

// wantChanges checks which changes of the list of copies the gateway has made: none in vain.
func wantChanges(h *e2e.CopiesSite, t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, m := range regexp.MustCompile(`copies have changed" change=(\w+)`).FindAllStringSubmatch(h.Gateway.Stderr(), -1) {
		got = append(got, m[1])
	}
	if !slices.Equal(got, want) {
		t.Errorf("the gateway has made the changes %q, want %q\n%s", got, want, h.Gateway.Stderr())
	}
}
