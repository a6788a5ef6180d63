package manager

import (
	"bytes"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/test/await"
)

// restore returns the source that it has confirmed, and the number of warnings.
func (h *testHost) restore(r Restore) (chosen Source, warnings int, err error) {
	r.Warn = func(err error) {
		h.t.Log(err)
		warnings++
	}
	r.Confirm = func(s Source) error {
		chosen = s
		return nil
	}
	err = h.Restore(h.t.Context(), r)
	return chosen, warnings, err
}

func (h *testHost) awaitNoMajority() {
	h.t.Helper()
	await.Until(h.t, "etcd has no leader", func() bool { return !h.hasMajority(h.t.Context(), h.state()) })
}

func (h *testHost) backUp() Backup {
	h.t.Helper()
	b, err := h.SaveBackup(h.t.Context())
	must(h.t, err)
	return b
}

// The two lost members return with their data. They must not form a second majority.
func TestRestoreFromTheLastMember(t *testing.T) {
	skipShort(t)
	h := newSite(t).cluster(3, Policy{})
	_, _, err := h[2].restore(Restore{})
	wantError(t, err, "nothing to restore")
	h[2].backUp()
	h[2].put("k", "after the backup")
	h[0].PowerOff()
	h[1].PowerOff()
	h[2].awaitNoMajority()
	source, _, err := h[2].restore(Restore{})
	must(t, err)
	if got := h[2].get("k"); !source.Member || got != "after the backup" {
		t.Errorf("restored %q from %+v", got, source)
	}
	h[2].put("k", "after the restore")
	h[0].PowerOn()
	h[1].PowerOn()
	h[2].awaitVoters(h...)
	for _, one := range h[:2] {
		if got := one.get("k"); got != "after the restore" || !one.Machine.Has(machine.EtcdFormer) {
			t.Errorf("%s has %q, or has not kept its former data", one.name, got)
		}
	}
}

// All members have lost their data, and the newest backup is damaged. A host has joined since the backups.
func TestRestoreFromAnotherHostsBackup(t *testing.T) {
	skipShort(t)
	s := newSite(t)
	h := s.cluster(3, Policy{})
	for _, one := range h {
		await.Until(t, "the first backup is there", func() bool { return len(one.backups()) > 0 })
	}
	h[0].put("k", "saved")
	spent := h[0].token("h4")
	h[1].ahead.Store(2e9) // the names of backups have whole seconds
	h[1].backUp()
	h[2].ahead.Store(60e9)
	must(t, os.Truncate(h[2].backUp().File, 4096))
	h[0].put("k", "not saved")
	h4 := s.machine("h4")
	must(t, h4.join(spent))
	h4.PowerOff()
	for _, one := range h {
		one.PowerOff()
		must(t, one.Machine.Remove(machine.EtcdHome))
	}
	for _, one := range h {
		one.PowerOn()
	}
	_, _, err := h4.restore(Restore{})
	wantError(t, err, "does not have the authority's key")
	await.Until(t, "the managers are up", func() bool {
		c := h[0].newClient(h[0].ownTrust(), h[0].address, false)
		defer c.close()
		return len(c.survey(t.Context(), []netip.Addr{h[1].address, h[2].address})) == 2
	})
	source, warnings, err := h[0].restore(Restore{})
	must(t, err)
	if got := h[0].get("k"); source.Host != "h2" || warnings != 1 || got != "saved" {
		t.Errorf("restored %q from %+v, with %d warnings", got, source, warnings)
	}
	h[0].awaitVoters(h...)
	wantError(t, s.machine("h4").join(spent), "from before the restore")
	h4.PowerOn()
	await.Until(t, "the cluster knows h4 again", func() bool {
		c, _ := h[0].List(t.Context())
		return slices.ContainsFunc(c.Hosts, func(l Listed) bool { return l.Name == "h4" && l.State == StateUp })
	})
}

func TestRestoreOfAFileIsCheckedAndRepeated(t *testing.T) {
	s := newSite(t)
	h1, foreign := s.cluster(1, Policy{})[0], s.machine("g1")
	must(t, foreign.Init(t.Context(), foreign.setup(), Policy{}))
	h1.put("k", "saved")
	file := filepath.Join(t.TempDir(), "saved")
	h1.ahead.Store(60e9) // so that it does not replace the automatic backup of the same second
	must(t, os.Rename(h1.backUp().File, file))
	h1.put("k", "not saved")
	declined := errors.New("declined")
	if err := h1.Restore(t.Context(), Restore{File: file, Confirm: func(Source) error { return declined }}); !errors.Is(err, declined) {
		t.Errorf("without a confirmation: %v", err)
	}
	for bad, want := range map[string]string{foreign.backUp().File: "another cluster", h1.Machine.Path(machine.CAFile): "not a snapshot", file + "x": "no such file"} {
		_, _, err := h1.restore(Restore{File: bad})
		wantError(t, err, want)
	}
	if got := h1.get("k"); got != "not saved" {
		t.Fatalf("after refused restores, etcd has %q", got)
	}

	h1.PowerOff()
	interrupted := errors.New("interrupted")
	var left atomic.Int32
	h1.Before = func() error {
		if left.Add(-1) == 0 {
			return interrupted
		}
		return nil
	}
	h1.PowerOn()
	left.Store(1)
	_, _, err := h1.restore(Restore{File: file})
	for step := int32(2); errors.Is(err, interrupted) && h1.state().Phase == restoring; step++ {
		left.Store(step)
		_, _, err = h1.restore(Restore{})
	}
	if !errors.Is(err, interrupted) {
		must(t, err)
	}
	h1.awaitVoters(h1)
	if got := h1.get("k"); got != "saved" {
		t.Errorf("etcd has %q", got)
	}
	former, err := os.ReadFile(h1.Machine.Path(machine.EtcdFormer + "/member/snap/db"))
	if err != nil || !bytes.Contains(former, []byte("not saved")) {
		t.Errorf("the data from before the restore is gone: %v", err)
	}
}
