package store

import (
	"errors"
	"slices"
	"testing"

	"github.com/google/uuid"
)

// A copy that no volume lists stays until an operator has it removed. One that a volume lists, or may need, can't be removed.
func TestUnlistedCopies(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	ds := withDisks(t, s, 2)
	v, r := diskVolume(t, s, ds...)
	d := ds[0]
	listed, stray, unknown := v.Copies[0].CopyID, uuid.NewString(), uuid.NewString()
	d.Copies = []StoredCopy{
		{CopyID: listed, VolumeID: v.VolumeID, Bytes: 1}, {CopyID: stray, VolumeID: v.VolumeID, Bytes: 2}, {CopyID: unknown, VolumeID: uuid.NewString(), Bytes: 4},
	}
	shows := func(what string, want ...string) {
		t.Helper()
		seen, _ := s.View().Daemon(d.DaemonID)
		var ids []string
		for _, c := range seen.Disk.Unlisted {
			ids = append(ids, c.CopyID)
		}
		if !equalSets(ids, want) {
			t.Errorf("%s: unlisted are %v, want %v", what, ids, want)
		}
	}
	remove := func(id string) error { return s.RemoveCopy(t.Context(), d.DaemonID, id) }
	for range 3 {
		if tasks := report(t, s, d); len(tasks.Remove) > 0 {
			t.Errorf("removed unasked: %v", tasks.Remove)
		}
	}
	shows("at first", stray, unknown)
	if err := errors.Join(answered(remove(listed), ErrConflict), answered(remove(uuid.NewString()), ErrNotFound), answered(remove("x"), ErrInvalid), remove(unknown), remove(unknown)); err != nil {
		t.Error(err)
	}
	shows("when one is being removed", stray)
	if tasks := report(t, s, d); !slices.Equal(tasks.Remove, []string{unknown}) {
		t.Errorf("to be removed: %v", tasks.Remove)
	}

	setBack(t, "other", s)
	r.Writer = ref(open(t, s, v.Log.LogID, asGateway, takeover))
	d.Incarnation = daemonOf(t, s, d.DaemonID).Incarnation
	report(t, s, d)
	if err := remove(stray); !errors.Is(err, ErrConflict) {
		t.Errorf("before a gateway knows which copies are complete: %v", err)
	}
	r.Number, r.Complete = changed(t, s, v, r).Number, []string{listed}
	changed(t, s, v, r)
	if err := remove(stray); err != nil {
		t.Errorf("when it knows: %v", err)
	}
	shows("in the end")
}
