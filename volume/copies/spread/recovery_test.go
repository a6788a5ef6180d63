package spread

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
)

// A gateway died before a head named its new part, and etcd was restored. An open then waits for
// that part. A recovery must offer to give it up, unless a daemon still serves one of its copies.
func TestRecoverUnnamedPart(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		copies  []string // "absent": the daemon answers that it has no such copy
		givenUp bool
	}{
		"none registered": {nil, true},
		"both down":       {[]string{"down", "down"}, true},
		"both absent":     {[]string{"absent", "absent"}, true},
		"absent and down": {[]string{"absent", "down"}, true},
		"intact and down": {[]string{"intact", "down"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster, s *Store) {
				named := s.ToName()
				c.edit(func() { c.spare = 2 })
				c.ok(s.directory.create(t.Context(), nil))
				c.ok(s.Close())
				c.restore()
				p := &c.parts[3]
				p.Copies = p.Copies[:len(tc.copies)]
				for i, state := range tc.copies {
					c.setDown(state == "down", p.Copies[i])
					if state == "absent" {
						p.Copies[i].ID, _ = format.ParseID(partid.NewCopy(p.ID))
					}
				}
				begin := func(s *Store) error {
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					return errors.Join(s.Begin(ctx, named, false, func() {}, func() {}), s.Close())
				}
				if err := begin(c.reader()); !errors.Is(err, context.DeadlineExceeded) {
					t.Fatalf("the open did not wait for the part: %v", err)
				}

				asked := false
				err := begin(c.recovery(func(context.Context, []mirror.Copy) error { asked = true; return nil }))
				if asked != tc.givenUp || (len(c.parts) == 3) != tc.givenUp {
					t.Fatalf("asked: %t, %d parts are left: %v", asked, len(c.parts), err)
				}
				if tc.givenUp {
					c.ok(err)
					c.ok(begin(c.reader()))
				}
				for i := range c.objects {
					c.ok(c.read(c.reader(), i))
				}
			})
		})
	}
}

// A restored etcd lists a copy that was deleted long ago. That says nothing about the copies that
// the log names, whose daemons report them a minute later.
func TestRecoveryWaitsForNamedCopies(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		named := s.ToName()
		c.ok(s.Close())
		c.restore()
		current := c.copiesOf(2)
		c.parts[2].Copies = []mirror.Copy{c.newCopy(c.parts[2].ID)}
		time.AfterFunc(time.Minute, func() { c.edit(func() { c.reported = current }) })
		s = c.recovery(func(context.Context, []mirror.Copy) error { return errors.New("asked to give up an intact part") })
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		c.ok(s.Begin(ctx, named, false, func() {}, func() {}))
		c.ok(c.read(s, 2))
	})
}
