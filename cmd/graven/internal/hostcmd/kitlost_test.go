package hostcmd

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/internal/volumes/targetfile"
)

func (h *host) shareTarget(t *testing.T, name string) {
	h.initTarget(t, name)
	h.cluster.Must(t, "cluster", "target", "add", name)
}

func (h *host) loseTarget(t *testing.T, name string) {
	if err := os.Remove(targetfile.Folder(h.Path(string(targetfile.Default))).Path(name)); err != nil {
		t.Fatal(err)
	}
}

// wantLost makes a kit, which must warn of exactly these targets.
func (h *host) wantLost(t *testing.T, want string, flags ...string) {
	t.Helper()
	_, said, _ := h.createKit(t, flags...)
	var lost []string
	for _, found := range regexp.MustCompile(`lacks a key of target (\S+)`).FindAllStringSubmatch(said, -1) {
		lost = append(lost, found[1])
	}
	if strings.Join(lost, " ") != want || (want != "" && strings.Contains(said, "delete older kits")) {
		t.Errorf("the kit must warn of %q, and says: %s", want, said)
	}
}

func TestNewKitSaysWhatOnlyAnOlderKitHas(t *testing.T) {
	h := newCluster(t, hosttest.NewNetwork())
	h.shareTarget(t, "lost") // a former removal of the name is of another key
	h.cluster.Must(t, "cluster", "target", "rm", "lost", "--yes")
	h.initTarget(t, "lost")
	h.shareTarget(t, "removed")
	h.shareTarget(t, "replaced")
	if _, said, _ := h.createKit(t); !strings.Contains(said, "delete older kits") {
		t.Errorf("the first kit says: %s", said)
	}

	h.cluster.Must(t, "cluster", "target", "rm", "removed", "--yes")
	h.cluster.Must(t, "cluster", "target", "rm", "replaced", "--yes")
	h.shareTarget(t, "replaced")
	h.loseTarget(t, "lost")
	h.wantLost(t, "lost")

	h.shareTarget(t, "lost")
	h.wantLost(t, "lost")
	h.cluster.Must(t, "cluster", "target", "rm", "lost", "--yes")
	h.wantLost(t, "lost")
}

func TestKitForgetsOnlyNamedKeysOfWhichItHasWarned(t *testing.T) {
	h := newCluster(t, hosttest.NewNetwork())
	h.initTarget(t, "trial")
	h.initTarget(t, "offsite")
	h.wantLost(t, "")
	h.loseTarget(t, "trial")
	h.loseTarget(t, "offsite")
	h.wantLost(t, "offsite trial", "--forget-lost", "trial")
	h.wantLost(t, "offsite", "--forget-lost", "trial")
	h.wantLost(t, "offsite")
}

func TestNewClusterKnowsWhatOnlyAnOlderKitHas(t *testing.T) {
	network := hosttest.NewNetwork()
	h := newCluster(t, network)
	h.initTarget(t, "archive")
	h.wantLost(t, "")
	h.loseTarget(t, "archive")
	kit := newKitFile(t)
	h.cluster.Must(t, append([]string{"cluster", "kit", "create"}, kit...)...)
	h.PowerOff()

	fresh := newHost(t, network, 2)
	fresh.cluster.Must(t, slices.Concat([]string{"cluster", "init", "--kit"}, kit, fresh.flags)...)
	fresh.wantLost(t, "archive")
}
