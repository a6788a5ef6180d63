package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/openapi"
)

func TestCopyMovesUnderLoad(t *testing.T) {
	skipShort(t)
	h := &copiesLoad{&torture{site: newSite(t, 0), program: "graven", random: rand.New(rand.NewPCG(1, 0)), sockets: t.TempDir(), flags: []string{"--hostname", "d5"}}}
	for range 4 {
		h.addAgent(true)
	}
	h.until("the disks are known", func() bool { return len(h.disks()) == 4 })
	h.begin(2, "--store", "cluster://")
	h.putObjects()
	stays, from := h.copies("v1")[0].DaemonID, h.copies("v1")[1].DaemonID
	to := h.others(stays, from)[0]
	if task := shown[openapi.OperatorStatus](h.site, "volume", "copy", "move", "v1", from, "--to", to); task.State != openapi.OperatorDone {
		t.Errorf("%+v", task)
	}
	h.awaitCopies("v1", stays, to)

	h.graven("volume", "set", "v1", "--locality", " OFF")
	if !h.show().volume("v1").NoLocality {
		t.Error("locality is on")
	}
	h.graven("volume", "set", "v1", "--locality", "on")
	near := h.addAgent(true)
	h.graven("operator", "limits", "--grace", "2s")
	h.until("a copy has followed the gateway", func() bool {
		holders := strings.Fields(h.holders("v1"))
		return len(holders) == 2 && slices.Contains(holders, near.ID)
	})
	h.stopGateway()
	h.compareStored()
}

// The old hosts run the last release, so its agents carry out the moves.
func TestNewHostGetsItsShare(t *testing.T) {
	skipShort(t)
	h := &copiesLoad{&torture{site: newSite(t, 0)}}
	for range 3 {
		a := h.addAgent(true, "--pool-size", "640MiB", "--store-size", "128MiB")
		h.up()
		h.ok(a.Stop())
		a.Use(releasedProgram(t, release.Last().Version))
		h.ok(a.Start())
	}
	h.until("the disks are known", func() bool { return len(h.disks()) == 3 })
	image, data := filepath.Join(t.TempDir(), "disk.raw"), make([]byte, 5<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	h.ok(os.WriteFile(image, data, 0o600))
	const volumes = 8
	for i := range volumes {
		h.graven("volume", "create", fmt.Sprint("v", i), "--from", image, "--capacity", "64MiB")
	}
	h.addAgent(true, "--pool-size", "640MiB", "--store-size", "64MiB", "--store-weight", "2")
	h.until("the new disk is known", func() bool { return len(h.disks()) == 4 })
	h.graven("operator", "limits", "--grace", "3s")
	tasks := func(filter ...string) []openapi.OperatorStatus {
		return shown[openapi.OperatorList](h.site, append([]string{"operator", "ls"}, filter...)...).Items
	}
	var disks, pools []float64
	isEven := func() bool {
		disks, pools = nil, nil
		for _, d := range h.show().daemons() {
			disks, pools = append(disks, float64(d.Store.VolumeCount)*5/128), append(pools, float64(d.ReservedBytes)/float64(d.CapacityBytes))
		}
		return isWithin(disks, 0.05) && isWithin(pools, 0.05) && len(tasks("--state", "running")) == 0
	}
	for moves := 0; !isEven(); moves = len(tasks("--state", "done")) {
		await.Until(t, func() string { return fmt.Sprint(disks, pools, h.graven("operator", "ls")) }, func() bool {
			return isEven() || len(tasks("--state", "done")) > moves
		})
	}
	for _, o := range tasks() {
		if o.Reason == openapi.ReasonBalance && (o.State != openapi.OperatorDone || o.To != "d4") {
			t.Errorf("a needless move: %+v", o)
		}
	}
	if s := shown[openapi.Space](h.site, "df"); s.PromisedBytes != volumes*5<<20 || s.StoredBytes < s.PromisedBytes || s.SizeBytes != 448<<20 || s.HostLoss.NoRoomCount > 0 {
		t.Errorf("%+v", s)
	}
	if text := h.graven("df"); strings.Count(text, "[#") != 4 {
		t.Errorf("not each disk has a bar:\n%s", text)
	}
	t.Logf("disks %.3f, pools %.3f\n%s", disks, pools, h.graven("operator", "ls"))
	for i := range volumes {
		h.graven("volume", "snapshot", "create", fmt.Sprint("v", i, "@s"))
		if !strings.HasPrefix(h.graven("volume", "export", fmt.Sprint("v", i, "@s"), "--format", "raw"), string(data)) {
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
