package main

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// checkpointLog is a volume's log that tells when a head names a checkpoint.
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

// writeWithCheckpoint is a gateway that writes to a new volume, and ends when a checkpoint has all of it. The program itself
// makes one only after 16 segments.
func (c *cluster) writeWithCheckpoint(t *testing.T, name string, p []byte) {
	t.Helper()
	ctx := t.Context()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	a := &ui.App{Endpoints: c.api}
	client, err := a.Dialer()
	check(err)
	defer client.Close()
	reach, err := a.Daemons(ui.TransportFlags{Via: string(verbs.TCP)})
	check(err)
	v := c.volume(name)
	where, err := objects.ParseLocation(v.Stores[0].URL)
	check(err)
	store, err := objects.Open(ctx, where, v.Stores[0].StoreID)
	check(err)
	defer store.Close()
	quiet := slog.New(slog.DiscardHandler)
	w, err := replog.Open(ctx, reach.Control(client.API(), "test"), replog.OpenRequest{Log: v.Log.Name, Volume: true}, reach.Options(replog.Options{Log: quiet}))
	check(err)
	defer func() { check(w.Close()) }()
	id, _ := format.ParseID(v.VolumeID)
	storeID, _ := format.ParseID(v.Stores[0].StoreID)
	grant := w.Grant()
	log := checkpointLog{volume.LogOf(w), make(chan struct{})}
	disk, err := volume.Open(ctx, volume.Options{
		ID: id, Size: uint64(v.SizeBytes), Log: log, Ring: grant.Capacity, Term: format.Term{Epoch: grant.Term.Epoch, Nonce: grant.Term.Nonce},
		Store: store, StoreID: storeID, Logger: quiet, PackAfter: 1, CheckpointSegments: 1,
	})
	check(err)
	defer func() { check(disk.Close(ctx)) }()
	check(disk.Write(ctx, p, 0))
	<-log.named
}

// newestObject returns the file of a volume's newest object of a kind, and its name.
func newestObject(t *testing.T, store, volumeID string, kind format.Kind) (file, name string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(store, volumeID, string(kind), "*"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no objects of kind %c: %v", kind, err)
	}
	file = slices.Max(files)
	return file, strings.TrimPrefix(file, store+"/")
}

// A volume that can't be opened because of an object in its store: its gateway says which one and what to do, the control plane
// has an alarm until a gateway has opened the volume again, and then everything is there.
func TestVolumeCannotBeOpened(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	store := t.TempDir()
	must(t, "volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store", store, "--api", c.api)
	c.writeWithCheckpoint(t, "v1", bytes.Repeat([]byte{1}, 1<<20))
	s := c.serveVolume(t, "v1")
	s.must("write -P 2 512k 1M")
	checkpoint, _ := newestObject(t, store, c.volume("v1").VolumeID, format.KindCheckpoint)
	second := strings.Replace(checkpoint, "/c/", "/d/", 1)
	eventually(t, func() string { return "the checkpoint has no second copy" }, func() bool {
		_, err := os.Stat(second)
		return err == nil
	})
	s.stop()
	before := c.volume("v1")

	flip := func(fromEnd int) func([]byte) []byte {
		return func(b []byte) []byte {
			b[len(b)-fromEnd] ^= 1
			return b
		}
	}
	for _, one := range []struct {
		what   string
		kind   format.Kind
		damage func([]byte) []byte // returns nil for an object that is missing
	}{
		{"a checkpoint whose copies are damaged", format.KindCheckpoint, flip(format.TrailerSize + 1)},
		{"a checkpoint whose copies are missing", format.KindCheckpoint, func([]byte) []byte { return nil }},
		{"a damaged directory", format.KindSegment, flip(format.TrailerSize + 1)},
		{"a truncated segment", format.KindSegment, func(b []byte) []byte { return b[:len(b)-100] }},
		{"a missing segment", format.KindSegment, func([]byte) []byte { return nil }},
	} {
		file, name := newestObject(t, store, before.VolumeID, one.kind)
		whole, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		spoiled := []string{file}
		if one.kind == format.KindCheckpoint {
			spoiled = append(spoiled, second)
		}
		for _, file := range spoiled {
			if b := one.damage(bytes.Clone(whole)); b != nil {
				err = os.WriteFile(file, b, 0o600)
			} else {
				err = os.Remove(file)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		_, errs, status := graven(t, nil, "volume", "serve", "v1", "--api", c.api, "--socket", filepath.Join(t.TempDir(), "v1"))
		_, said, _ := strings.Cut(errs, "error: ")
		line, hint, _ := strings.Cut(said, "\nhint: ")
		if status != 1 || strings.Contains(line, "\n") || !strings.Contains(line, name) ||
			!strings.Contains(hint, "backup") || !strings.Contains(hint, file) || !strings.Contains(hint, "graven volume recover v1") {
			t.Errorf("%s: exit status %d\n%s", one.what, status, errs)
		}
		alarm := func() string {
			for line := range strings.Lines(must(t, "status", "--api", c.api)) {
				if strings.Contains(line, string(openapi.AlarmVolumeDamaged)+": ") {
					return line
				}
			}
			return ""
		}
		eventually(t, func() string { return one.what + ": the alarm is " + alarm() }, func() bool {
			a := alarm()
			return strings.Contains(a, "volume v1") && strings.Contains(a, name) && strings.Contains(a, "can't be opened")
		})
		if v := c.volume("v1"); v.State != openapi.VolumeIdle || !strings.Contains(v.Report.Damage, name) || v.Report.UsedBytes != before.Report.UsedBytes {
			t.Errorf("%s: the volume is %s: %+v", one.what, v.State, v.Report)
		}

		if err := os.WriteFile(file, whole, 0o600); err != nil {
			t.Fatal(err)
		}
		s := c.serveVolume(t, "v1")
		s.must("read -P 1 0 512k", "read -P 2 512k 1M")
		eventually(t, func() string { return one.what + ", put back: the alarm is still " + alarm() }, func() bool { return alarm() == "" })
		s.stop()
	}
}
