package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// IdleSite has three agents, and the disks of d1 and d2 have the copies of its volumes, which no gateway serves.
type IdleSite struct{ *CopiesSite }

// NewIdleSite returns a site without volumes.
func NewIdleSite(t *testing.T, lease time.Duration) IdleSite {
	t.Helper()
	h := IdleSite{&CopiesSite{&VolumeSite{Site: NewSite(t, lease, 0)}}}
	for i := range 3 {
		h.StartAgent(i < 2)
	}
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
	return h
}

// Written creates a volume of 32 MiB, and returns what it has written at its beginning.
func (h IdleSite) Written(volume string, n int) []byte {
	h.T.Helper()
	h.Graven("volume", "create", volume, "--size", "32MiB", "--capacity", "64MiB", "--store", "cluster://")
	return h.Overwrite(volume, n)
}

// Overwrite imports n random bytes at a volume's beginning, and returns them.
func (h IdleSite) Overwrite(volume string, n int) []byte {
	h.T.Helper()
	content, image := RandomBytes(uint64(n), n), filepath.Join(h.T.TempDir(), "image")
	h.OK(os.WriteFile(image, content, 0o600))
	h.OK(os.Truncate(image, 32<<20))
	h.Graven("volume", "import", volume, image, "--yes")
	return content
}

// Has checks that a volume begins with these bytes. It takes the snapshot now.
func (h IdleSite) Has(volume string, want []byte) {
	h.T.Helper()
	out := filepath.Join(h.T.TempDir(), "out")
	h.Graven("volume", "snapshot", "create", volume+"@now")
	h.Graven("volume", "export", volume+"@now", "--format", "raw", "--out", out)
	got, err := os.ReadFile(out)
	h.OK(err)
	Compare(h.T, got[:len(want)], want)
}

// Fails runs a command that has to fail with a text.
func (h IdleSite) Fails(text string, args ...string) string {
	h.T.Helper()
	out, errs, status := Run(h.T, nil, append(args, "--api", h.API)...)
	if status == ExitOK || !strings.Contains(errs, text) {
		h.T.Fatalf("graven %s: exit status %d, want a failure with %q\n%s%s", strings.Join(args, " "), status, text, out, errs)
	}
	return out
}
