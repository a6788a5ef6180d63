package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

// An agent with a copy is killed under load. Another one gets what is written, and goes when the first one has what it missed.
func TestVolumeCopyAway(t *testing.T) {
	skipUnasked(t)
	h := newCopiesLoad(t, 3, 3)
	v := h.show().volume("v1")
	h.putObjects()
	away, stays := v.Copies[0].DaemonID, v.Copies[1].DaemonID
	h.awaitCopies("v1", away, stays)
	third := h.others(away, stays)[0]
	before := h.objects(away, v.VolumeID)
	h.ok(h.agentOf(away).Kill())
	show := h.hide(away)
	h.putObjects()
	h.awaitCopies("v1", "("+away+")", stays, "("+third+")")
	h.more()
	h.compareStored()
	if missing, whole := len(h.objects(third, v.VolumeID)), len(h.objects(stays, v.VolumeID)); missing == 0 || missing >= whole {
		t.Errorf("the third copy has %d objects of %d, not just the new ones", missing, whole)
	}
	show()
	h.ok(h.agentOf(away).Start())
	h.awaitCopies("v1", away, stays)
	after := h.objects(away, v.VolumeID)
	for name, at := range before {
		if now, ok := after[name]; ok && !now.Equal(at) {
			t.Errorf("object %s was copied again", name)
		}
	}
	h.until("the third copy is removed from its disk", func() bool { return len(h.objects(third, v.VolumeID)) == 0 })
	h.compareStored()
	h.changes(t, "complete", "remove")
}

// Only two hosts have a disk, and one of them is away. A volume goes on with one copy and an alarm; if it must have two, its writes wait.
func TestVolumeCopyAlone(t *testing.T) {
	skipUnasked(t)
	for _, least := range []string{"1", "2"} {
		t.Run("at least "+least, func(t *testing.T) {
			h := newCopiesLoad(t, 3, 2, "--min-copies", least)
			h.putObjects()
			h.awaitCopies("v1", "d1", "d2")
			h.ok(h.agentOf("d2").Kill())
			show := h.hide("d2")
			filled := make(chan error, 1)
			go func() {
				for range 3 { // more than the log has room for
					if err := h.fill(h.socket, h.filled); err != nil {
						filled <- err
						return
					}
				}
				filled <- nil
			}()
			if least == "1" {
				h.ok(<-filled)
				h.awaitCopies("v1", "d1", "(d2)")
				h.until("there is an alarm", func() bool { return slices.Contains(h.alarms(), openapi.AlarmVolumeCopies) })
				h.compareStored()
			} else {
				h.until("the gateway says what it waits for", func() bool { return strings.Contains(h.gateway.stderr(), "it must have 2") })
				h.until("the log is full", func() bool { return strings.Contains(strings.Join(h.alarmTexts(), "\n"), "v1") })
				select {
				case err := <-filled:
					t.Errorf("writes did not wait for a second copy: %v", err)
				default:
				}
			}
			show()
			h.ok(h.agentOf("d2").Start())
			if least == "2" {
				h.ok(<-filled)
			}
			h.awaitCopies("v1", "d1", "d2")
			h.until("the alarm is gone", func() bool { return !slices.Contains(h.alarms(), openapi.AlarmVolumeCopies) })
			h.compareStored()
		})
	}
}
