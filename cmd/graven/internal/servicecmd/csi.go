package servicecmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/cmd/graven/internal/attach"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/kubernetes/csi"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/kernel"
)

// NewCSI returns the command `graven csi`, with further commands for the pods of the Helm chart.
func NewCSI(a *ui.App, more ...*cobra.Command) *cobra.Command {
	driver := []*cobra.Command{newCSIController(a), newCSINode(a), newCSIGateways(a)}
	return ui.Group("csi", "Run the driver for Kubernetes", "", append(driver, more...)...)
}

// CSIFlags are the flags that the controller and the node plugin share.
type CSIFlags struct{ endpoint, Cluster string }

var labelValue = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$`)

// Register adds the flags.
func (fl *CSIFlags) Register(f *pflag.FlagSet) {
	f.StringVar(&fl.endpoint, "endpoint", "/csi/csi.sock", "`PATH` of the unix socket for Kubernetes")
	f.StringVar(&fl.Cluster, "cluster", "graven", "`NAME` of the Graven cluster in the nodes' topology")
}

// ServeCSI answers Kubernetes until ctx ends.
func ServeCSI(ctx context.Context, a *ui.App, fl CSIFlags, o csi.Options) (err error) {
	if !labelValue.MatchString(fl.Cluster) {
		return fault.Invalidf("--cluster is %.80q: must be up to 63 letters, digits and ._-", fl.Cluster)
	}
	path := strings.TrimPrefix(fl.endpoint, "unix://")
	if info, err := os.Lstat(path); err == nil && info.Mode()&os.ModeSocket != 0 {
		_ = os.Remove(path) // a stale socket; Listen reports other problems
	}
	ln, err := net.Listen("unix", path)
	if err != nil {
		return fault.WithHint(fmt.Errorf("--endpoint: %w", err), "name a socket in a folder that exists")
	}
	o.Version = a.Build.Version
	o.Logger.Info("the CSI driver is ready", "endpoint", path)
	return csi.Serve(ctx, ln, o)
}

func newCSINode(a *ui.App) *cobra.Command {
	var fl CSIFlags
	var host string
	var disks HostDisks
	cmd := &cobra.Command{
		Use:   "node",
		Short: "Attach and mount volumes for the pods of this node",
		Long: `Attach and mount volumes for the pods of this node. Gateways and disks are
services of the host, so the host needs Graven's package and its
/etc/graven/volume.env. With --gateways-in-pod, ` + "`graven csi gateways`" + ` runs them
instead. This process can be restarted at any time.`,
		Example: `  graven csi node --endpoint /csi/csi.sock --in-container`,
		Args:    ui.Exactly(),
	}
	f := cmd.Flags()
	fl.Register(f)
	ui.HostnameFlag(f, &host)
	f.StringSliceVar(&disks.drivers, "driver", []string{kernel.NBD, kernel.Ublk}, "the kernel's `DRIVERS` to try, in this order; before Linux 6.16, only nbd can grow a disk that is in use")
	f.BoolVar(&disks.enter, "in-container", false, "attach disks with the host's graven, in the namespaces of process 1")
	inPod := f.Bool("gateways-in-pod", false, "attach disks through graven csi gateways, which has the same /run")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		host, badHost := limits.Hostname(host)
		log, err := ui.NewLogger(a.LogTo(), "info")
		if err := cmp.Or(attach.CheckDrivers(disks.drivers), badHost, err); err != nil {
			return err
		}
		if *inPod && disks.enter {
			return fault.Invalidf("--gateways-in-pod and --in-container exclude each other")
		}
		if *inPod { // that pod may not have started yet
			if err := os.MkdirAll(systemctl.SupervisorDir, 0o711); err != nil {
				return err
			}
		}
		return ServeCSI(cmd.Context(), a, fl, csi.Options{Logger: log, Node: &csi.Node{Host: host, Cluster: fl.Cluster, Disks: disks, Mounts: csi.Linux{}}})
	}
	return cmd
}

// HostDisks runs `graven volume attach` and `detach`.
type HostDisks struct {
	drivers []string
	enter   bool
}

// Attach attaches the volume to this host, and returns the device and its size.
func (h HostDisks) Attach(ctx context.Context, volume string) (string, int64, error) {
	var disk struct {
		Device string `json:"device"`
		Size   uint64 `json:"size_bytes"`
	}
	err := h.run(ctx, &disk, "attach", volume, "--driver", strings.Join(h.drivers, ","))
	return disk.Device, int64(disk.Size), err
}

// Detach detaches the volume from this host.
func (h HostDisks) Detach(ctx context.Context, volume string) error {
	return h.run(ctx, &struct{}{}, "detach", volume)
}

func (h HostDisks) run(ctx context.Context, answer any, args ...string) error {
	program := []string{"graven"}
	if h.enter {
		program = []string{"nsenter", "--target", "1", "--mount", "--net", "--", "graven"}
	}
	cmd := exec.CommandContext(ctx, program[0], slices.Concat(program[1:], []string{"volume"}, args, []string{"-o", "json"})...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err == nil {
		return json.Unmarshal(out, answer)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("graven volume %s was not done in time; %s on the node says why: %w",
			args[0], attach.LogOf(args[1]), context.Cause(ctx))
	}
	if p, ok := ui.LastProblem(said.Bytes()); ok && args[0] == "detach" && p.Type == openapi.ProblemNotFound {
		return nil // a node that returns may clean up after a volume that is deleted
	} else if ok {
		return errors.New(strings.TrimSuffix(p.Detail+": "+p.Hint, ": "))
	}
	return fmt.Errorf("graven volume %s, for which the host needs Graven's package: %w: %s", args[0], err, bytes.TrimSpace(said.Bytes()))
}
