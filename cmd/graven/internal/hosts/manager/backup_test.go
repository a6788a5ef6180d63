package manager

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/test/await"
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
	if revision, err := inspect(newest, key); err != nil || revision == 0 {
		t.Errorf("the backup has revision %d: %v", revision, err)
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

func TestFullEtcdIsDefragmentedAndTakesWritesAgain(t *testing.T) {
	skipShort(t)
	s := newSite(t)
	s.etcd = "quota-backend-bytes: 25000000\n"
	h := s.cluster(3, Policy{})
	etcd := h[0].etcdClient()
	await.Until(t, "etcd is full", func() bool {
		_, err := etcd.Put(t.Context(), "k", strings.Repeat("x", 1<<20))
		return err != nil && strings.Contains(err.Error(), "space exceeded")
	})
	got, err := etcd.Get(t.Context(), "k", clientv3.WithKeysOnly())
	must(t, err)
	_, err = etcd.Compact(t.Context(), got.Header.Revision, clientv3.WithCompactPhysical()) // as etcd does each hour
	must(t, err)
	for _, one := range h {
		await.Until(t, one.name+" is defragmented", func() bool {
			status, err := one.statusOf(t.Context(), member{Address: one.address})
			return err == nil && status.DbSize < leastFreed
		})
	}
	h[0].put("k", "v")
}
