package hostcmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/backupcmd"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
)

func (h *host) initTarget(t *testing.T, name string) {
	folder := h.Path(string(targetfile.Default))
	cmdtest.Command(backupcmd.NewTarget).Must(t, "target", "init", name, t.TempDir(), "--targets", folder)
}

func (h *host) createKit(t *testing.T, flags ...string) (has, said string, status int) {
	return h.cluster.Output(t, slices.Concat([]string{"cluster", "kit", "create"}, newKitFile(t), flags)...)
}

// newKitFile returns the path of a kit that does not exist yet, and the flag for its passphrase.
func newKitFile(t *testing.T) []string {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/passphrase", []byte("correct horse battery"), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{filepath.Join(dir, "kit"), "--passphrase-file", dir + "/passphrase"}
}

func (h *host) awaitWholeKit(t *testing.T) {
	t.Helper()
	h.awaitStatus(t, func(s openapi.Status) bool {
		return !slices.ContainsFunc(s.Alarms, func(a openapi.Alarm) bool { return a.Kind == openapi.AlarmKitOutdated })
	})
}

func newCluster(t *testing.T, network hosttest.Network) *host {
	if testing.Short() {
		t.Skip("it waits for the managers' reports")
	}
	t.Parallel()
	h := newHost(t, network, 1)
	h.cluster.Must(t, append([]string{"cluster", "init"}, h.flags...)...)
	return h
}

func TestKitLacksTheTargetOfAnotherHost(t *testing.T) {
	network := hosttest.NewNetwork()
	h1, h2 := newCluster(t, network), newHost(t, network, 2)
	h2.cluster.Must(t, append([]string{"cluster", "join", h1.cluster.Must(t, "cluster", "add", "h2")}, h2.flags...)...)
	h2.initTarget(t, "far")
	h1.awaitKitLacks(t, "target far (only on h2)") // although there is no kit

	if _, said, status := h1.createKit(t); status != 1 || !strings.Contains(said, "target far (only on h2)") {
		t.Errorf("a kit without the target has exit status %d: %s", status, said)
	}
	h2.cluster.Must(t, "cluster", "target", "add", "far")
	h1.awaitKitLacks(t, "target far")
	if has, said, status := h1.createKit(t); status != 0 || !strings.Contains(has, "target far") {
		t.Errorf("the kit has %s, with exit status %d: %s", has, status, said)
	}
	h1.awaitWholeKit(t)
}

func TestRemovalLosesNoOnlyKey(t *testing.T) {
	network := hosttest.NewNetwork()
	h1, h2 := newCluster(t, network), newHost(t, network, 2)
	h2.cluster.Must(t, append([]string{"cluster", "join", h1.cluster.Must(t, "cluster", "add", "h2")}, h2.flags...)...)
	h2.initTarget(t, "far")
	h1.awaitKitLacks(t, "target far (only on h2)")
	h1.wantFailure(t, ui.ExitFailed, "only h2 has target far", "remove", "h2")
	h2.cluster.Must(t, "cluster", "target", "add", "far")
	h1.awaitKitLacks(t, "target far")
	h1.cluster.Must(t, "cluster", "remove", "h2")
}

func TestBackupOfEtcdFailsWithoutItsTarget(t *testing.T) {
	h := newCluster(t, hosttest.NewNetwork())
	h.initTarget(t, "far")
	h.cluster.Must(t, "cluster", "target", "add", "far")
	h.cluster.Must(t, "cluster", "set", "--backup-target", "far")
	file, err := targetfile.Folder(h.Path(string(targetfile.Default))).Read("far")
	if err == nil {
		err = os.Remove(strings.TrimPrefix(file.URL, "file://") + "/key-check")
	}
	if err != nil {
		t.Fatal(err)
	}
	h.wantFailure(t, ui.ExitFailed, "target far has not got it", "backup")
}

func TestKitLacksANewKeyUnderARemovedName(t *testing.T) {
	h := newCluster(t, hosttest.NewNetwork())
	h.initTarget(t, "far")
	h.cluster.Must(t, "cluster", "target", "add", "far")
	h.cluster.Must(t, "cluster", "target", "rm", "far", "--yes")
	h.createKit(t)

	h.initTarget(t, "far")
	if has, _, _ := h.createKit(t); !strings.Contains(has, "target far") {
		t.Fatalf("the kit has %s", has)
	}
	h.initTarget(t, "near")
	h.awaitKitLacks(t, "target near (only on h1)")
	h.createKit(t)
	h.awaitWholeKit(t)
}

func TestPassphraseThatNobodyCanTypeGetsAWarning(t *testing.T) {
	t.Parallel()
	for text, warns := range map[string]bool{
		"correct horse battery\r\n": false, "correct horse\nbattery\n": true,
		strings.Repeat("\x21\x04", 12): true, // Cyrillic in UTF-16
	} {
		var said strings.Builder
		a := app{App: &ui.App{Streams: ui.Streams{In: strings.NewReader(text), Err: &said}}}
		if _, err := a.newPassphrase(t.Context(), "-"); err != nil || (said.Len() > 0) != warns {
			t.Errorf("%q: got %v and %q, want a warning: %t", text, err, &said, warns)
		}
	}
}

func TestNewPassphraseMustBeDecodable(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"Gr\xfc\xdfe aus K\xf6ln": "not in UTF-8", strings.Repeat("a\x00", 12): "like UTF-16",
	} {
		a := app{App: &ui.App{Streams: ui.Streams{In: strings.NewReader(text)}}}
		if _, err := a.newPassphrase(t.Context(), "-"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestKitLacksTheTargetsThatOnlyAgentsHave(t *testing.T) {
	t.Parallel()
	all := []openapi.Target{{Name: "of-a-policy"}, {Name: "lost"}}
	for _, name := range []string{"shared", "unshared", "un"} {
		all = append(all, openapi.Target{Name: name, Daemons: []string{"d1"}})
	}
	has, dropped := []manager.Secret{"target/shared"}, []manager.Secret{"target/lost"}
	got := strayTargets(all, has, dropped, []string{"target unshared (only on h2)"})
	if len(got) != 2 || !strings.HasPrefix(got[0], "target lost") || !strings.HasPrefix(got[1], "target un (only in") {
		t.Errorf("the kit lacks %q", got)
	}
	if got := strayTargets(all[:1], nil, []manager.Secret{manager.UnlistedKeys}, nil); len(got) != 1 {
		t.Errorf("after a kit of 0.11.0, the kit lacks %q", got)
	}
}

// All hosts have the keys, so one fire destroys them.
func TestKeysOnAllHostsNeedAKit(t *testing.T) {
	h := newCluster(t, hosttest.NewNetwork())
	h.initTarget(t, "far")
	if _, said, _ := h.cluster.Output(t, "cluster", "target", "add", "far"); !strings.Contains(said, "kit create") {
		t.Errorf("the command does not name the last step: %s", said)
	}
	h.createKey(t, "first")
	h.awaitKitLacks(t, "master key first, target far")
	h.createKit(t)
	h.awaitWholeKit(t)
}
