package manage_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
	testdisk "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/manage"
)

// wantKept uploads a body with and without its length. Both uploads must be refused, and leave the disk usable.
func (d *disk) wantKept(t *testing.T, want, body []byte, o apiclient.UploadOptions, problem openapi.ProblemType) {
	t.Helper()
	wantUploadProblem(t, "with a length", errorOf(d.upload(body, o)), problem, "")
	d.wantContents(want)
	wantUploadProblem(t, "without a length", errorOf(d.uploadStream(bytes.NewReader(body), o)), problem, "")
	d.wantContents(want)
}

func TestRefusedUploadKeepsTheDisk(t *testing.T) {
	t.Parallel()
	const size = 2 << 20
	source := newDisk(t, single(size))
	source.day("a", 1, size)
	source.day("b", 2, 2*size)
	full, next := source.export("a", checked("")), source.export("b", checked("a"))
	damaged := func(p []byte) []byte { return slices.Concat(p[:size/2], []byte{^p[size/2]}, p[size/2+1:]) }
	replace, rollback := apiclient.UploadOptions{Replace: true}, apiclient.UploadOptions{Rollback: true}
	for name, c := range map[string]struct {
		body    []byte
		o       apiclient.UploadOptions
		problem openapi.ProblemType
	}{
		"a smaller image":     {randomBytes(3, size/2), replace, openapi.ProblemJobFailed},
		"a short diff":        {full[:size/2], replace, openapi.ProblemNotADisk},
		"a damaged diff":      {damaged(full), replace, openapi.ProblemNotADisk},
		"a short increment":   {next[:size], rollback, openapi.ProblemNotADisk},
		"a damaged increment": {damaged(next), rollback, openapi.ProblemNotADisk},
	} {
		t.Run(name, func(t *testing.T) {
			d, want := newDisk(t, single(size)), filled(7, size)
			if c.o.Rollback {
				get(d.upload(full, apiclient.UploadOptions{}))(t)
			}
			d.fill(7, 0, size)
			d.wantKept(t, want, c.body, c.o, c.problem)
		})
	}
}

// tightDisk returns a volume with 32 MiB of data, in a store that has room for about as much again.
func tightDisk(t *testing.T) (_ *disk, data []byte) {
	t.Helper()
	if testing.Short() {
		t.Skip("it fills a store")
	}
	o := single(32 << 20)
	o.Store, data = testdisk.Tmpfs(t, 112<<20), randomBytes(1, 32<<20)
	d := newDisk(t, o)
	agentFor(t, o.Store)
	get(d.upload(data, apiclient.UploadOptions{}))(t)
	return d, data
}

func TestUploadWithoutRoomKeepsTheDisk(t *testing.T) { // not parallel: see agentFor
	d, want := tightDisk(t)
	image, replace := randomBytes(2, 96<<20), apiclient.UploadOptions{Replace: true}
	d.wantKept(t, want, image, replace, openapi.ProblemStoreFull)
	wantKind(t, "a pipe", errorOf(d.load(pipe(image), manage.ImportOptions{Replace: true})), manage.ErrFull)
	d.wantContents(want)

	source := newDisk(t, copyOf(pipe(image)))
	source.snapshot("a")
	d.wantKept(t, want, source.export("a", checked("")), replace, openapi.ProblemStoreFull)
}

// The old data could make room for the upload, but a snapshot keeps them.
func TestUploadWithoutRoomBesideASnapshot(t *testing.T) { // not parallel: see agentFor
	d, want := tightDisk(t)
	d.snapshot("a")
	d.fill(7, 0, 4096)
	copy(want, filled(7, 4096))
	replace := apiclient.UploadOptions{Replace: true}
	d.wantKept(t, want, randomBytes(2, 56<<20), replace, openapi.ProblemStoreFull)

	want = append(want, randomBytes(3, 16<<20)...) // the blocks that stay need no room
	get(d.uploadStream(bytes.NewReader(want), replace))(t)
	d.wantContents(want)
}

// Both disks fit into the store, so the old disk stays until the checksum has been compared.
func TestDamagedUploadInATightStore(t *testing.T) { // not parallel: see agentFor
	d, want := tightDisk(t)
	image := append(randomBytes(2, 26<<20), make([]byte, 6<<20)...)
	source := newDisk(t, copyOf(pipe(image)))
	source.snapshot("a")
	diff := source.export("a", checked(""))
	diff[1<<20]++
	d.wantKept(t, want, diff, apiclient.UploadOptions{Replace: true}, openapi.ProblemNotADisk)
}

// An upload that fits only without the old data replaces them if its length is known.
func TestUploadTakesTheRoomOfTheOldData(t *testing.T) { // not parallel: see agentFor
	d, old := tightDisk(t)
	image, replace := randomBytes(2, 56<<20), apiclient.UploadOptions{Replace: true}
	err := errorOf(d.uploadStream(bytes.NewReader(image), replace))
	wantUploadProblem(t, "without a length", err, openapi.ProblemStoreFull, "no_space_check=true")
	d.wantContents(old)
	get(d.upload(image, replace))(t)
	d.wantContents(image)
}
