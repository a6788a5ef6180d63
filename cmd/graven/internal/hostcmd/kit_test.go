package hostcmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/backupcmd"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
)

func (h *host) createKey(t *testing.T, name string) {
	cmdtest.Command(func(a *ui.App) *cobra.Command {
		return NewMasterKey(a, func() (*machine.Machine, error) { return h.Machine, nil })
	}).Must(t, "master-key", "create", name)
}

func (h *host) awaitKitLacks(t *testing.T, text string) {
	t.Helper()
	h.awaitStatus(t, func(s openapi.Status) bool {
		i := slices.IndexFunc(s.Alarms, func(a openapi.Alarm) bool { return a.Kind == openapi.AlarmKitOutdated })
		return i >= 0 && s.Alarms[i].Detail == "the recovery kit lacks "+text
	})
}

func TestKitBringsAClusterBack(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for the services and the reports of three clusters")
	}
	t.Parallel()
	network, safe := hosttest.NewNetwork(), t.TempDir()
	kit := filepath.Join(safe, "site.kit")
	passphrase := func(text string) string {
		file := filepath.Join(t.TempDir(), "passphrase")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return "--passphrase-file=" + file
	}
	right := passphrase("\ufeffcorrect horse battery\r\n")

	lost := newHost(t, network, 1)
	lost.cluster.Must(t, append([]string{"cluster", "init", "--backup-every=1h"}, lost.flags...)...)
	cmdtest.Command(backupcmd.NewTarget).Must(t, "target", "init", "far", t.TempDir(), "--targets", safe)
	lost.wantFailure(t, ui.ExitFailed, `has no target "far"`, "set", "--backup-target", "far")
	lost.cluster.Must(t, "cluster", "target", "add", targetfile.Folder(safe).Path("far"))
	lost.cluster.Must(t, "cluster", "set", "--backup-target", "far")
	lost.createKey(t, "first")
	lost.cluster.Must(t, "cluster", "kit", "create", kit, right)
	lost.createKey(t, "later")
	lost.awaitKitLacks(t, "master key later")
	lost.cluster.Must(t, "cluster", "backup")
	lost.PowerOff()

	same := func(h *host, files ...string) bool {
		return !slices.ContainsFunc(files, func(file string) bool {
			got, _ := h.Read(file)
			want, _ := lost.Read(file)
			return string(got) != string(want)
		})
	}
	kept := []string{machine.CAFile, masterkey.DefaultFolder.Path("first"), targetfile.Default.Path("far")}
	restored := newHost(t, network, 2)
	restored.wantFailure(t, ui.ExitFailed, "does not open", "init", "--kit", kit, passphrase("wrong horse"))
	restored.wantFailure(t, ui.ExitFailed, "no recovery kit", "init", "--kit", targetfile.Folder(safe).Path("far"))
	line := append([]string{"cluster", "restore", "--kit", kit, passphrase("correct horse battery"), "--yes"},
		restored.flags...)
	_, said, status := restored.cluster.Output(t, line...)
	if status != 0 || !strings.Contains(said, "lacks the newest file of master key later") || !same(restored, kept...) {
		t.Fatalf("the restore has exit status %d, or other files: %s", status, said)
	}
	restored.PowerOff()

	fresh := newHost(t, network, 3)
	for range 2 {
		fresh.cluster.Must(t, append([]string{"cluster", "init", "--kit", kit, right}, fresh.flags...)...)
	}
	revoked, _ := fresh.Read(machine.CAFile + ".revoked")
	if !same(fresh, kept...) || same(fresh, machine.EtcdCAFile) || !strings.Contains(string(revoked), "host name=h1") {
		t.Errorf("the new cluster lacks a file, has etcd's former authority, or accepts h1: %s", revoked)
	}
	settings := fresh.cluster.Must(t, "cluster", "set")
	if !strings.Contains(settings, "far") || !strings.Contains(settings, "1h") {
		t.Errorf("the settings are %s", settings)
	}
	fresh.awaitKitLacks(t, "host h3, this cluster's authority")
}
