package manage_test

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/manage"
	"github.com/gravenio/graven/volume/objects"
)

// Check names a damaged object and its place while the volume is open, and finds no damage after
// the object was put back.
func TestCheck(t *testing.T) {
	t.Parallel()
	o := inFolder(t, 64<<20)
	d := newDisk(t, o)
	d.fill(1, 0, 20<<20)
	d.open(manage.GatewayOptions{})
	d.wantIntact()
	segments := get(filepath.Glob(filepath.Join(o.Store, "*", "s", "*")))(t)
	if len(segments) == 0 {
		t.Fatal("the store has no segments")
	}
	whole := get(os.ReadFile(segments[0]))(t)
	must(t, os.WriteFile(segments[0], flip(10)(bytes.Clone(whole)), 0o600))
	r := get(d.Check(t.Context(), d.name))(t)
	if len(r.Damaged) != 1 || filepath.Base(r.Damaged[0].Object) != filepath.Base(segments[0]) {
		t.Errorf("the damaged objects are %+v, want %s", r.Damaged, segments[0])
	}
	wantRefusal(t, r.Err(), manage.ErrDamaged, segments[0])
	must(t, os.WriteFile(segments[0], whole, 0o600))
	d.wantIntact()
}

func TestCheckFindsThatTheNewestSegmentIsLost(t *testing.T) {
	t.Parallel()
	o := inFolder(t, 64<<20)
	d := newDisk(t, o)
	d.fill(1, 0, 1<<20)
	d.snapshot("s")
	d.fill(2, 0, 1<<20)
	d.wantIntact()
	segments := get(filepath.Glob(filepath.Join(o.Store, "*", "s", "*")))(t)
	newest := segments[len(segments)-1]
	must(t, os.Remove(newest))
	wantRefusal(t, get(d.Check(t.Context(), d.name))(t).Err(), manage.ErrDamaged, newest)
}

// flip returns a function that changes one bit near the end of an object.
func flip(fromEnd int) func([]byte) []byte {
	return func(b []byte) []byte {
		b[len(b)-fromEnd] ^= 1
		return b
	}
}

// checkpointLog is a volume's log that closes named when a head names a checkpoint.
type checkpointLog struct {
	volume.Log
	named chan struct{}
}

func (l checkpointLog) Submit(ctx context.Context, rec logformat.Record) (volume.Ticket, error) {
	t, err := l.Log.Submit(ctx, rec)
	if err != nil {
		return nil, err
	}
	if head, herr := format.DecodeHead(rec.Payload); herr == nil && head.Checkpoint.Number > 0 {
		if err := t.Wait(ctx); err != nil {
			return nil, err
		}
		close(l.named)
	}
	return t, nil
}

// writeWithCheckpoint writes to a new volume, and returns when a checkpoint has the write. A
// Manager's gateway would make a checkpoint only after 16 segments.
func (d *disk) writeWithCheckpoint(p []byte) {
	t, ctx, v := d.t, d.t.Context(), d.record()
	t.Helper()
	c := get(graven.Connect(graven.Config{API: api, Via: "tcp", NoEnvironment: true}))(t)
	defer c.Close()
	store := get(objects.Open(ctx, get(objects.ParseLocation(v.Stores[0].URL))(t), v.Stores[0].StoreID))(t)
	defer store.Close()
	quiet := slog.New(slog.DiscardHandler)
	request := replog.OpenRequest{Log: v.Log.Name, Volume: true}
	w := get(replog.Open(ctx, c.Daemons.Control(c.API(), "test"), request, c.Daemons.Options(replog.Options{Log: quiet})))(t)
	defer func() { must(t, w.Close()) }()
	id, _ := format.ParseID(v.VolumeID)
	storeID, _ := format.ParseID(v.Stores[0].StoreID)
	grant, log := w.Grant(), checkpointLog{volume.LogOf(w), make(chan struct{})}
	opened := get(volume.Open(ctx, volume.Options{
		ID: id, Size: uint64(v.SizeBytes), Log: log, Ring: grant.Capacity, Term: format.Term{Epoch: grant.Term.Epoch, Nonce: grant.Term.Nonce},
		Store: store, StoreID: storeID, Logger: quiet, PackAfter: 1, CheckpointSegments: 1,
	}))(t)
	defer func() { must(t, opened.Close(ctx)) }()
	must(t, opened.Write(ctx, p, 0))
	<-log.named
}

// newestObject returns the path of a volume's newest object of a kind, and the object's name.
func newestObject(t *testing.T, store, volumeID string, kind format.Kind) (path, name string) {
	t.Helper()
	paths := get(filepath.Glob(filepath.Join(store, volumeID, string(kind), "*")))(t)
	if len(paths) == 0 {
		t.Fatalf("no objects of kind %c", kind)
	}
	path = slices.Max(paths)
	return path, strings.TrimPrefix(path, store+"/")
}

// damageAlarm returns the detail of the volume's alarm about damage, or "".
func (d *disk) damageAlarm(c *openapi.ClientWithResponses) string {
	d.t.Helper()
	for _, a := range get(apicall.Checked(c.GetStatusWithResponse(d.t.Context())))(d.t).JSON200.Alarms {
		if a.Kind == openapi.AlarmVolumeDamaged && a.Volume == d.name {
			return a.Detail
		}
	}
	return ""
}

// If an object keeps a volume from being opened, the error names the object and the remedy. The
// control plane has an alarm until a gateway has opened the volume again, and no data is lost.
func TestVolumeCannotBeOpened(t *testing.T) {
	long(t)
	o, c := inFolder(t, 1<<30), client(t)
	d := newDisk(t, o)
	d.writeWithCheckpoint(filled(1, 1<<20))
	v := d.open(manage.GatewayOptions{})
	get(v.WriteAt(filled(2, 1<<20), 512<<10))(t)
	checkpoint, _ := newestObject(t, o.Store, d.record().VolumeID, format.KindCheckpoint)
	second := filepath.Join(filepath.Dir(checkpoint), "..", "d", filepath.Base(checkpoint))
	await.Until(t, "the checkpoint has a second copy", func() bool { return errorOf(os.Stat(second)) == nil })
	must(t, v.Close())
	before := d.record()

	for _, one := range []struct {
		what   string
		kind   format.Kind
		damage func([]byte) []byte // nil removes the object
	}{
		{"a checkpoint whose copies are damaged", format.KindCheckpoint, flip(format.TrailerSize + 1)},
		{"a checkpoint whose copies are missing", format.KindCheckpoint, nil},
		{"a damaged directory", format.KindSegment, flip(format.TrailerSize + 1)},
		{"a truncated segment", format.KindSegment, func(b []byte) []byte { return b[:len(b)-100] }},
		{"a missing segment", format.KindSegment, nil},
	} {
		t.Log(one.what)
		path, name := newestObject(t, o.Store, before.VolumeID, one.kind)
		whole, spoiled := get(os.ReadFile(path))(t), []string{path}
		if one.kind == format.KindCheckpoint {
			spoiled = append(spoiled, second)
		}
		for _, path := range spoiled {
			if one.damage == nil {
				must(t, os.Remove(path))
			} else {
				must(t, os.WriteFile(path, one.damage(bytes.Clone(whole)), 0o600))
			}
		}
		err := d.serveError()
		wantRefusal(t, err, manage.ErrDamaged)
		if text := err.Error(); strings.Contains(text, "\n") || !strings.Contains(text, name) {
			t.Errorf("the error is %q, want one line with %s", text, name)
		}
		wantTexts(t, hintOf(err), "backup", path, "graven volume recover "+d.name)
		await.Until(t, "an alarm names the volume and "+name, func() bool {
			a := d.damageAlarm(c)
			return strings.Contains(a, "volume "+d.name) && strings.Contains(a, name) && strings.Contains(a, "can't be opened")
		})
		if r := d.record(); r.State != openapi.VolumeIdle || !strings.Contains(r.Report.Damage, name) || r.Report.UsedBytes != before.Report.UsedBytes {
			t.Errorf("the volume is %s: %+v", r.State, r.Report)
		}

		must(t, os.WriteFile(path, whole, 0o600))
		v := d.open(manage.GatewayOptions{})
		wantFilled(t, v, 1, 0, 512<<10)
		wantFilled(t, v, 2, 512<<10, 1<<20)
		await.Until(t, "the alarm has ended", func() bool { return d.damageAlarm(c) == "" })
		must(t, v.Close())
	}
}
