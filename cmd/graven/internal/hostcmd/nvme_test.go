package hostcmd

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/nvmehost"
)

// A mapping needs a gateway's process, so the walk of the pages on volumes tries --nvme off beside a mapping.
func TestClusterTurnsNVMeOnAndOff(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for the hosts to follow")
	}
	t.Parallel()
	network := hosttest.NewNetwork()
	h1, h2 := newHost(t, network, 1), newHost(t, network, 2)
	listens := func(host int) bool {
		_, err := nvmehost.Discover(netip.AddrPortFrom(network.Address(host), h1.Ports.NVMe).String(), "nqn.h7")
		return err == nil
	}
	h1.cluster.Must(t, append([]string{"cluster", "init"}, h1.flags...)...)
	h1.wantFailure(t, ui.ExitUsage, "must be on or off", "set", "--nvme", "maybe")
	if listens(1) {
		t.Error("the listener is on by default")
	}
	h1.cluster.Must(t, "cluster", "set", "--nvme", "On")
	if !listens(1) {
		t.Error("the command has not waited for the listener")
	}

	h2.cluster.Must(t, append([]string{"cluster", "join", h1.cluster.Must(t, "cluster", "add", "h2")}, h2.flags...)...)
	await.Until(t, "a new host listens", func() bool { return listens(2) })
	h2.cluster.Must(t, "cluster", "set", "--nvme", "off")
	if listens(1) || listens(2) {
		t.Error("the command has not waited for the end of the listeners")
	}
}

func TestSetNamesAHostWhosePortAnotherTargetHas(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits until the command gives up")
	}
	t.Parallel()
	network := hosttest.NewNetwork()
	h1 := newHost(t, network, 1)
	other, err := net.Listen("tcp", netip.AddrPortFrom(network.Address(1), h1.Ports.NVMe).String())
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	h1.cluster.Must(t, append([]string{"cluster", "init"}, h1.flags...)...)
	for value, warns := range map[string]bool{"on": true, "off": false} {
		_, said, status := h1.cluster.Output(t, "cluster", "set", "--nvme", value)
		if status != 0 || strings.Contains(said, "warning: host h1") != warns {
			t.Errorf("--nvme %s: exit status %d: %q", value, status, said)
		}
	}
}
