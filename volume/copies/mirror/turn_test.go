package mirror

import (
	"testing"
	"time"

	"github.com/gravenio/graven/volume/objects/pace"
)

// A guest that only reads from its own host sends the agent nothing, so its gateway has to tell the disk. Background
// work of any process then pauses there.
func TestBackgroundWorkPausesForAReadingGuest(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	o := c.options()
	o.Guests = new(pace.Guests)
	c.gateway(o, nil)
	c.until("both copies are complete", c.isComplete("d1", "d2"))
	backup, err := New(t.Context(), c.options())
	if err != nil {
		t.Fatal(err)
	}
	defer backup.Close()
	if pause := backup.Turn(t.Context(), time.Second); pause != 0 {
		t.Errorf("the pause without a guest is %v", pause)
	}

	o.Guests.NoteRequest()
	c.until("the backup has to pause", func() bool { return backup.Turn(t.Context(), time.Second) > 0 })
	for range 50 {
		if pause := backup.Turn(t.Context(), time.Second); pause > 2*time.Second {
			t.Fatalf("one client has filled the queue: the pause is %v", pause)
		}
	}
}

func TestGatewayLearnsOfATightDisk(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	small(c.hosts[0])
	s := c.gateway(c.options(), nil)
	c.until("both copies are complete", c.isComplete("d1", "d2"))
	for number := range uint64(3) { // 1 MiB each
		if s.Load().Tight {
			t.Fatalf("a disk of 4 MiB is tight with %d MiB", number)
		}
		name, b := c.object(number+1, 256)
		if err := s.Put(t.Context(), name.String(), b); err != nil {
			t.Fatal(err)
		}
	}
	c.until("the disk is tight", func() bool { return s.Load().Tight })
}
