package manager

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/hostreport"
	"github.com/gravenio/graven/test/await"
)

func TestEtcdIsSavedDailyOnSeveralHosts(t *testing.T) {
	h := newSite(t).cluster(2, Policy{})
	for day := range time.Duration(keptBackups + 2) {
		for _, one := range h {
			one.ahead.Store(int64(day * 25 * time.Hour))
			await.Until(t, "the day's backup is there", func() bool {
				saved := one.backups()
				return len(saved) == min(int(day)+1, keptBackups) && one.now().Sub(saved[0].Time) < time.Hour
			})
		}
	}
	key, err := h[1].clusterKey()
	must(t, err)
	newest := h[1].backups()[0].File
	if saved, err := inspect(newest, key); err != nil || len(saved.hosts()) != 2 {
		t.Errorf("the backup has %+v: %v", saved.records, err)
	}
	if info, err := os.Stat(newest); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the backup is not for root only: %v", err)
	}
}

func FuzzCopySnapshot(f *testing.F) {
	f.Add([]byte("a database"), 3)
	f.Add(bytes.Repeat([]byte("long"), 100), 401)
	f.Fuzz(func(t *testing.T, content []byte, at int) {
		sum := sha256.Sum256(content)
		whole := slices.Concat(content, sum[:])
		var out bytes.Buffer
		if err := copySnapshot(&out, iotest.HalfReader(iotest.DataErrReader(bytes.NewReader(whole)))); err != nil || !bytes.Equal(out.Bytes(), whole) {
			t.Errorf("a whole snapshot: %v", err)
		}
		at = int(uint(at) % uint(len(whole)))
		if err := copySnapshot(io.Discard, iotest.OneByteReader(bytes.NewReader(whole[:at]))); !errors.Is(err, errDamagedSnapshot) {
			t.Errorf("cut off at %d: %v", at, err)
		}
		whole[at]++
		if err := copySnapshot(io.Discard, bytes.NewReader(whole)); !errors.Is(err, errDamagedSnapshot) {
			t.Errorf("changed at %d: %v", at, err)
		}
	})
}

func (h *testHost) fillEtcd(key func() string) {
	h.t.Helper()
	etcd := h.etcdClient()
	await.Until(h.t, "etcd is full", func() bool {
		_, err := etcd.Put(h.t.Context(), key(), strings.Repeat("x", 1<<20))
		return err != nil && strings.Contains(err.Error(), "space exceeded")
	})
}

func TestFullEtcdIsDefragmentedAndTakesWritesAgain(t *testing.T) {
	skipShort(t)
	t.Parallel()
	for name, up := range map[string]int{"all are up": 3, "one is lost": 2} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.etcd = "quota-backend-bytes: 25000000\n"
			h := s.cluster(3, Policy{})
			for _, lost := range h[up:] {
				lost.PowerOff()
			}
			h[0].fillEtcd(func() string { return "k" })
			for _, one := range h[:up] {
				await.Until(t, one.name+" is defragmented", func() bool {
					status, err := one.statusOf(t.Context(), member{Address: one.address})
					return err == nil && status.DbSize < leastFreed
				})
			}
			h[0].put("k", "v")
			for _, lost := range h[up:] {
				h[0].dismiss(lost, true)
			}
			h[0].awaitVoters(h[:up]...)
		})
	}
}

// It follows the troubleshooting guide.
func TestEtcdThatStaysFullGetsAHigherQuota(t *testing.T) {
	skipShort(t)
	s := newSite(t)
	s.etcd = "quota-backend-bytes: 25000000\n"
	h := s.cluster(1, Policy{})[0]
	await.Until(t, "the list names the remedy", func() bool {
		h.fillEtcd(rand.Text)
		c, err := h.List(t.Context())
		return err == nil && strings.Contains(c.Hosts[0].Problem, "raise its quota")
	})
	h.PowerOff()
	raised := strings.Replace(h.read(machine.EtcdFile), "25000000", "99000000", 1)
	must(t, h.Machine.Write(machine.EtcdFile, machine.EtcdUser, []byte(raised)))
	h.PowerOn()
	h.put("k", "v")
}

func TestFailingBackupsAreReported(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for several reports")
	}
	s := newSite(t)
	h1, h2 := s.cluster(1, Policy{})[0], s.machine("h2")
	must(t, h2.Machine.MakeDir(machine.ManagerDir, machine.OnlyRoot))
	must(t, h2.Machine.Write(machine.BackupDir, machine.OnlyRoot, []byte("not a folder")))
	must(t, h2.join(h1.token("h2")))
	etcd := h1.etcdClient()
	awaitReport := func(is func([]hostreport.Problem) bool) {
		t.Helper()
		var r hostreport.Report
		await.Until(t, func() string { return fmt.Sprint("the report stays ", r) }, func() bool {
			var err error
			r, _, err = etcd.lastReport(t.Context())
			return err == nil && is(r.Problems)
		})
	}
	awaitReport(func(p []hostreport.Problem) bool {
		return len(p) == 1 && p[0].Host == "h2" && p[0].Lasts() && strings.HasPrefix(p[0].Text, "can't save etcd")
	})
	must(t, h2.Machine.Remove(machine.BackupDir))
	awaitReport(func(p []hostreport.Problem) bool { return len(p) == 0 })
	h2.PowerOff()
	awaitReport(func(p []hostreport.Problem) bool { return len(p) == 1 && p[0].Down })
}
