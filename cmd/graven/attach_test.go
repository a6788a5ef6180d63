package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// A program that was ended because the time was up has nothing to say about the cause.
func TestTimeoutOfAttachNamesItsCause(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a time-out")
	}
	disk.Tool(t, "sh")
	dir := t.TempDir()
	for _, name := range []string{"systemctl", "graven"} {
		e2e.Output(t, "sh", "-c", `printf '#!/bin/sh\ntouch "$0.runs"\nexec sleep 600\n' >"$0" && chmod +x "$0"`, filepath.Join(dir, name))
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for name, call := range map[string]func(context.Context) error{
		"systemctl": func(ctx context.Context) error { return ui.Systemctl(ctx, "start", "v1") },
		"graven":    func(ctx context.Context) error { return servicecmd.HostDisks{}.Detach(ctx, "v1") },
	} {
		ctx, cancel := context.WithCancelCause(t.Context())
		ended, cause := make(chan error, 1), errors.New("the time is up")
		go func() { ended <- call(ctx) }()
		await.Until(t, func() string { return name + " does not run" }, func() bool { _, err := os.Stat(filepath.Join(dir, name+".runs")); return err == nil })
		cancel(cause)
		if err := <-ended; !errors.Is(err, cause) || strings.Contains(err.Error(), "killed") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
