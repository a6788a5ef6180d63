package manage_test

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/manage"
	"github.com/gravenio/graven/volume/objects"
)

// heldReader lets its reader end only when a channel is closed.
type heldReader struct{ until <-chan struct{} }

func (r heldReader) Read([]byte) (int, error) {
	select {
	case <-r.until:
		return 0, io.EOF
	case <-time.After(patience):
		return 0, errors.New("no progress was reported")
	}
}

func TestProgressAndWarnings(t *testing.T) {
	t.Parallel()
	const size = 2<<20 + 100
	d := newDisk(t, small(2<<20))
	var notices []manage.Notice
	var last manage.Progress
	seen := make(chan struct{})
	see := sync.OnceFunc(func() { close(seen) })
	m := d.WithFeedback(func(n manage.Notice) { notices = append(notices, n) }, func(p manage.Progress) {
		if p.Step != manage.StepImport {
			return
		}
		if last = p; p.Done == 2<<20 && p.Text == "2 MiB imported" {
			see()
		}
	})
	in := io.MultiReader(bytes.NewReader(filled(0xe5, size)), heldReader{seen})
	get(m.Import(t.Context(), d.name, manage.Image{Reader: in, Format: "raw"}, manage.ImportOptions{}))(t)
	if !last.Ended {
		t.Errorf("the last progress of the step is %+v", last)
	}
	r := get(m.Import(t.Context(), d.name, file(t, filled(0xe5, size)), manage.ImportOptions{Replace: true}))(t)
	if len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], "has 2097252 bytes") ||
		!slices.Contains(notices, manage.Notice{Level: manage.LevelWarning, Text: r.Warnings[0]}) {
		t.Errorf("the warnings are %q, and the notices %v; want the partial sector in both", r.Warnings, notices)
	}
	if r.Volume != d.name || r.Size != 2<<20+4096 || r.Format != "raw" || !r.Changed {
		t.Errorf("the result is %+v", r)
	}
}

func TestCreateWarnsOfItsStore(t *testing.T) {
	t.Parallel()
	m, name, o := managerAt(t, api, "h1"), newName(), small(16<<40)
	o.Store = t.TempDir()
	r := get(m.Create(t.Context(), name, o))(t)
	get(m.Delete(t.Context(), name, manage.DeleteOptions{}))(t)
	want := []string{"has room for only", "are in memory"}
	if kind := r.Place.Kind; kind == objects.KindLocal || kind == objects.KindVolatile || kind == objects.KindUnproven {
		want = append(want, "the store is "+r.Place.Text)
	}
	for _, text := range want {
		if !strings.Contains(strings.Join(r.Warnings, "\n"), text) {
			t.Errorf("the warnings %q lack %q", r.Warnings, text)
		}
	}
}
