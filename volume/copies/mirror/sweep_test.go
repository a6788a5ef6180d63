package mirror

import "testing"

// sweeping returns a gateway whose copies are looked at only by poll, and the number of sweeps that it has requested.
func (c *cluster) sweeping() (s *Store, sweeps *int) {
	c.t.Helper()
	s, err := New(c.t.Context(), c.options())
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = s.Close() })
	sweeps = new(int)
	s.heads.begin(nil, func() { s.Named(s.ToName()) }, func() { *sweeps++ })
	if err := s.recovery.awaitComplete(c.t.Context(), true); err != nil {
		c.t.Fatal(err)
	}
	return s, sweeps
}

// A complete copy that may have needless objects is swept once, when it answers again.
func TestReturningCopyIsSwept(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		known  bool // the gateway has asked the copy how it is, and so notices a restart
		absent func(s *Store, object string) error
	}{
		{name: "it has missed a deletion", absent: func(s *Store, object string) error { return s.Delete(t.Context(), object) }},
		{name: "it has missed a list", absent: func(s *Store, _ string) error {
			return s.List(t.Context(), s.opts.Volume.String()+"/", func(string, int64) error { return nil })
		}},
		{name: "its agent has restarted", known: true, absent: func(*Store, string) error { return nil }},
		{name: "it was down, and its agent does not report restarts", absent: func(s *Store, _ string) error { return s.registry.reload(t.Context()) }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 2)
			s, sweeps := c.sweeping()
			n, _ := c.put(s, 1)
			if tc.known {
				s.reconciler.poll()
			}
			c.hosts[0].stop()
			if err := tc.absent(s, n.String()); err != nil {
				t.Fatal(err)
			}
			if *sweeps != 0 {
				t.Fatalf("%d sweeps before the copy has returned", *sweeps)
			}
			c.hosts[0].start()
			for range 3 {
				s.reconciler.poll()
			}
			if *sweeps != 1 || !c.isComplete("d1", "d2")() {
				t.Errorf("%d sweeps, want 1, and two complete copies: %q", *sweeps, c.log)
			}
		})
	}
}
