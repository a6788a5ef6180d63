package servicecmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/kubernetes/csi"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/kubernetes/shares"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog/logopen"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/manage"
)

func newCSIController(a *ui.App) *cobra.Command {
	var fl CSIFlags
	var lostAfter time.Duration
	cmd := &cobra.Command{
		Use:   "controller",
		Short: "Make and publish volumes and snapshots for Kubernetes",
		Long: `Create volumes and snapshots for Kubernetes, and publish them to nodes. This
process keeps no state. It must reach the API, and the agents to fence a node.
It must reach a volume's store only if no agent does.

With --lost-after, it marks a node as out of service when neither Kubernetes nor
Graven can reach the node, so that its pods start elsewhere. It does not mark a
node whose pods write to other storage, such as NFS or a hostPath. It marks a
node that uses a share only if the node's agent is down, or if the node has no
agent and has lost a gateway.`,
		Example: `  graven csi controller --endpoint /csi/csi.sock --lost-after 1m`,
		Args:    ui.Exactly(),
	}
	fl.Register(cmd.Flags())
	ui.DurationVar(cmd.Flags(), &lostAfter, "lost-after", 0,
		"mark a node as out of service that is unreachable for this time; 0 or less for never")
	ui.AllowNegative(cmd.Flags(), "lost-after")
	withShares := cmd.Flags().Bool("shares", false, "start an NFS server for each file system with ReadWriteMany")
	apiFile := cmd.Flags().String("api-file", "/tls/api", ui.APIFileUsage)

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		a.APIFile = *apiFile
		log, err := ui.NewLogger(a.LogTo(), "info")
		if err != nil {
			return err
		}
		c, err := newController(a, log, fl.Cluster)
		if err != nil {
			return err
		}
		k, outside := kube.InPod()
		if outside != nil && (lostAfter > 0 || *withShares) {
			err := fmt.Errorf("--lost-after and --shares: %w", outside)
			return fault.WithHint(err, "they need a pod with a service account")
		}
		if lostAfter > 0 {
			l := &csi.LostNodes{Controller: c, After: lostAfter, Logger: log}
			l.Kubernetes, l.HTTP, l.Token = k.URL, k.HTTP, k.Token
			defer wait.Background(cmd.Context(), l.Run)()
		}
		if *withShares {
			servers := &shares.Servers{Kube: k, Logger: log}
			c.Shares = servers
			defer wait.Background(cmd.Context(), servers.Run)()
		}
		return ServeCSI(cmd.Context(), a, fl, csi.Options{Logger: log, Controller: c})
	}
	return cmd
}

// newController connects the CSI controller to the operations on volumes.
func newController(a *ui.App, log *slog.Logger, cluster string) (*csi.Controller, error) {
	transport, err := a.TransportSettings()
	if err != nil {
		return nil, err
	}
	o, err := a.VolumeOptions(transport)
	if err != nil {
		return nil, err
	}
	m, err := manage.New(o)
	if err != nil {
		return nil, err
	}
	byTCP, err := quietVolumes(a, log, verbs.TCP) // RDMA would reserve memory for a log that is only opened and closed
	if err != nil {
		return nil, err
	}
	return &csi.Controller{
		API: o.API, Cluster: cluster, MaxSize: format.MaxSize, Volumes: m, Logger: log,
		Changes: func(ctx context.Context, id, older, newer string, from uint64, f func(off, n uint64) error) error {
			return m.Changes(ctx, manage.SnapshotName{Volume: id, Snapshot: newer}, older, int64(from), func(off, n int64) error { return f(uint64(off), uint64(n)) })
		},
		Fence: func(ctx context.Context, v *openapi.Volume, host, entry string) error {
			err := byTCP.Fence(ctx, v, "csi controller", host, entry)
			if logopen.LacksReplicas(err) || errors.Is(err, context.DeadlineExceeded) { // else a volume whose log is lost could never be deleted
				log.Warn("the node is not fenced until the next one opens the volume", "volume", v.Name, "err", err)
				return nil
			}
			return err
		},
	}, nil
}
