package agent

import (
	"bytes"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
)

// A pool that was made on tmpfs as a file, or as persistent memory, serves on, and is
// said to be volatile.
func TestPoolInMemoryIsVolatile(t *testing.T) {
	t.Parallel()
	for media, why := range map[string]pmemlog.Durability{MediaFile: pmemlog.DurabilityAuto, MediaPmem: pmemlog.DurabilityFlush} {
		t.Run(media, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			o := c.options("d1")
			o.Dir, o.Media, o.Durability = disk.Tmpfs(t, 64<<20), media, why
			path := filepath.Join(o.Dir, PoolFile)
			made := pmemlog.FormatOptions{PoolID: newID(), Size: poolSize}
			create := pmemlog.CreateFilePool
			if media == MediaPmem {
				create = func(path string, made pmemlog.FormatOptions) (*pmemlog.Pool, error) {
					return pmemlog.CreatePMemPool(path, made, why)
				}
			}
			pool, err := create(path, made)
			if err == nil {
				makeReplica(t, pool)
				err = pool.Close()
			}
			if err != nil {
				t.Fatal(err)
			}
			var log bytes.Buffer
			o.Logger = slog.New(slog.NewTextHandler(&log, nil))
			a := start(t, o)
			if d := c.untilState(a.ID(), openapi.DaemonUp); d.Media != openapi.MediaVolatile || d.Health.State != openapi.HealthOK {
				t.Errorf("media %s, %+v", d.Media, d.Health)
			}
			lasting := start(t, c.options("d2")) // a cluster that has only volatile media uses them
			await.Until(t, "replicas are placed on the disk", func() bool { return c.places(lasting.ID()) })
			if c.places(a.ID()) {
				t.Error("a log gets a replica there unasked")
			}
			opened := c.open(c.createLogOn("l", 1, openapi.MediaVolatile))
			write(t, a.Addr(), hello(t, opened, 0), nil).commit("x")
			a.end()
			for _, said := range []string{"the pool is volatile", "tmpfs is memory", "media=volatile"} {
				if !strings.Contains(log.String(), said) {
					t.Errorf("it is not said that %q: %s", said, &log)
				}
			}
		})
	}
}

func TestWarningAboutBtrfs(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for dir, warned := range map[string]bool{disk.Btrfs(t, 256<<20): true, disk.Ext4(t, 64<<20): false} {
		var log bytes.Buffer
		o := c.options("d1")
		o.Dir, o.Logger = dir, slog.New(slog.NewTextHandler(&log, nil))
		a, err := New(o)
		if err == nil {
			err = a.Close()
		}
		if err != nil || strings.Contains(log.String(), "file_system=Btrfs") != warned {
			t.Errorf("%v: %s", err, &log)
		}
	}
}
