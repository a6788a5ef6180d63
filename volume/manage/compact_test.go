package manage_test

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	testdisk "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/manage"
)

// halfRandom returns data that compresses to half.
func halfRandom(seed byte, size int) []byte {
	b := randomBytes(seed, size)
	for at := 0; at < size; at += manage.BlockSize {
		clear(b[at:][:manage.BlockSize/2])
	}
	return b
}

func (d *disk) setCompress(on bool) {
	d.t.Helper()
	get(d.Set(d.t.Context(), d.name, manage.SetOptions{Update: &openapi.UpdateVolumeRequest{Compress: &on}}))(d.t)
}

// compact runs the job, in this process if no agent reaches the store.
func (c *restorable) compact(d *disk) *openapi.JobResult {
	c.t.Helper()
	ctx, jobs := c.t.Context(), apiclient.NewJobs(c.api)
	job := get(jobs.Start(ctx, openapi.JobRequest{Kind: openapi.JobCompact, Volume: d.name}, ""))(c.t)
	if job.NeedsOwner {
		get(d.RunJob(ctx, job.JobID))(c.t)
	}
	return get(jobs.Wait(ctx, job.JobID, nil))(c.t).Result
}

// imported creates a volume from data.
func (c *restorable) imported(data []byte, compress *bool) *disk {
	c.t.Helper()
	d, o := &disk{c.m, c.t, newName()}, small(0)
	o.Store, o.Image, o.Spec.Compress = c.store, new(file(c.t, data)), compress
	get(d.Create(c.t.Context(), d.name, o))(c.t)
	return d
}

// wantStored checks the reported share of the data that the store takes.
func (d *disk) wantStored(when string, data int, least, most float64) {
	d.t.Helper()
	r := d.record().Report
	if share := float64(r.StoredBytes) / float64(data); share < least || share > most {
		d.t.Errorf("%s: the store holds %.2f of the data, want %.2f to %.2f: %+v", when, share, least, most, r)
	}
}

// The data is larger than the store, and its compressed form is not.
func TestImportCompressesWhatDoesNotFitOtherwise(t *testing.T) {
	long(t)
	c := newRestorable(t, testdisk.Tmpfs(t, 64<<20))
	data := randomBytes(1, 96<<20)
	for at := 0; at < len(data); at += manage.BlockSize {
		clear(data[at:][:manage.BlockSize*7/8])
	}
	d := c.imported(data, new(true))
	d.wantContents(data)
	d.snapshot("a")
	export := d.export("a", manage.ExportOptions{})
	d.delete(manage.DeleteOptions{Snapshots: true})

	o := copyOf(pipe(export))
	o.Store, o.Spec.Compress = c.store, new(true)
	get(d.Create(t.Context(), d.name, o))(t)
	d.wantContents(data)

	_, err := d.load(file(t, randomBytes(2, len(data))), manage.ImportOptions{Replace: true})
	wantKind(t, "data that does not compress", err, manage.ErrFull)
	d.wantContents(data)
}

func TestCompressedTemplate(t *testing.T) {
	t.Parallel()
	inBothStores(t, func(t *testing.T, c *restorable) {
		data := halfRandom(1, 4<<20)
		d := c.imported(data, new(true))
		d.wantStored("imported", len(data), 0.5, 0.56)
		d.snapshot("base")
		clone := c.clone(d.at("base"))
		if on := clone.record().Spec.Compress; on == nil || !*on {
			t.Error("the clone has not inherited the option")
		}
		clone.wantContents(data)
		if !bytes.Equal(d.export("base", manage.ExportOptions{Raw: true}), data) {
			t.Error("the export differs")
		}

		d.setCompress(false)
		if left := c.compact(d).Compression; left.HeldBytes != int64(len(data)) || left.SavedBytes == 0 {
			t.Errorf("beside a clone: %+v", left)
		}
		clone.flatten()
		clone.wantStored("flattened", len(data), 0.5, 0.56)
		if r := c.compact(d); r.Compression != (openapi.Compression{}) || r.Bytes != int64(len(data)) {
			t.Errorf("without clones: %+v", r)
		}
		d.wantStored("expanded", len(data), 1, 1.05)
		d.wantContents(data)

		get(clone.Move(t.Context(), clone.name, t.TempDir()))(t)
		clone.wantIntact()
		clone.wantContents(data)
	})
}

func TestGatewayFollowsTheOptionCompress(t *testing.T) {
	t.Parallel()
	c, data := newRestorable(t, apicall.ClusterStore), halfRandom(1, 4<<20)
	d := c.imported(data, nil)
	v := d.open(manage.GatewayOptions{})
	d.setCompress(true)
	await.Until(t, "the gateway compresses", func() bool { return d.record().Report.Compression.Enabled })
	if r := c.compact(d); !r.Served || r.Compression.SavedBytes < int64(len(data))*45/100 {
		t.Errorf("the job's result is %+v", r)
	}
	got := make([]byte, len(data))
	get(v.ReadAt(got, 0))(t)
	if !bytes.Equal(got, data) {
		t.Error("the data has changed")
	}
	space := get(apicall.Checked(c.api.GetSpaceWithResponse(t.Context())))(t).JSON200
	if space.SavedBytes != d.record().Report.Compression.SavedBytes {
		t.Errorf("the cluster has saved %d bytes", space.SavedBytes)
	}
}

func TestAgentsCompressAnIdleVolume(t *testing.T) {
	long(t)
	c, data := newRestorable(t, apicall.ClusterStore), halfRandom(1, 24<<20)
	d := c.imported(data, nil)
	d.snapshot("s")
	for _, on := range []bool{true, false} {
		d.setCompress(on)
		await.Until(t, "the volume has the form", func() bool {
			v := d.record()
			return v.Log.Writer == nil && (v.Report.StoredBytes < int64(len(data))*6/10) == on
		})
		d.wantContents(data)
	}
}

func TestAdoptionKeepsCompression(t *testing.T) {
	t.Parallel()
	f, data := lostFolder{t, t.TempDir()}, halfRandom(1, 4<<20)
	d := newRestorable(t, f.dir).imported(data, new(true))
	f.forget(d)
	get(d.Adopt(t.Context(), f.dir, manage.AdoptOptions{All: true}.Quickly()))(t)
	if on := d.record().Spec.Compress; on == nil || !*on {
		t.Error("the volume has lost the option")
	}
	d.wantContents(data)
	d.wantStored("adopted", len(data), 0.5, 0.56)
}

func TestEncryptedVolumeRefusesCompression(t *testing.T) {
	t.Parallel()
	key, _ := newMasterKey(t, sharedCluster)
	o := encrypted(1<<20, key)
	d := newDisk(t, o)
	_, set := d.Set(t.Context(), d.name, manage.SetOptions{Update: &openapi.UpdateVolumeRequest{Compress: new(true)}})
	o.Spec.Compress = new(true)
	_, created := d.Create(t.Context(), futureDisk(t).name, o)
	for _, err := range []error{set, created} {
		wantKind(t, "compress", err, manage.ErrInvalid)
		if err != nil && !strings.Contains(err.Error(), "ciphertext") {
			t.Errorf("the refusal gives no reason: %v", err)
		}
	}
}

func TestCompactionFollowsTheLastClone(t *testing.T) {
	t.Parallel()
	c, data := newRestorable(t, t.TempDir()), halfRandom(1, 1<<20)
	d := c.imported(data, nil)
	d.snapshot("base")
	clone := c.clone(d.at("base"))
	d.setCompress(true)
	clone.delete(manage.DeleteOptions{})
	if left := c.compact(d).Compression; left.HeldBytes+left.WaitingBytes > 0 || left.SavedBytes == 0 {
		t.Errorf("without clones: %+v", left)
	}
}

// slowly returns a manager that converts 1 MiB a second in the background, and 16 MiB in one step of a compaction.
func (c *restorable) slowly() *manage.Manager {
	client := get(c.Connect(""))(c.t)
	c.t.Cleanup(client.Close)
	o := manage.Options{API: client.API(), Daemons: client.Daemons, Hostname: "h1", CollectRate: 1 << 20}
	return get(manage.New(o))(c.t)
}

// compactedByCluster returns a volume that a slow job, like the cluster's job, has open.
func (c *restorable) compactedByCluster(cloned bool) *disk {
	c.t.Helper()
	data := halfRandom(1, 32<<20)
	d, slow := c.imported(data, nil), c.slowly()
	if cloned { // the job converts what is newer than the snapshot
		d.snapshot("base")
		c.clone(d.at("base"))
		get(d.load(file(c.t, halfRandom(2, len(data))), manage.ImportOptions{Replace: true}))(c.t)
	}
	get(d.Set(c.t.Context(), d.name, manage.SetOptions{Owner: &openapi.SetLogOwnerRequest{Owner: "ann"}}))(c.t)
	d.setCompress(true)
	r := openapi.JobRequest{Kind: openapi.JobCompact, Volume: d.name, Unhurried: true}
	job := get(apiclient.NewJobs(c.api).Start(c.t.Context(), r, ""))(c.t)
	c.t.Cleanup(wait.Background(c.t.Context(), func(ctx context.Context) {
		_, _ = slow.RunJob(ctx, job.JobID) // the test ends it
	}))
	await.Until(c.t, "the job compresses", func() bool { return d.record().Report.Compression.Enabled })
	return d
}

func TestCompactionOfTheClusterIsInNobodysWay(t *testing.T) {
	long(t)
	c := newRestorable(t, t.TempDir())
	for name, change := range map[string]func(context.Context, *disk) error{
		"move": func(ctx context.Context, d *disk) error { return errorOf(d.Move(ctx, d.name, t.TempDir())) },
		"move without a job": func(ctx context.Context, d *disk) error {
			return errorOf(managerAt(t, c.URL, "h1").Move(ctx, d.name, t.TempDir()))
		},
		"deletion": func(ctx context.Context, d *disk) error {
			return errorOf(apicall.Checked(c.api.DeleteVolumeWithResponse(ctx, d.name, nil, apicall.AsStep)))
		},
		"deletion beside a clone": func(ctx context.Context, d *disk) error {
			return errorOf(apicall.Checked(c.api.RetireVolumeWithResponse(ctx, d.name, nil)))
		},
		"owner of the log": func(ctx context.Context, d *disk) error {
			to := openapi.SetLogOwnerRequest{Owner: "bob"}
			return errorOf(apicall.Checked(c.api.SetLogOwnerWithResponse(ctx, d.record().Log.LogID, nil, to)))
		},
		"owner of the volume": func(ctx context.Context, d *disk) error {
			api, to := c.api, openapi.UpdateVolumeRequest{Owner: "bob"}
			return errorOf(apicall.Checked(api.UpdateVolumeWithResponse(ctx, d.name, nil, to)))
		},
	} {
		if err := change(t.Context(), c.compactedByCluster(strings.HasSuffix(name, "clone"))); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A standby imports each backup under a lock, and must not fall behind because it has just got the option.
func TestIncrementCompressesOnlyAPartOfTheBacklog(t *testing.T) {
	long(t)
	c, data := newRestorable(t, t.TempDir()), halfRandom(1, 32<<20)
	primary, copied := c.imported(data, nil), c.imported(make([]byte, len(data)), nil)
	copied.Manager = c.slowly()
	follow := func(from, to string) openapi.Compression {
		primary.fill(to[0], 0, manage.BlockSize)
		primary.snapshot(to)
		get(copied.load(file(t, primary.export(to, manage.ExportOptions{From: from})), manage.ImportOptions{}))(t)
		return copied.record().Report.Compression
	}
	follow("", "a")
	copied.setCompress(true)
	if left := follow("a", "b"); left.SavedBytes == 0 || left.WaitingBytes == 0 {
		t.Errorf("after the first increment: %+v", left)
	}
	follow("b", "c")
	if left := follow("c", "d"); left.WaitingBytes > 0 {
		t.Errorf("after the third increment: %+v", left)
	}
}

func TestDeletedTemplateCountsForTheSavedSpace(t *testing.T) {
	t.Parallel()
	c, data := newRestorable(t, apicall.ClusterStore), halfRandom(1, 4<<20)
	d := c.imported(data, new(true))
	d.snapshot("base")
	c.clone(d.at("base")).wantContents(data)
	wantRatio := func(when string) {
		t.Helper()
		var s *openapi.Space
		await.Until(t, "the agents have reported the copies", func() bool {
			s = get(apicall.Checked(c.api.GetSpaceWithResponse(t.Context())))(t).JSON200
			return s.StoredBytes >= int64(len(data))/2 && s.StoredBytes < int64(len(data))*6/10
		})
		if ratio := words.Ratio(s.StoredBytes, s.SavedBytes); ratio < 1.8 || ratio > 2 {
			t.Errorf("%s: %s", when, words.Compression(s.StoredBytes, s.SavedBytes))
		}
	}
	wantRatio("with the template")
	d.delete(manage.DeleteOptions{Snapshots: true})
	wantRatio("without the template")
}

// An import may count on the room of the data that it replaces, but compressed or shared data frees less.
func TestImportCountsOnlyTheRoomThatTheOldDataTakes(t *testing.T) {
	long(t)
	data, image := filled(1, 64<<20), randomBytes(2, 112<<20)
	for name, prepare := range map[string]func(*restorable) *disk{
		"plain":      func(c *restorable) *disk { return c.imported(data, nil) },
		"compressed": func(c *restorable) *disk { return c.imported(data, new(true)) },
		"clone of a compressed volume": func(c *restorable) *disk {
			origin := c.imported(data, new(true))
			origin.snapshot("base")
			return c.clone(origin.at("base"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := prepare(newRestorable(t, testdisk.Tmpfs(t, 112<<20)))
			err := errorOf(d.load(file(t, image), manage.ImportOptions{Replace: true}))
			wantKind(t, "the import", err, manage.ErrFull)
			d.wantContents(data)
		})
	}
}
