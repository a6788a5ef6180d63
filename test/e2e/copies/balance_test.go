package copies

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

func TestCopyMovesUnderLoad(t *testing.T) {
	e2e.Long(t)
	h := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.LongLease, 0), Program: "graven", Random: rand.New(rand.NewPCG(1, 0)), Sockets: t.TempDir(), Flags: []string{"--hostname", "d5"}}}
	for range 4 {
		h.StartAgent(true)
	}
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 4 })
	h.Begin(2, "--store", "cluster://")
	h.PutObjects()
	stays, from := h.Copies("v1")[0].DaemonID, h.Copies("v1")[1].DaemonID
	to := h.Others(stays, from)[0]
	if task := e2e.Shown[openapi.OperatorStatus](h.Site, "volume", "copy", "move", "v1", from, "--to", to); task.State != openapi.OperatorDone {
		t.Errorf("%+v", task)
	}
	h.AwaitCopies("v1", stays, to)

	h.Graven("volume", "set", "v1", "--locality", " OFF")
	if !h.Show().Volume("v1").NoLocality {
		t.Error("locality is on")
	}
	h.Graven("volume", "set", "v1", "--locality", "on")
	near := h.StartAgent(true)
	h.Graven("operator", "limits", "--grace", "2s")
	h.Until("a copy has followed the gateway", func() bool {
		holders := strings.Fields(h.Holders("v1"))
		return len(holders) == 2 && slices.Contains(holders, near.ID)
	})
	h.StopGateway()
	h.CompareStored()
}

func TestNewHostGetsItsShare(t *testing.T) {
	e2e.Long(t)
	h := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.LongLease, 0)}}
	for range 3 {
		h.StartAgent(true, "--pool-size", "640MiB", "--store-size", "128MiB")
	}
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 3 })
	image, data := filepath.Join(t.TempDir(), "disk.raw"), make([]byte, 5<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	h.OK(os.WriteFile(image, data, 0o600))
	const volumes = 8
	for i := range volumes {
		h.Graven("volume", "create", fmt.Sprint("v", i), "--from", image, "--capacity", "64MiB")
	}
	h.StartAgent(true, "--pool-size", "640MiB", "--store-size", "64MiB", "--store-weight", "2")
	h.Until("the new disk is known", func() bool { return len(h.Disks()) == 4 })
	h.Graven("operator", "limits", "--grace", "3s")
	tasks := func(filter ...string) []openapi.OperatorStatus {
		return e2e.Shown[openapi.OperatorList](h.Site, append([]string{"operator", "ls"}, filter...)...).Items
	}
	var disks, pools []float64
	isEven := func() bool {
		disks, pools = nil, nil
		for _, d := range h.Show().Daemons() {
			disks, pools = append(disks, float64(d.Store.VolumeCount)*5/128), append(pools, float64(d.ReservedBytes)/float64(d.CapacityBytes))
		}
		return isWithin(disks, 0.05) && isWithin(pools, 0.05) && len(tasks("--state", "running")) == 0
	}
	for moves := 0; !isEven(); moves = len(tasks("--state", "done")) {
		await.Until(t, func() string { return fmt.Sprint(disks, pools, h.Graven("operator", "ls")) }, func() bool {
			return isEven() || len(tasks("--state", "done")) > moves
		})
	}
	for _, o := range tasks() {
		if o.Reason == openapi.ReasonBalance && (o.State != openapi.OperatorDone || o.To != "d4") {
			t.Errorf("a needless move: %+v", o)
		}
	}
	if s := e2e.Shown[openapi.Space](h.Site, "df"); s.PromisedBytes != volumes*5<<20 || s.StoredBytes < s.PromisedBytes || s.SizeBytes != 448<<20 || s.HostLoss.NoRoomCount > 0 {
		t.Errorf("%+v", s)
	}
	if text := h.Graven("df"); strings.Count(text, "[#") != 4 {
		t.Errorf("not each disk has a bar:\n%s", text)
	}
	t.Logf("disks %.3f, pools %.3f\n%s", disks, pools, h.Graven("operator", "ls"))
	for i := range volumes {
		h.Graven("volume", "snapshot", "create", fmt.Sprint("v", i, "@s"))
		if !strings.HasPrefix(h.Graven("volume", "export", fmt.Sprint("v", i, "@s"), "--format", "raw"), string(data)) {
			t.Errorf("volume v%d has changed", i)
		}
	}
}

// isWithin reports whether all values are near their mean.
func isWithin(values []float64, distance float64) bool {
	mean := 0.0
	for _, v := range values {
		mean += v / float64(len(values))
	}
	return !slices.ContainsFunc(values, func(v float64) bool { return math.Abs(v-mean) > distance })
}
