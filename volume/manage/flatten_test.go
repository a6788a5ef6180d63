package manage_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

func (d *disk) flatten() *manage.FlattenResult {
	d.t.Helper()
	r := get(d.Flatten(d.t.Context(), d.name, manage.FlattenOptions{}))(d.t)
	if from := d.record().ClonedFrom; from != nil || len(r.Warnings) > 0 {
		d.t.Errorf("after the flatten, the volume is a clone of %+v; warnings: %q", from, r.Warnings)
	}
	return r
}

// A flattened clone of a clone needs neither its deleted origin nor the first volume, and can be moved.
func TestFlatten(t *testing.T) {
	for name, o := range map[string]manage.CreateOptions{"folder": inFolder(t, 32<<20), "daemons": small(32 << 20)} {
		t.Run(name, func(t *testing.T) {
			long(t)
			withSnapshots, target := manage.DeleteOptions{Snapshots: true}, t.TempDir()
			d1 := newDisk(t, o)
			d1.fill(1, 0, 20<<20)
			d1.snapshot("monday")
			d2 := d1.clone("monday", 0)
			d2.fill(2, 0, 4<<20)
			d2.snapshot("own")
			d3 := d2.clone("own", 0)
			d3.snapshot("before")
			d3.fill(3, 2<<20, 4<<20)
			ids := []string{d1.record().VolumeID, d2.record().VolumeID}
			wantRefusal(t, errorOf(d2.Flatten(t.Context(), d2.name, manage.FlattenOptions{})), manage.ErrHasClones, d3.name, "flatten or delete")
			wantRefusal(t, errorOf(d3.Move(t.Context(), d3.name, target)), nil, "graven volume flatten "+d3.name)
			wantKind(t, "a low rate", errorOf(d3.Flatten(t.Context(), d3.name, manage.FlattenOptions{Rate: 1})), manage.ErrInvalid)
			v := d3.open(manage.GatewayOptions{})
			wantKind(t, "a served volume", errorOf(d3.Flatten(t.Context(), d3.name, manage.FlattenOptions{})), manage.ErrInUse)
			must(t, v.Close())
			d2.delete(withSnapshots)

			if r := d3.flatten(); r.Copied < 20<<20 {
				t.Errorf("%d bytes were copied", r.Copied)
			}
			if r := d3.flatten(); r.Copied != 0 {
				t.Errorf("the second flatten has copied %d bytes", r.Copied)
			}
			if clones := d1.record().Clones; len(clones) > 0 {
				t.Errorf("the first volume has the clones %+v", clones)
			}
			d1.delete(withSnapshots)
			if o.Store == "" {
				wantCopies(t, false, ids...)
			} else {
				wantNoOrigins(t, o.Store, d3, ids)
			}
			d3.wantIntact()
			get(d3.Move(t.Context(), d3.name, target))(t)
			v = d3.open(manage.GatewayOptions{})
			wantSpans(t, v, span{2, 0, 2}, span{3, 2, 4}, span{1, 6, 14}, span{0, 20, 12})
			must(t, v.Close())
			v = d3.clone("before", 0).open(manage.GatewayOptions{})
			wantSpans(t, v, span{2, 0, 4}, span{1, 4, 16})
		})
	}
}

// The gateway flattens its volume as a job. While the volume stays served, the origin is deleted with
// all its space, and the volume is moved with its snapshots.
func TestFlattenServed(t *testing.T) {
	for name, o := range map[string]manage.CreateOptions{"folder": inFolder(t, 32<<20), "daemons": small(32 << 20)} {
		t.Run(name, func(t *testing.T) {
			long(t)
			origin, target, jobs := newDisk(t, o), t.TempDir(), apiclient.NewJobs(client(t))
			origin.fill(1, 0, 12<<20)
			origin.snapshot("monday")
			d, id := origin.clone("monday", 0), origin.record().VolumeID
			v := d.open(manage.GatewayOptions{})
			d.snapshot("before")
			job := get(jobs.Start(t.Context(), openapi.JobRequest{Kind: openapi.JobFlatten, Volume: d.name, BytesPerSecond: 8 << 20}, ""))(t)
			write(t, v, span{2, 0, 4})
			d.snapshot("during")
			write(t, v, span{3, 2, 4})
			if job = get(jobs.Wait(t.Context(), job.JobID, nil))(t); !job.Result.Served || job.Result.Bytes < 12<<20 || d.record().ClonedFrom != nil {
				t.Fatalf("the result is %+v", job.Result)
			}

			origin.delete(manage.DeleteOptions{Snapshots: true})
			if o.Store == "" {
				wantCopies(t, false, id)
			} else {
				wantNoOrigins(t, o.Store, d, []string{id})
			}
			wantClosed(t, id)
			wantSpans(t, v, span{2, 0, 2}, span{3, 2, 4}, span{1, 6, 6})
			get(d.Move(t.Context(), d.name, target))(t)
			wantSpans(t, v, span{2, 0, 2}, span{3, 2, 4}, span{1, 6, 6})
			d.wantIntact()
			wantSpans(t, d.clone("before", 0).open(manage.GatewayOptions{}), span{1, 0, 12})
			wantSpans(t, d.clone("during", 0).open(manage.GatewayOptions{}), span{2, 0, 4}, span{1, 4, 8})
		})
	}
}

// wantClosed waits until this process has no object of a volume open, which would keep its space.
func wantClosed(t *testing.T, volumeID string) {
	t.Helper()
	isOpen := func(link string) bool {
		file, _ := os.Readlink(link) // it may have been closed
		return strings.Contains(file, "/"+volumeID+"/")
	}
	await.Within(t, patience/4, "no object of the deleted volume is open", func() bool {
		return !slices.ContainsFunc(get(filepath.Glob("/proc/self/fd/*"))(t), isOpen)
	})
}

func wantNoOrigins(t *testing.T, store string, d *disk, origins []string) {
	t.Helper()
	for _, id := range origins {
		if n, _ := stored(t, filepath.Join(store, id)); n > 0 {
			t.Errorf("%d objects of an origin are left", n)
		}
	}
	if about := get(os.ReadFile(filepath.Join(store, description.Object(d.record().VolumeID))))(t); strings.Contains(string(about), "cloned_from") {
		t.Errorf("the description is %s", about)
	}
}

// A deleted origin keeps only what its remaining clone needs. An interrupted flatten releases nothing.
func TestFlattenOneOfTwoClones(t *testing.T) {
	long(t)
	o := inFolder(t, 32<<20)
	origin := newDisk(t, o)
	origin.fill(1, 0, 8<<20)
	origin.snapshot("a")
	origin.fill(2, 0, 16<<20)
	origin.snapshot("b")
	a, b, dir := origin.clone("a", 0), origin.clone("b", 0), filepath.Join(o.Store, origin.record().VolumeID)
	origin.delete(manage.DeleteOptions{Snapshots: true})

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	interrupted := b.WithFeedback(nil, func(p manage.Progress) {
		if p.Step == manage.StepFlatten && p.Left > 0 {
			cancel()
		}
	})
	wantKind(t, "an interrupted flatten", errorOf(interrupted.Flatten(ctx, b.name, manage.FlattenOptions{Rate: 1 << 20})), context.Canceled)
	if _, size := stored(t, dir); b.record().ClonedFrom == nil || size < 24<<20 {
		t.Errorf("after an interrupted flatten, the origin has %d bytes", size)
	}
	b.flatten()
	if _, size := stored(t, dir); size > 9<<20 {
		t.Errorf("the origin has %d bytes for a clone of 8 MiB", size)
	}
	a.want(1, 0, 8<<20)
	b.want(2, 0, 16<<20)
}

// A chain is flattened from its end. The middle volume first releases the snapshot of its former clone.
func TestFlattenAChain(t *testing.T) {
	long(t)
	d1 := newDisk(t, small(32<<20))
	d1.fill(1, 0, 1<<20)
	d1.snapshot("a")
	d2 := d1.clone("a", 0)
	d2.snapshot("b")
	d3 := d2.clone("b", 0)
	d1.delete(manage.DeleteOptions{Snapshots: true})
	for _, d := range []*disk{d3, d2} {
		d.flatten()
		d.want(1, 0, 1<<20)
		d.wantIntact()
	}
}
