package hostcmd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/clustercmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// calmTimeout is how long the cluster may look degraded after gateways and etcd's leadership have moved.
const calmTimeout = 30 * time.Second

// maintenance is the work of `graven cluster maintenance`.
type maintenance struct {
	app
	force bool

	host    *manager.Host // on which the command runs
	client  *openapi.ClientWithResponses
	cluster manager.Cluster
	target  manager.Listed
	isDown  bool // the target's manager and daemon are
}

// maintained is the command's output.
type maintained struct {
	Host      string     `json:"host"`
	Until     *time.Time `json:"maintenance_until"`
	MayGoDown bool       `json:"may_go_down"`
	Reason    string     `json:"reason,omitempty"` // why it may not
	Volumes   []string   `json:"volumes_in_use"`
	Leader    string     `json:"etcd_leader"`
}

func (a app) newMaintenance() *cobra.Command {
	m := maintenance{app: a}
	var fl clustercmd.MaintenanceFlags
	cmd := &cobra.Command{
		Use:   "maintenance HOST",
		Short: "Prepare a host to go down for a while",
		Long: `Prepare a host to go down for a while. The command fails if the cluster can't do
without a host now. Otherwise it moves the gateways of published volumes and
etcd's leadership to other hosts, and lists the volumes that the host's guests
use. Migrate or stop these guests yourself.

During the maintenance, the host's replicas and copies are not rebuilt, unless
their log or volume loses another one. That also works for a host that is down
already. The maintenance ends by itself; repeat the command to set a new end.`,
		Example: `  graven cluster maintenance h2 --for 2h
  graven cluster maintenance h2 --end`,
		Args: ui.Exactly("HOST"),
	}
	fl.Register(cmd.Flags())
	cmd.Flags().BoolVar(&m.force, "force", false, "begin although volumes or the API may stop while the host is down")
	cmd.RunE = a.onHost(func(cmd *cobra.Command, h *manager.Host, args []string) error {
		lasts, err := fl.Time(cmd.Flags())
		if err != nil {
			return err
		}
		m.host = h
		if err := m.find(cmd.Context(), args[0]); err != nil {
			return err
		}
		if lasts == 0 {
			return m.end(cmd.Context())
		}
		return m.begin(cmd.Context(), lasts)
	})
	return cmd
}

func (m *maintenance) find(ctx context.Context, typed string) error {
	name, err := manager.CleanName(typed)
	if err != nil {
		return err
	}
	if m.cluster, err = m.host.List(ctx); err != nil {
		return err
	}
	if m.target, _ = m.cluster.Find(name); m.target.State != manager.StateUp && m.target.State != manager.StateDown {
		return fault.WithHint(fmt.Errorf("the cluster has no host %s", name), "`graven cluster ls` lists the hosts")
	}
	if m.client, err = m.api(m.host); err != nil {
		return err
	}
	d, err := fetchDaemon(ctx, m.client, m.target.Daemon)
	m.isDown = m.target.State == manager.StateDown && d.State == openapi.DaemonDown
	return err
}

func (m *maintenance) begin(ctx context.Context, lasts time.Duration) error {
	name := m.target.Name
	why, err := m.obstacle(ctx, 0)
	if err != nil {
		return err
	}
	if why != "" && !m.force {
		return fault.WithHint(fmt.Errorf("%s may not go down now: %s", name, why), "repeat the command when that has ended, or add --force if volumes and the API may stop meanwhile")
	}
	done, err := m.prepare(ctx, lasts)
	if done.Reason = why; err == nil && why == "" { // another host's maintenance may have begun at the same time
		done.Reason, err = m.obstacle(ctx, calmTimeout)
	}
	if done.MayGoDown = done.Reason == ""; err == nil && !done.MayGoDown && !m.force {
		err = fmt.Errorf("%s is in maintenance, but may not go down now: %s", name, done.Reason)
	}
	if err != nil {
		return fault.DefaultHint(err, "repeat the command to go on, or run `graven cluster maintenance "+name+" --end`")
	}
	return m.ShowValue(done, done.rows)
}

// prepare begins the maintenance, and moves all that can move.
func (m *maintenance) prepare(ctx context.Context, lasts time.Duration) (done maintained, _ error) {
	body, err := clustercmd.Maintain(ctx, m.App, m.client, m.target.Daemon, lasts)
	if err != nil {
		return done, err
	}
	d, err := apicall.Decoded[openapi.Daemon](body)
	if err != nil {
		return done, err
	}
	done.Host, done.Until = m.target.Name, d.MaintenanceUntil
	if done.Leader, err = m.host.YieldLead(ctx, m.target.Name); err != nil {
		return done, err
	}
	done.Volumes, err = volumesUsedOn(ctx, m.client, m.cluster, m.target)
	return done, err
}

// obstacle returns why the host may not go down, unless that ends within a time.
func (m *maintenance) obstacle(ctx context.Context, patience time.Duration) (string, error) {
	for begun := time.Now(); !m.isDown; {
		s, err := apicall.Answer[openapi.Status](m.client.GetStatusWithResponse(ctx))
		if err != nil {
			return "", err
		}
		why := apicall.ObstacleIn(&s, m.target.Daemon)
		if why == "" {
			why, err = m.lastPaths(ctx)
		}
		if why == "" || time.Since(begun) >= patience {
			return ui.Printable(why), err
		}
		if err := wait.Sleep(ctx, wait.PollPause(begun)); err != nil {
			return "", err
		}
	}
	return "", nil
}

func (m maintained) rows(t *ui.Table) {
	verdict := "yes"
	if !m.MayGoDown {
		verdict = "no: " + m.Reason
	} else if len(m.Volumes) > 0 {
		verdict = "when its guests are migrated or stopped"
	}
	t.Row("host", m.Host)
	if m.Until != nil {
		t.Row("rebuilds wait until", t.Stamp(*m.Until))
	}
	t.Row("etcd's leader", m.Leader)
	t.Row("its guests use", cmp.Or(words.List(m.Volumes), "no volume"))
	t.Row("may go down", verdict)
}

func (m *maintenance) end(ctx context.Context) error {
	if _, err := clustercmd.Maintain(ctx, m.App, m.client, m.target.Daemon, 0); err != nil {
		return err
	}
	if m.isDown {
		ui.Note(m.Err, "note: %s is still down; its data is rebuilt on other hosts once it has been down for the grace time", m.target.Name)
	}
	return m.ShowValue(map[string]any{"host": m.target.Name, "maintenance_until": nil}, func(t *ui.Table) { t.Row(m.target.Name + " is not in maintenance any more") })
}
