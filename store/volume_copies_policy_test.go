package store

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
)

func TestNewVolumeWithThreeCopies(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{VolumeCopies: 3}, 100, 100)
	three, two := onDisks(t, f.s), onDisks(t, f.s)
	if _, err := f.s.CreateVolume(t.Context(), three); err == nil || !strings.Contains(err.Error(), "needs 3 copies on different hosts") {
		t.Errorf("on two hosts: %v", err)
	}
	f.add(100 << 30)
	two.Copies = 2
	for want, r := range map[int]CreateVolumeRequest{2: two, 3: three} {
		v, err := f.s.CreateVolume(t.Context(), r)
		check(t, err)
		set, _ := recordIn[schema.CopySetRecord](t, f.s, schema.PrefixCopies+v.VolumeID)
		if len(v.Copies) != want || v.WantedCopies != want || (set.V == schema.Version) != (want == 2) {
			t.Errorf("%d copies: %+v", want, set)
		}
	}
}

func TestSetCopyPolicy(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{}, 100, 100)
	s, ctx := f.s, t.Context()
	v, r := f.volume(1 << 30)
	if err := s.SetCopyPolicy(ctx, v.Name, CopyPolicy{Copies: 3}); !errors.Is(err, ErrConflict) {
		t.Errorf("beside an older gateway: %v", err)
	}
	check(t, s.CloseLog(ctx, r.Writer))
	if err := s.SetCopyPolicy(ctx, v.Name, CopyPolicy{Copies: 3}); !errors.As(err, new(*NoDiskError)) {
		t.Errorf("on two hosts: %v", err)
	}
	f.add(100 << 30)
	check(t, s.SetCopyPolicy(ctx, v.Name, CopyPolicy{Copies: 3}))
	if asked := slices.Concat(report(t, s, f.disks[0]).Tend, report(t, s, f.disks[1]).Tend); len(asked) > 0 || len(s.View().WeakCopies()) != 1 {
		t.Errorf("older agents repair %v; degraded: %v", asked, s.View().WeakCopies())
	}
	if f.disks[1].ClientLevel = 1; len(report(t, s, f.disks[1]).Tend) != 1 {
		t.Error("no agent adds the copy")
	}
	if _, err := s.OpenLog(ctx, OpenLogRequest{Log: v.Log.LogID, Volume: true}); err == nil || !strings.Contains(err.Error(), "upgrade it") {
		t.Fatalf("an older gateway opens the volume: %v", err)
	}
	r.Writer, r.Add = ref(open(t, s, v.Log.LogID, asGateway, func(r *OpenLogRequest) { r.ClientLevel = 1 })), true
	for level, want := range []error{ErrInvalid, ErrConflict} { // the request was made for two copies
		r.ClientLevel = level
		if _, err := s.ChangeCopies(ctx, v.Name, r); !errors.Is(err, want) {
			t.Errorf("level %d: %v, want %v", level, err, want)
		}
	}
}
