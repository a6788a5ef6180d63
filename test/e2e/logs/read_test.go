package logs

import (
	"bytes"
	"io"
	"os/exec"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// A reader keeps no writer out, however slow it is, and still gets all that was there.
func TestSlowReaderKeepsNobodyOut(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", "16MiB", "--api", c.API)
	data := e2e.RandomBytes(7, 6<<20)
	if _, errs, status := e2e.Run(t, bytes.NewReader(data), "log", "append", "l1", "-", "--api", c.API); status != 0 {
		t.Fatalf("append: exit status %d\n%s", status, errs)
	}
	reader := exec.Command("graven", "log", "read", "l1", "--api", c.API)
	out, err := reader.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := reader.Start(); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 4096)
	if _, err := io.ReadFull(out, got); err != nil {
		t.Errorf("the reader writes nothing: %v", err)
	}
	if _, errs, status := e2e.Run(t, bytes.NewReader([]byte("more")), "log", "append", "l1", "-", "--api", c.API); status != 0 {
		t.Errorf("append beside a slow reader: exit status %d\n%s", status, errs)
	}
	rest, err := io.ReadAll(out)
	if err != nil {
		t.Error(err)
	}
	if err := reader.Wait(); err != nil {
		t.Errorf("the reader: %v", err)
	}
	e2e.Compare(t, append(got, rest...), data)
}
