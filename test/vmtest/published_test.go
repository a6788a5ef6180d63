package vmtest

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

// packetsSent is how many packets the RDMA card has sent.
func packetsSent(t *testing.T) int {
	t.Helper()
	text, err := os.ReadFile("/sys/class/infiniband/rxe0/ports/1/hw_counters/sent_pkts")
	must(t, err)
	n, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(t, err)
	return n
}

// The client speaks only TCP. The pool is volatile, since no module holds a volume's log.
func TestPublishedVolumeIsWrittenByRDMA(t *testing.T) {
	needMachine(t)
	c := startCluster(t, t.TempDir(), 0)
	const proxy = "127.0.0.1:10809"
	a, err := c.AddAgent("d0", 96<<20, true, "--media", "volatile", "--listen", os.Getenv("GRAVEN_TEST_CARD")+":7100", "--insecure",
		"--nbd-listen", proxy, "--job-store", "/disk/store")
	must(t, err)
	must(t, os.MkdirAll("/disk/store", 0o700))
	must(t, a.Start())
	await.NoError(t, func() error {
		var all openapi.DaemonList
		if must(t, json.Unmarshal(c.graven(t, "daemon", "ls", "--state", "up", "-o", "json"), &all)); len(all.Items) == 0 {
			return fmt.Errorf("daemon %s is not up", a.ID)
		}
		return nil
	})
	c.graven(t, "volume", "create", "v1", "--size", "16MiB", "--capacity", "64MiB", "--replicas", "1", "--media", "volatile", "--store", "/disk/store")
	c.graven(t, "volume", "publish", "v1")

	conn, err := net.Dial("tcp", proxy)
	must(t, err)
	link, err := nbd.NewLink(t.Context(), conn, "v1")
	must(t, err)
	client := latewrites.Conn{Conn: link}
	const writes = 50
	before := packetsSent(t)
	for i := range writes {
		must(t, client.Put(i, uint64(i)))
	}
	if sent := packetsSent(t) - before; sent < writes {
		t.Errorf("the card has sent %d packets for %d writes", sent, writes)
	}
	if got, err := client.Get(7); got != 7 || err != nil {
		t.Errorf("block 7 has %d: %v", got, err)
	}
	client.Disconnect()
	c.graven(t, "volume", "unpublish", "v1")
}
