package backup

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
	"github.com/gravenio/graven/volume/objects"
)

func damagedOf(all []*Backup) (flags []bool) {
	for _, b := range all {
		flags = append(flags, b.damaged)
	}
	return flags
}

func (w *world) wantVerified(what string, want ...bool) {
	w.Helper()
	all, err := w.target(nil).Verify(w.Context(), w.backups(), &feedback.Sink{})
	w.want(slices.Equal(damagedOf(all), want), "%s: verify has found %v: %v", what, damagedOf(all), err)
	w.want(slices.Equal(damagedOf(w.backups()), want), "%s: the list has %v", what, damagedOf(w.backups()))
}

func TestDamagedPieces(t *testing.T) {
	t.Parallel()
	for _, what := range []string{"flipped", "cut", "emptied", "swapped", "deleted"} {
		w := newWorld(t)
		v := w.volume()
		w.must(cmp.Or(v.write(0).backup(nil), v.write(perRegion).backup(nil)))
		pieces := w.names(piecesFolder)
		good := w.content(pieces[2])
		last := len(good) - 1
		w.stored.Store(pieces[2], map[string][]byte{
			"flipped": append(good[:last:last], good[last]^1), "cut": good[:last], "emptied": {},
			"swapped": w.content(pieces[0]),
		}[what])
		w.wantVerified(what, false, true, true)
		w.want(errors.Is(w.restore(nil, w.backups()[2]), ErrDamaged), "%s: a damaged backup was restored", what)
		w.must(cmp.Or(v.backup(nil), v.write().backup(nil))) // the first one replaces the snapshot's backup
		w.wantVerified(what, false, true, false, false)
		w.want(strings.HasPrefix(v.damage, "1 of 4 "), "%s: the report is %q", what, v.damage)
		w.stored.Store(pieces[2], good)
		w.wantVerified(what+" and put back", false, false, false, false)
		w.wantWhole()
	}
}

func TestSweepFindsAMissingPiece(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	w.must(v.write(perRegion).backup(nil))
	w.stored.Delete(w.names(piecesFolder)[1]) // the newest backup does without it
	for _, damaged := range []bool{true, false} {
		w.clock = w.clock.Add(schedule.Day)
		w.must(v.write().backupKeeping(3, nil))
		w.want((v.damage != "") == damaged, "the report is %q", v.damage)
	}
	w.wantWhole()
	w.wantNoGarbage()
}

func TestDamagedManifest(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	w.must(v.write(0).backup(nil))
	all := w.backups()
	w.stored.Store(all[1].object(), w.content(all[0].object()))
	w.must(v.write(1).backup(nil))
	w.want(v.damage != "", "the damage was not reported")
	w.wantVerified("swapped", false, true, false)
	found, err := w.target(nil).FindExactly(t.Context(), Query{Volume: "v1", Snapshot: all[1].id})
	w.must(err)
	w.must(w.rm(nil, found...))
	w.wantWhole()
	w.wantNoGarbage()
}

// A standby makes no backup that could end the alarms from its time as the primary.
func TestFormerPrimaryRenewsItsAlarms(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.volume()
	w.must(a.write(0).backup(nil))
	all := w.backups()
	w.stored.Store(all[0].object(), w.content(all[1].object()))
	w.wantVerified("swapped", true, false)
	w.clock = w.clock.Add(schedule.Day)
	w.must(a.write(1).backup(nil))
	b := a.standby()
	w.must(cmp.Or(a.demote(nil), b.promote(nil)))
	w.want(a.damage != "" && a.unfreed != "", "the former primary reports %q and %q", a.damage, a.unfreed)

	w.must(cmp.Or(b.write(2).backup(nil), a.follow(nil)))
	w.want(a.damage != "" && a.damage == b.damage, "the standby reports %q, and its primary %q", a.damage, b.damage)

	w.must(cmp.Or(w.rm(nil, w.backups()[0]), a.follow(nil)))
	w.want(a.damage+a.unfreed == "", "without the damaged backup, the standby reports %q and %q", a.damage, a.unfreed)
}

func exampleManifest(regions int32) *manifest {
	id := uuid.Nil.String()
	r, _ := parseRun(id, "0000000001_"+id+"_0123456789abcdef_20270101T000000Z_a_b.done_0123456789abcdef")
	m := &manifest{run: r, header: header{Version: 1, Object: r.object(), Snapshot: "s", Size: format.MaxSize}}
	for indexes, n := map[string]int32{}, int32(0); n < regions; n++ {
		m.addRegion(region{Number: n, Data: int64(uuid.New().ID())}, []string{r.name}, indexes)
	}
	return m
}

func TestHeaderOfALargeManifest(t *testing.T) {
	t.Parallel()
	w, m := newWorld(t), exampleManifest(1<<15)
	for _, want := range []error{nil, errNewer} {
		sealed, err := w.target(nil).newSealer(0).seal(m.encode)
		w.must(err)
		w.stored.Store(m.object(), sealed)
		m.size = int64(len(sealed))
		_, err = w.target(nil).header(t.Context(), m.run)
		w.want(m.size > 2*headerBytes && errors.Is(err, want), "%d bytes: %v, want %v", m.size, err, want)
		m.Version++
	}
}

func FuzzManifest(f *testing.F) {
	m := exampleManifest(2)
	h, _ := json.Marshal(m.header)
	c, _ := json.Marshal(m.contents)
	f.Add(slices.Concat(h, c))
	f.Add(slices.Concat(h, bytes.ReplaceAll(c, []byte("[0]"), []byte("[1]"))))
	f.Add(slices.Concat(h, bytes.ReplaceAll(c, []byte("0000000001"), []byte("../../x"))))
	f.Fuzz(func(t *testing.T, b []byte) {
		got := &manifest{run: m.run}
		if got.decode(bytes.NewReader(b)) != nil {
			return
		}
		for run, number := range got.pieces {
			_, runs := got.region(number)
			if from, to := got.bounds(number); from >= to || strings.Contains(run, "/") || !slices.Contains(runs, run) {
				t.Errorf("piece %d of run %q was accepted", number, run)
			}
		}
	})
}

func FuzzPiece(f *testing.F) {
	p := piece{"s", "r", 1}
	for _, off := range []uint64{0, regionSize, regionSize + 1, 2*regionSize - blockSize} {
		var b bytes.Buffer
		w, _ := rbddiff.NewWriter(&b, rbddiff.Header{To: p.name(), Size: 3 * regionSize})
		_ = cmp.Or(w.Data(off, make([]byte, blockSize)), w.Zero(off+blockSize, blockSize),
			w.EndChecked(rbddiff.Check{}))
		if err := p.decoder(new(buffer).apply)(bytes.NewReader(b.Bytes())); (err == nil) != (off == regionSize) {
			f.Errorf("parts at %d: %v", off, err)
		}
		f.Add(b.Bytes())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		decodes := func(b []byte) bool { return p.decoder(new(buffer).apply)(bytes.NewReader(b)) == nil }
		if decodes(b) && decodes(b[:len(b)-1]) {
			t.Error("a piece that was cut off was accepted")
		}
	})
}

func FuzzRunName(f *testing.F) {
	for _, suffix := range []string{"", doneSuffix, ".hold-1-x", ".damaged-000001", "/../x"} {
		f.Add(exampleManifest(0).name + suffix)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if r, suffix := parseRun("s", name); r != nil && (r.name+suffix != name || strings.Contains(name, "/")) {
			t.Errorf("%q is taken for %q and %q", name, r.name, suffix)
		}
	})
}

func TestNameOfOnlyDamagedManifests(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	_, err := w.target(nil).Find(t.Context(), Query{Volume: "v2"})
	w.want(errors.Is(err, ErrNoBackup) && !strings.Contains(err.Error(), v.id), "without damage: got %v", err)

	w.stored.Store(w.backups()[0].object(), []byte("junk"))
	_, err = w.target(nil).Find(t.Context(), Query{Volume: "v1"})
	w.want(errors.Is(err, ErrNoBackup) && strings.Contains(err.Error(), v.id), "got %v, want the ID %s", err, v.id)
}

// Keys that may only add objects can't remove the marker of an object that was put back.
func TestVerifyMarksDamageAfterAMarkerThatStays(t *testing.T) {
	t.Parallel()
	for _, hasMarker := range []bool{false, true} {
		w := newWorld(t)
		v := w.volume()
		if hasMarker {
			w.stored.Store(w.newestBackup().object()+damageSuffix+theManifest, []byte{})
		}
		w.must(v.write(0).backup(nil))
		w.rot(w.newestBackup(), 0)
		addsOnly := w.target(refusing("delete", "", objects.ErrDenied))
		w.must(errorOf(addsOnly.Verify(t.Context(), w.backups(), &feedback.Sink{})))
		w.want(w.newestBackup().damaged, "with a marker %v: the damage was not recorded", hasMarker)
	}
}

// Nobody reads the result of a policy's verification, so only the markers raise the alarm.
func TestUnattendedVerifyFailsUnlessItRecords(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.volume()
	w.rot(w.newestBackup(), 0)
	verify := func(isUnattended bool, h hook) error {
		target := w.target(h)
		target.MustRecord = isUnattended
		return errorOf(target.Verify(t.Context(), w.backups(), &feedback.Sink{}))
	}
	w.must(verify(false, refusing("put", "", objects.ErrFull)))
	w.want(verify(true, refusing("put", runsFolder, objects.ErrFull)) != nil, "lost damage counts as verified")
	w.want(verify(true, func(r request) error {
		w.want(!strings.HasPrefix(r.name, piecesFolder), "each retry would download %s", r.name)
		return refusing("put", "", objects.ErrDenied)(r)
	}) != nil, "a target that is read-only counts as verified")
	w.must(verify(true, nil))
	w.want(w.newestBackup().damaged, "the damage was not recorded")
}
