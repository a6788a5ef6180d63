package hosttest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/subprocess"
)

// etcdVariable makes the test binary a member of etcd. Its value is etcd's configuration file.
const etcdVariable = "GRAVEN_TEST_ETCD_FILE"

// Main runs a package's tests. In a process that RunEtcd has started, it calls etcd instead, which returns the exit status.
func Main(m *testing.M, etcd func(ctx context.Context, file string) int) int {
	file := os.Getenv(etcdVariable)
	if file == "" {
		return m.Run()
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return etcd(ctx, file)
}

// RunEtcd runs a machine's member of etcd until ctx ends. The member is a process of its own, because
// etcd panics on a damaged file. The package's TestMain must call Main.
func RunEtcd(ctx context.Context, tb testing.TB, m *machine.Machine) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(program, "-test.run=^$") // without Main, the child must not start children
	cmd.Env = append(os.Environ(), etcdVariable+"="+m.Path(machine.EtcdFile))
	cmd.Stderr = tb.Output()
	p, err := subprocess.Start(cmd, syscall.SIGKILL)
	if err != nil {
		return fmt.Errorf("start etcd: %w", err)
	}
	select {
	case <-p.Done():
		return p.Err()
	case <-ctx.Done():
		subprocess.Stop(10*time.Second, p)
		return nil
	}
}

// QuietEtcd makes a machine's etcd log nothing, and elect its leader quickly.
func QuietEtcd(tb testing.TB, m *machine.Machine, more string) {
	tb.Helper()
	if err := m.MakeDir(machine.EtcdDir, machine.EtcdUser); err != nil {
		tb.Fatal(err)
	}
	if err := m.Write(machine.EtcdFile, machine.EtcdUser, []byte("log-level: fatal\nheartbeat-interval: 50\nelection-timeout: 500\nunsafe-no-fsync: true\n"+more)); err != nil {
		tb.Fatal(err)
	}
}
