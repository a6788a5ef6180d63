package manage_test

import (
	"context"
	"testing"

	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/manage"
)

func TestAdoptionSparesALivingCluster(t *testing.T) {
	long(t)
	folder := t.TempDir()
	first, second := newRestorable(t, folder), newRestorable(t, folder)
	served, idle := first.disk(1), first.disk(2)
	v := served.open(socketIn(t))
	r, err := second.m.Adopt(t.Context(), folder, manage.AdoptOptions{All: true, LogCapacity: 64 << 20})
	if err != nil || len(r.Adopted) > 0 || r.Left != 2 {
		t.Fatalf("got %+v and %v, want both volumes left", r, err)
	}
	_, err = second.m.Adopt(t.Context(), folder, manage.AdoptOptions{Volumes: []manage.Pick{{Volume: idle.name}}})
	wantKind(t, "the adoption of the idle volume", err, manage.ErrInUse)
	get(v.WriteAt(filled(3, 4096), 0))(t)
	must(t, v.Close())
	served.want(3, 0, 4096)
}

func TestLifeDuringTheQuestionSparesTheOtherVolumes(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	first, second := newRestorable(t, folder), newRestorable(t, folder)
	used := first.disk(1)
	first.disk(2)
	meanwhile := manage.AdoptOptions{All: true, LogCapacity: 64 << 20, Confirm: func(context.Context, []string) error {
		used.fill(3, 0, 8192)
		return nil
	}}
	r, err := second.m.Adopt(t.Context(), folder, meanwhile.Quickly())
	wantKind(t, "the adoption", err, manage.ErrInUse)
	if r != nil && len(r.Adopted) > 0 {
		t.Errorf("%+v was taken from a cluster that lives", r.Adopted)
	}
}

func TestFormerClusterLeavesAnAdoptedVolumeAlone(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	o := small(4 << 20)
	o.Store = folder
	former, second := newDisk(t, o), newRestorable(t, folder)
	former.fill(2, 0, 8192)
	meanwhile := manage.AdoptOptions{All: true, LogCapacity: 64 << 20, Confirm: func(context.Context, []string) error {
		former.fill(1, 0, 8192)
		return nil
	}}
	_, err := second.m.Adopt(t.Context(), folder, meanwhile.Quickly())
	wantKind(t, "an adoption after a write during its question", err, manage.ErrInUse)
	must(t, second.adopt(former.volumeID(), ""))
	adopted := &disk{second.m, t, former.name}
	adopted.fill(2, 0, 4096)

	_, err = former.Open(t.Context(), former.name, socketIn(t))
	wantRefusal(t, err, manage.ErrInUse, "has adopted")
	wantKind(t, "a gateway that has waited would retry", err, serving.ErrGone)
	wantRefusal(t, errorOf(former.Move(t.Context(), former.name, t.TempDir())), manage.ErrInUse, "has adopted")
	former.delete(manage.DeleteOptions{})
	adopted.want(2, 0, 4096)
	adopted.want(1, 4096, 4096)
}
