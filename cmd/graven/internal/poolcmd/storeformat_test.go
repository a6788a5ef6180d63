package poolcmd

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

func TestStoreFormat(t *testing.T) {
	t.Parallel()
	graven := cmdtest.Command(func(a *ui.App) *cobra.Command { return NewStore(a) })
	dir := t.TempDir()
	out, errs, status := graven.Output(t, "store", "format", dir, "-o", "json")
	var made storeDisk
	if err := json.Unmarshal([]byte(out), &made); err != nil || status != ui.ExitOK || made.Dir != dir || made.DiskID == "" {
		t.Fatalf("exit status %d, %s%s, %v", status, out, errs, err)
	}
	if out := graven.Must(t, "store", "format", dir); !strings.Contains(out, made.DiskID) { // no agent has used it
		t.Errorf("again: %s", out)
	}
	if out := graven.Must(t, "store", "release", dir); !strings.Contains(out, made.DiskID) {
		t.Errorf("released: %s", out)
	}
	full := t.TempDir()
	if _, errs, status := graven.Output(t, "store", "release", full); status != ui.ExitFailed || !strings.Contains(errs, full+" is no disk of an agent") {
		t.Errorf("release a folder: %d, %s", status, errs)
	}
	if err := os.WriteFile(filepath.Join(full, "photo.jpg"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"photo.jpg": {full}, "create it": {filepath.Join(full, "missing")}, "DIR is missing": {},
	} {
		if _, errs, status := graven.Output(t, append([]string{"store", "format"}, args...)...); status == ui.ExitOK || !strings.Contains(errs, want) {
			t.Errorf("%q: exit status %d, %s; want %q", args, status, errs, want)
		}
	}
}
