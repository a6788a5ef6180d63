package manage_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/volume/manage"
)

// lostFolder is a store whose volumes the cluster is going to forget.
type lostFolder struct {
	t   *testing.T
	dir string
}

func (f lostFolder) add(b byte) *disk {
	o := small(8 << 20)
	o.Store = f.dir
	d := newDisk(f.t, o)
	d.fill(b, 0, 4096)
	return d
}

func (f lostFolder) stored(d *disk) manage.StoredVolume {
	all := get(d.ListStore(f.t.Context(), f.dir))(f.t)
	return all[slices.IndexFunc(all, func(v manage.StoredVolume) bool { return v.Name == d.name })]
}

// forget deletes volumes, and puts their objects back.
func (f lostFolder) forget(disks ...*disk) {
	saved := f.t.TempDir()
	must(f.t, os.CopyFS(saved, os.DirFS(f.dir)))
	for _, d := range disks {
		get(d.Delete(f.t.Context(), d.name, manage.DeleteOptions{Snapshots: true}))(f.t)
	}
	must(f.t, os.RemoveAll(f.dir))
	must(f.t, os.Rename(saved, f.dir))
}

func (f lostFolder) redescribe(id string, change func(*description.Description)) {
	path := filepath.Join(f.dir, description.Object(id))
	about := get(description.Decode(get(os.ReadFile(path))(f.t), id))(f.t)
	change(about)
	must(f.t, os.WriteFile(path, about.Encode(), 0o600))
}

func TestAdoptOriginThatLooksDeleted(t *testing.T) {
	long(t)
	for name, c := range map[string]struct{ described, overruled bool }{
		"described": {true, false}, "described and overruled": {true, true}, "undescribed": {false, false}, "undescribed and overruled": {false, true},
	} {
		t.Run(name, func(t *testing.T) {
			f, ctx := lostFolder{t, t.TempDir()}, t.Context()
			origin, clone := f.add(1), futureDisk(t)
			get(origin.CreateSnapshot(ctx, origin.at("gold")))(t)
			origin.fill(2, 1<<20, 4096)
			get(clone.Create(ctx, clone.name, manage.CreateOptions{From: origin.at("gold"), LogCapacity: 64 << 20}))(t)
			id := f.stored(origin).VolumeID
			f.forget(clone, origin)
			must(t, os.Remove(slices.Max(get(filepath.Glob(filepath.Join(f.dir, id, "s", "*")))(t))))
			if !c.described {
				must(t, os.Remove(filepath.Join(f.dir, description.Object(id))))
			}
			o := manage.AdoptOptions{All: true, AcceptDataLoss: true}
			switch {
			case c.overruled && c.described:
				o.Deleted = []string{origin.name}
			case c.overruled:
				o.Volumes = []manage.Pick{{Volume: id, Name: origin.name}}
			}
			r := get(origin.Adopt(ctx, f.dir, o.Quickly()))(t)
			if told := strings.Contains(strings.Join(r.Warnings, "\n"), "deleted"); told == c.overruled {
				t.Errorf("the warnings: %q", r.Warnings)
			}
			clone.want(1, 0, 4096)
			get(clone.Delete(ctx, clone.name, manage.DeleteOptions{}))(t)
			if c.described != c.overruled {
				origin.want(1, 0, 4096)
			} else if left := get(origin.ListStore(ctx, f.dir))(t); len(left) > 0 {
				t.Errorf("the store still has %+v", left)
			}
		})
	}
}

func TestAdoptTwoVolumesWithOneName(t *testing.T) {
	t.Parallel()
	f := lostFolder{t, t.TempDir()}
	a, b := f.add(1), f.add(2)
	id := f.stored(b).VolumeID
	f.forget(a, b)
	f.redescribe(id, func(d *description.Description) { d.Name = a.name })
	r := get(a.Adopt(t.Context(), f.dir, manage.AdoptOptions{All: true}.Quickly()))(t)
	if len(r.Adopted) > 0 || r.Left != 2 {
		t.Fatalf("without a choice: %+v", r)
	}
	picked := manage.AdoptOptions{All: true, Volumes: []manage.Pick{{Volume: id, Name: b.name}}}
	get(a.Adopt(t.Context(), f.dir, picked.Quickly()))(t)
	a.want(1, 0, 4096)
	b.want(2, 0, 4096)
}

func TestAdoptGoesOnAfterAFailure(t *testing.T) {
	t.Parallel()
	f := lostFolder{t, t.TempDir()}
	a, b := f.add(1), f.add(2)
	id := f.stored(a).VolumeID
	f.forget(a, b)
	f.redescribe(id, func(d *description.Description) { d.Replicas, d.AckQuorum = 7, 4 })
	picked := manage.AdoptOptions{All: true, Volumes: []manage.Pick{{Volume: id}}}
	r, err := a.Adopt(t.Context(), f.dir, picked.Quickly())
	if err == nil || r == nil || r.Left != 1 || len(r.Adopted) != 1 {
		t.Fatalf("%+v, %v", r, err)
	}
	b.want(2, 0, 4096)
}
