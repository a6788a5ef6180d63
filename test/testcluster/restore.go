package testcluster

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"

	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/controlplane"
	"github.com/gravenio/graven/test/testport"
)

// Restorable runs a cluster for one test, which may back up and restore its etcd.
func Restorable(t *testing.T) *Cluster {
	t.Helper()
	return RestorableWithParts(t, 0)
}

// RestorableWithParts is Restorable with this size for the parts of volumes.
func RestorableWithParts(t *testing.T, partBytes int64) *Cluster {
	t.Helper()
	c := &Cluster{options: controlplane.Options{Store: store.Options{PartBytes: partBytes}}}
	return c.startRestorable(t)
}

func (c *Cluster) startRestorable(t *testing.T) *Cluster {
	t.Helper()
	address, dir := testport.Reserve(t), t.TempDir()
	c.repairs, c.options.Listen = true, func() net.Listener { return testport.Listen(t, address) }
	t.Cleanup(func() {
		if err := c.stop(); err != nil {
			t.Error(err)
		}
	})
	if err := c.start(dir); err != nil {
		t.Fatal(err)
	}
	return c
}

// Backup saves a snapshot of etcd, and returns its path.
func (c *Cluster) Backup(t *testing.T) string {
	t.Helper()
	r, err := c.plane.Etcd.Client.SnapshotWithVersion(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "snapshot")
	b, err := io.ReadAll(r.Snapshot)
	if err = errors.Join(err, r.Snapshot.Close(), os.WriteFile(path, b, 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

// Restore replaces etcd as the manual says, and restarts the API server. Agents and gateways keep
// running. Restore does not wait until they have noticed.
func (c *Cluster) Restore(t *testing.T, backup string) {
	t.Helper()
	c.RestoreWithout(t, backup, "")
}

// RestoreWithout is Restore during which the gateway of a published volume ends.
func (c *Cluster) RestoreWithout(t *testing.T, backup, volumeID string) {
	t.Helper()
	const peer = "http://127.0.0.1:0"
	dir := t.TempDir()
	err := c.plane.Close()
	c.EndGateway(volumeID)
	err = errors.Join(err, snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{
		SnapshotPath: backup, OutputDataDir: filepath.Join(dir, "data"), Name: "graven", PeerURLs: []string{peer}, InitialCluster: "graven=" + peer, InitialClusterToken: dir,
	}))
	c.reopen(t, dir, err)
}
