package hostcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/kubernetes/hostpod"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/openapi"
)

// servingMark is the file for the pod's startup probe.
const servingMark = "/tmp/serving"

// podFlags are the flags of `graven csi host`.
type podFlags struct {
	hostpod.Options
	network, targets, masterKeys, notifications string
	poolSize                                    ui.Size
	thin                                        bool
	nvme                                        bool
	keepFree                                    uint8
}

// NewPod returns the command `graven csi host`.
func NewPod(a *ui.App) *cobra.Command {
	fl := podFlags{}
	cmd := &cobra.Command{
		Use:   "host",
		Short: "Run a host of the cluster, in a pod",
		Long: `Run a host of ` + "`graven cluster`" + ` in a pod of the Helm chart. The pods create the
cluster or join it, and keep the driver's Secret. A pod that is deleted stops
when the cluster can do without its host. Problems become events of the pod.`,
		Example: `  graven csi host --pod graven-host-x7k2p --disks-below /mnt/graven`,
		Args:    ui.Exactly(),
	}
	f := cmd.Flags()
	f.StringVar(&fl.Name, "pod", "", "`NAME` of this pod")
	f.StringVar(&fl.Secret, "secret", "graven-csi", "`NAME` of the Secret that the driver gets")
	f.StringVar(&fl.targets, "targets-secret", "graven-targets", "`NAME` of a Secret with files of backup targets")
	f.StringVar(&fl.masterKeys, "master-keys-secret", "graven-master-keys", "`NAME` of a Secret with master keys")
	f.StringVar(&fl.notifications, "notifications-secret", "graven-notifications",
		"`NAME` of a Secret with the destinations of notifications")
	f.StringVar(&fl.network, "network", "",
		"`CIDR` of the addresses for the cluster's traffic (default the nodes' InternalIP)")
	f.StringVar(&fl.DisksBelow, "disks-below", "", "`FOLDER` below which the store disks are mounted (default none)")
	f.Var(&fl.poolSize, "pool-size", "size of a new host's pool (default as for graven cluster init)")
	f.BoolVar(&fl.thin, "thin", false, "make a new host's pool thin")
	f.BoolVar(&fl.nvme, "nvme", false, "serve mapped volumes over NVMe/TCP, at port 4420")
	f.Uint8Var(&fl.keepFree, "keep-free", 20, "`PERCENT` of kubelet's file system that copies of volumes leave free")
	ui.DurationVar(f, &fl.ForgetAfter, "forget-after", 10*time.Minute,
		"give up the host of a deleted node when it has been down for this time; 0 for never")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return fl.run(cmd.Context(), app{a, machine.This}) }
	return cmd
}

// complete turns the flags into options.
func (fl *podFlags) complete(a app) (err error) {
	if fl.Name == "" {
		return fault.Invalidf("--pod is missing: this command runs in the Helm chart's pods")
	}
	if fl.network != "" {
		if fl.Network, err = netip.ParsePrefix(strings.TrimSpace(fl.network)); err != nil {
			return fault.Invalidf("--network is %.80q: must be a network, such as 10.0.0.0/24", fl.network)
		}
	}
	if fl.poolSize != 0 {
		fl.Flags = append(fl.Flags, fmt.Sprint("--pool-size=", int64(fl.poolSize)))
	}
	if fl.thin {
		fl.Flags = append(fl.Flags, "--thin")
	}
	fl.Secrets = map[manager.SecretKind]string{
		manager.Target: fl.targets, manager.MasterKey: fl.masterKeys, manager.Destination: fl.notifications,
	}
	if fl.Kube, err = kube.InPod(); err != nil {
		return fault.WithHint(err, "this command needs a pod with a service account")
	}
	if err := os.MkdirAll(systemctl.SupervisorDir, 0o711); err != nil {
		return err
	}
	m, err := a.machine()
	if err != nil {
		return err
	}
	if m.SharesDiskWithKubelet() { // the commands and the services inherit the variable
		if err := os.Setenv(machine.KeepFreeVariable, fmt.Sprint(fl.keepFree)); err != nil {
			return err
		}
	}
	if fl.nvme {
		if err := os.Setenv(machine.NVMeVariable, "on"); err != nil {
			return err
		}
	}
	host := a.hostOn(m)
	fl.Host, fl.Machine, fl.Ports, fl.Cluster = host, hostpod.On(m), m.Ports, runCluster
	fl.API = func() (*openapi.ClientWithResponses, error) { return a.api(host) }
	// With the process's ID, an operator can end a pod that waits without rights.
	fl.Serving = func() error { return os.WriteFile(servingMark, fmt.Append(nil, os.Getpid()), 0o600) }
	fl.Logger, err = ui.NewLogger(a.LogTo(), "info")
	return err
}

// run lets the services outlast ctx, until the pod may stop.
func (fl *podFlags) run(ctx context.Context, a app) error {
	if err := fl.complete(a); err != nil {
		return err
	}
	lifetime, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	return a.Supervise(ctx, lifetime, fl.Logger, os.Environ, func() {
		hostpod.New(fl.Options).Run(ctx)
		stop()
	})
}

// runCluster runs a command of `graven cluster` in a process of its own, which gives its memory back.
func runCluster(ctx context.Context, input string, args ...string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, self, append([]string{"cluster", "-o", "json"}, args...)...)
	var said bytes.Buffer
	cmd.Stdin, cmd.Stderr, cmd.WaitDelay = strings.NewReader(input), &said, 10*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err = cmd.Run(); err == nil {
		return nil
	}
	if p, ok := ui.LastProblem(said.Bytes()); ok {
		return fault.WithHint(errors.New(p.Detail), "%s", p.Hint)
	}
	return fmt.Errorf("graven cluster %s: %w: %s", args[0], err, bytes.TrimSpace(said.Bytes()))
}
