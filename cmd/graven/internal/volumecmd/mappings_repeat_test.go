package volumecmd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/test/disk"
)

// One operator wants to see the host's lines, while another one unmaps the volume.
func TestMapWithoutAnNQNBeginsNoMapping(t *testing.T) {
	s := newMappedSite(t)
	s.mapTo("v", "h7", "")
	api, err := url.Parse(s.URL)
	s.ok(nil, err)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			if _, err := s.m.Unmap(r.Context(), "v", "h7"); err != nil {
				t.Error(err)
			}
		}
		httputil.NewSingleHostReverseProxy(api).ServeHTTP(w, r)
	}))
	defer relay.Close()

	_, said, status := cmdtest.Command(New).Output(t, "volume", "map", "v", "h7", "--api", relay.URL)
	if status == 0 || !strings.Contains(said, "--host-nqn") {
		t.Errorf("exit status %d: %s", status, said)
	}
	if all, err := s.m.Find(t.Context(), "v"); err != nil || len(mappedClients(all)) > 0 {
		t.Errorf("the volume is mapped again: %v", err)
	}
}

func TestMapTellsOfAMappingThatStaysWithoutAKey(t *testing.T) {
	s := newMappedSite(t)
	line := "volume map v h7 --host-nqn " + nqnOf("h7")
	if _, said, status := s.try(line + " --no-key"); status != 0 || said != "" {
		t.Errorf("with --no-key: exit status %d: %s", status, said)
	}
	if _, said, status := s.try(line); status != 0 || !strings.Contains(said, "has no key") {
		t.Errorf("without --no-key: exit status %d: %q", status, said)
	}
}

// The host may run the line late, when it has also connected a later mapping. An eviction prints no line, and the
// first unmap may have timed out, so a repetition prints the same one.
func TestUnmapSaysHowToDisconnectAllMappings(t *testing.T) {
	s := newMappedSite(t)
	m := s.mapTo("v", "h7", "")
	out, _, _ := s.try("volume unmap v h7")
	if _, again, _ := s.try("volume unmap v h7"); !strings.HasSuffix(again, out[strings.Index(out, "grep"):]) {
		t.Errorf("the repetition prints %q, want the line of %q", again, out)
	}
	later := s.mapTo("v", "h7", "")
	line := regexp.MustCompile(`.*nvme disconnect.*`).FindString(out)
	if line == "" {
		t.Fatalf("no line disconnects the host:\n%s", out)
	}

	disk.Tool(t, "xargs")
	folder := t.TempDir()
	another := strings.Replace(m.SubsystemNqn, s.find("v").VolumeID, uuid.NewString(), 1)
	for i, subsystem := range []string{another, m.SubsystemNqn, m.SubsystemNqn, later.SubsystemNqn} {
		controller := filepath.Join(folder, fmt.Sprint("nvme", i))
		s.ok(nil, os.Mkdir(controller, 0o700))
		s.ok(nil, os.WriteFile(controller+"/subsysnqn", []byte(subsystem+"\n"), 0o600))
	}
	line = strings.NewReplacer("/sys/class/nvme", folder, "nvme disconnect -n", "echo").Replace(line)
	got, err := exec.CommandContext(t.Context(), disk.Tool(t, "sh"), "-c", line).CombinedOutput()
	want := []string{m.SubsystemNqn, later.SubsystemNqn}
	slices.Sort(want)
	if !slices.Equal(slices.Sorted(strings.FieldsSeq(string(got))), want) || err != nil {
		t.Errorf("%s disconnects %q: %v", line, got, err)
	}
}
