package poolcmd

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

// twoReplicas makes a pool in a folder of its own, with two replicas of one log.
func twoReplicas(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	p, err := pmemlog.CreateFilePool(filepath.Join(dir, "pool"), pmemlog.FormatOptions{PoolID: format.ID{1}, Size: 1 << 20, Replicas: 4})
	if err != nil {
		t.Fatal(err)
	}
	for b := byte(0xa1); b <= 0xa2; b++ {
		if _, err := p.Create(pmemlog.Spec{Cluster: format.ID{2}, Log: format.ID{3}, Replica: format.ID{b}, Capacity: 4096}); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestPoolExportOfAnAmbiguousLog(t *testing.T) {
	t.Parallel()
	dir := twoReplicas(t)
	for _, text := range []string{format.ID{3}.String(), "A"} {
		var out, errs bytes.Buffer
		if code := cmdtest.Command(New).Run(t.Context(), []string{"pool", "export", dir, text}, ui.Streams{In: strings.NewReader(""), Out: &out, Err: &errs}); code != ui.ExitFailed {
			t.Errorf("%s: status %d", text, code)
		}
		if got := errs.String(); out.Len() > 0 || !strings.Contains(got, "matches 2 replicas in") || !strings.Contains(got, format.ID{0xa2}.String()) {
			t.Errorf("%s: %s%s", text, out.String(), got)
		}
	}
	var errs bytes.Buffer
	if code := cmdtest.Command(New).Run(t.Context(), []string{"pool", "export", dir, "a1"}, ui.Streams{In: strings.NewReader(""), Out: io.Discard, Err: &errs}); code != ui.ExitOK {
		t.Errorf("the beginning of one ID: status %d: %s", code, errs.String())
	}
}

// TestPoolRemoveFromPersistentMemory: the pool is opened on the medium that it was
// made on.
func TestPoolRemoveFromPersistentMemory(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "pool")
	p, err := pmemlog.CreatePMemPool(path, pmemlog.FormatOptions{PoolID: format.ID{1}, Size: 1 << 20, Replicas: 4}, pmemlog.DurabilityMsync)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Create(pmemlog.Spec{Cluster: format.ID{2}, Log: format.ID{3}, Replica: format.ID{0xa1}, Capacity: 4096}); err != nil {
		t.Fatal(err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	args := []string{"pool", "remove", path, "a1", "--yes", "--durability", "msync"}
	if code := cmdtest.Command(New).Run(t.Context(), args, ui.Streams{In: strings.NewReader(""), Out: &out, Err: &errs}); code != ui.ExitOK || !strings.Contains(out.String(), "removed replica a1") {
		t.Errorf("status %d: %s%s", code, out.String(), errs.String())
	}
}

func TestWriteNewLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "out")
	full := errors.New("disk is full")
	if err := writeNew(path, func(w io.Writer) error {
		_, _ = io.WriteString(w, "half")
		return full
	}); !errors.Is(err, full) {
		t.Errorf("%v", err)
	}
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("left behind: %v", err)
	}
}
