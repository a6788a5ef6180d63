package manage_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// long skips a test under -short, and otherwise runs the test in parallel.
func long(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	t.Parallel()
}

func hintOf(err error) string { return fault.Hint(err, func(error) string { return "" }) }

// wantRefusal checks that an operation has failed although its arguments were valid, and that the
// error or its hint has each text. kind is nil for an error that has no kind.
func wantRefusal(t *testing.T, err, kind error, texts ...string) {
	t.Helper()
	if err == nil {
		t.Fatalf("no error, want one with %q", texts)
	}
	if fault.Declares(err, manage.ErrInvalid) { // a command would exit with the status for a wrong command line
		t.Errorf("%v: the error blames an argument", err)
	}
	if kind != nil {
		wantKind(t, "the refusal", err, kind)
	}
	wantTexts(t, err.Error()+"\nhint: "+hintOf(err), texts...)
}

func wantTexts(t testing.TB, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("%q lacks %q", got, text)
		}
	}
}

// listening returns the volume with a manager that writes each notice as a line.
func (d *disk) listening() (*disk, *strings.Builder) {
	var notices strings.Builder
	return &disk{d.WithFeedback(func(n manage.Notice) { notices.WriteString(n.Text + "\n") }, nil), d.t, d.name}, &notices
}

// client returns a client of the API, for requests that a Manager does not make.
func client(t testing.TB) *openapi.ClientWithResponses {
	t.Helper()
	return get(openapi.NewClientWithResponses(api))(t)
}

func (d *disk) record() *openapi.Volume {
	d.t.Helper()
	return get(d.Find(d.t.Context(), d.name))(d.t)
}

// wantJournal waits for a journal entry of the volume whose detail has a text.
func (d *disk) wantJournal(kind openapi.JournalKind, text string) {
	d.t.Helper()
	c, params := client(d.t), &openapi.ListJournalParams{Kind: []openapi.JournalKind{kind}, Log: &d.record().Log.Name}
	await.Until(d.t, "the journal has "+string(kind)+" with "+text, func() bool {
		list := get(apicall.Checked(c.ListJournalWithResponse(d.t.Context(), params)))(d.t).JSON200
		return slices.ContainsFunc(list.Items, func(e openapi.JournalEntry) bool { return strings.Contains(e.Detail, text) })
	})
}

// serveError starts a gateway that must fail, and returns its error.
func (d *disk) serveError() error {
	d.t.Helper()
	ready := errors.New("the gateway is ready")
	err := d.Serve(d.t.Context(), d.name, socketIn(d.t), func(manage.Served) error { return ready })
	if errors.Is(err, ready) {
		d.t.Fatalf("volume %s is served", d.name)
	}
	return err
}

// inFolder returns options for a small volume whose store is a new folder.
func inFolder(t testing.TB, size int64) manage.CreateOptions {
	o := small(size)
	o.Store = t.TempDir()
	return o
}

func (d *disk) snapshot(name string) {
	d.t.Helper()
	get(d.CreateSnapshot(d.t.Context(), d.at(name)))(d.t)
}

func (d *disk) deleteSnapshots(names ...string) {
	d.t.Helper()
	if deleted := get(d.DeleteSnapshots(d.t.Context(), d.name, names...))(d.t); !slices.Equal(deleted, names) {
		d.t.Errorf("deleted the snapshots %q, want %q", deleted, names)
	}
}

func (d *disk) rollBack(to string) {
	d.t.Helper()
	get(d.Rollback(d.t.Context(), d.at(to), manage.RollbackOptions{}))(d.t)
}

func (d *disk) resize(size int64, o manage.ResizeOptions) {
	d.t.Helper()
	get(d.Resize(d.t.Context(), d.name, size, o))(d.t)
}

func (d *disk) delete(o manage.DeleteOptions) {
	d.t.Helper()
	get(d.Delete(d.t.Context(), d.name, o))(d.t)
}

// wantIntact checks all objects of the volume.
func (d *disk) wantIntact() *manage.CheckResult {
	d.t.Helper()
	r := get(d.Check(d.t.Context(), d.name))(d.t)
	must(d.t, r.Err())
	return r
}

// wantContents checks the size and every byte of the idle volume.
func (d *disk) wantContents(want []byte) {
	d.t.Helper()
	v := d.open(manage.GatewayOptions{})
	got := make([]byte, v.Size())
	get(v.ReadAt(got, 0))(d.t)
	must(d.t, v.Close())
	wantBytes(d.t, "the disk", got, want)
}

func wantBytes(t testing.TB, what string, got, want []byte) {
	t.Helper()
	if bytes.Equal(got, want) {
		return
	}
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	t.Errorf("%s differs from byte %d on; it has %d bytes, want %d", what, i, len(got), len(want))
}

// span is a range of a disk, in MiB, in which all bytes have one value.
type span struct {
	value  byte
	off, n int
}

func write(t testing.TB, w io.WriterAt, s span) {
	t.Helper()
	get(w.WriteAt(filled(s.value, s.n<<20), int64(s.off)<<20))(t)
}

func wantSpans(t testing.TB, r io.ReaderAt, spans ...span) {
	t.Helper()
	for _, s := range spans {
		wantFilled(t, r, s.value, int64(s.off)<<20, s.n<<20)
	}
}

func randomBytes(seed byte, n int) []byte {
	p := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(p) // never fails
	return p
}

// pipe returns an image whose size is not known before its end.
func pipe(data []byte) manage.Image { return manage.Image{Reader: bytes.NewReader(data)} }

// file returns an image in a new file.
func file(t testing.TB, data []byte) manage.Image {
	t.Helper()
	path := filepath.Join(t.TempDir(), "image")
	must(t, os.WriteFile(path, data, 0o600))
	return manage.Image{Path: path}
}

// stored counts the files below a folder, and their bytes. A gateway may remove files meanwhile.
func stored(t testing.TB, dir string) (files int, size int64) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil && e.Type().IsRegular() {
			if info, err = e.Info(); err == nil {
				files, size = files+1, size+info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}))
	return files, size
}

// acceptLoss confirms every loss of a recovery.
func acceptLoss(context.Context, string, manage.Loss) error { return nil }
