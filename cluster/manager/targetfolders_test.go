package manager

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/test/await"
)

// writable returns the values of ReadWritePaths in the drop-in for targets.
func (h *testHost) writable() string {
	text, _ := h.Machine.Read(machine.TargetsDropIn)
	var paths []string
	for line := range strings.Lines(string(text)) {
		if path, ok := strings.CutPrefix(strings.TrimSpace(line), "ReadWritePaths="); ok {
			paths = append(paths, path)
		}
	}
	return strings.Join(paths, " ")
}

func TestAgentsMayWriteToFoldersOfTargets(t *testing.T) {
	skipShort(t)
	s := newSite(t)
	h1 := s.cluster(1, DefaultPolicy())[0]
	nas, bucket := newTargetFile(t), newTargetFile(t)
	nas.URL, bucket.URL = "file:///mnt/my%20%22nas%22/100%25", "s3://bucket"
	wantWritable := func(h *testHost, want string) {
		t.Helper()
		if got := h.writable(); got != want {
			t.Fatalf("the agent of %s may write to %s, want %s", h.name, got, want)
		}
	}
	h1.give(Target.Named("bucket"), bucket.Encode())
	h1.give(Target.Named("nas"), nas.Encode())
	wantWritable(h1, `"-/mnt/my \"nas\"/100%%"`)

	h2 := s.add(h1, "h2")
	await.Until(t, "a new host has the line", func() bool { return h2.writable() == h1.writable() })
	nas.URL = "/srv/nas"
	h1.give(Target.Named("nas"), nas.Encode())
	wantWritable(h2, `"-/srv/nas"`)

	must(t, os.MkdirAll(h2.Machine.Path("/srv/nas"), 0o755))
	await.Until(t, "the running agent gets a folder that has appeared", func() bool {
		return slices.Equal(h2.Allowed(), []string{"/srv/nas"})
	})
	if got, starts := h1.Allowed(), h2.Starts(machine.AgentUnit); len(got) > 0 || starts != 1 {
		t.Errorf("a host without the folder has mounted %q, and an agent was started %d times", got, starts)
	}

	h1.dismiss(h2, false)
	h2.awaitLeft()
	wantWritable(h2, "")
	_, err := h1.TakeSecret(t.Context(), Target.Named("nas"))
	must(t, err)
	wantWritable(h1, "")
}
