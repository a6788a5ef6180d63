package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/jointoken"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// daemonTimeout is how long a command waits for a daemon to come up or go down.
const daemonTimeout = 2 * time.Minute

func (a app) newInit() *cobra.Command {
	var host hostFlags
	var etcdPort int
	var cluster policyFlags
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Create a cluster on this host",
		Long: `Create a cluster on this host: certificate authorities, etcd, an API server
and an agent. Afterwards root's commands on this host use the cluster.

After the loss of a whole cluster, --kit gives the new cluster the former one's
authority, keys and targets. See docs/operate/recovery.md.

Repeat the command if it was interrupted.`,
		Example: `  graven cluster init
  graven cluster init --kit site.kit
  graven cluster init --address 10.0.0.1 --store-dir /srv/disk1`,
		Args: ui.Exactly(),
	}
	host.register(cmd.Flags())
	cluster.register(cmd.Flags())
	openKit := a.kitFlags(cmd.Flags(), "take the authority, the keys and the targets from this recovery kit's `FILE`")
	cmd.Flags().IntVar(&etcdPort, "etcd-port", 0, "`PORT` of etcd on all hosts; its peers use the next one (default 2379, or 7078 if that is taken)")
	cmd.RunE = a.onHost(func(cmd *cobra.Command, h *manager.Host, _ []string) error {
		s, err := host.setup(cmd.Context(), a.App)
		if err != nil {
			return err
		}
		p, err := cluster.policy(cmd.Flags())
		if err != nil {
			return err
		}
		s.EtcdPort = etcdPort
		usual := h.Machine.Ports
		k, err := openKit(cmd.Context())
		if err != nil {
			return err
		}
		create := func() error { return h.Init(cmd.Context(), s, p) }
		if k != nil {
			create = func() error { return h.InitFromKit(cmd.Context(), s, p, k, a.warn) }
		}
		if err := a.setUp(cmd.Context(), h, create); err != nil {
			return err
		}
		if ports := h.Machine.Ports; ports != usual {
			ui.Note(a.Err, "note: this cluster's etcd has the TCP ports %d and %d; open them between the hosts", ports.Etcd, ports.EtcdPeer)
		}
		server, _, _ := strings.Cut(a.Endpoints, ",")
		ui.Note(a.Err, "note: the dashboard is at %s/; `graven token new NAME --role admin` prints a token to sign in", server)
		return nil
	})
	return cmd
}

func (a app) newAdd() *cobra.Command {
	var replace bool
	cmd := &cobra.Command{
		Use:   "add HOST",
		Short: "Print a token with which a host can join",
		Long: `Print a token with which the host of that name can join, once and within an
hour. The token is a secret: its holder becomes an admin of the cluster.

A new token replaces an earlier one for the same name.
` + "`graven cluster remove`" + ` withdraws a token.

With --replace, the new host takes the place of the cluster's host of that name,
which must be down: for a host that was reinstalled, or has a new address.`,
		Example: `  graven cluster add h2
  ssh h2 graven cluster join $(graven cluster add h2)`,
		Args: ui.Exactly("HOST"),
		RunE: a.onHost(func(cmd *cobra.Command, h *manager.Host, args []string) error {
			name, err := manager.CleanName(args[0])
			if err != nil {
				return err
			}
			c, err := h.List(cmd.Context())
			if err != nil {
				return err
			}
			if known, ok := c.Find(name); ok && (replace || known.Daemon != name) {
				name = known.Name
			}
			invite := h.Invite
			if replace {
				invite = h.InviteAgain
			}
			i, err := invite(cmd.Context(), name)
			if err != nil {
				return err
			}
			if ui.IsTerminal(a.Out) && a.Output != ui.OutputJSON {
				ui.Note(a.Out, "Run this on %s within an hour:\n\ngraven cluster join %s", name, i.Token)
				return nil
			}
			return a.ShowValue(i, func(t *ui.Table) { t.Row(i.Token) })
		}),
	}
	cmd.Flags().BoolVar(&replace, "replace", false, "the new host takes the place of the host of that name")
	return cmd
}

func (a app) newJoin() *cobra.Command {
	var host hostFlags
	cmd := &cobra.Command{
		Use:   "join TOKEN",
		Short: "Make this host a part of a cluster",
		Long: `Make this host a part of the cluster that has printed the token. With - as
TOKEN, the command reads it from its input, where other users can't see it.

The command first checks the token, the disks, the clock, and the ports in both
directions. A host that is refused stays unchanged. Repeat the command if it was
interrupted.`,
		Example: `  graven cluster join TOKEN
  graven cluster join TOKEN --store-dir /srv/disk1 --label rack=r2
  graven cluster join TOKEN --keep-data  # a host that returns`,
		Args: ui.Exactly("TOKEN"),
	}
	host.register(cmd.Flags())
	cmd.RunE = a.onHost(func(cmd *cobra.Command, h *manager.Host, args []string) error {
		text := args[0]
		if text == "-" {
			b, err := wait.Unless(cmd.Context(), func() ([]byte, error) { return io.ReadAll(io.LimitReader(a.In, 4<<10)) })
			if err != nil {
				return err
			}
			text = string(b)
		}
		t, err := jointoken.Parse(text)
		if err != nil {
			return err
		}
		s, err := host.setup(cmd.Context(), a.App)
		if err != nil {
			return err
		}
		return a.setUp(cmd.Context(), h, func() error { return h.Join(cmd.Context(), t, s) })
	})
	return cmd
}

// setUp runs init, join or restore, waits until the host serves, and lists the cluster.
func (a app) setUp(ctx context.Context, h *manager.Host, do func() error) error {
	if err := do(); err != nil {
		return err
	}
	if err := a.awaitServing(ctx, h); err != nil {
		return err
	}
	if err := a.endSuccession(ctx, h); err != nil {
		return err
	}
	c, err := h.List(ctx)
	if err != nil {
		return err
	}
	if err := a.show(c); err != nil {
		return err
	}
	if count(c, func(l manager.Listed) bool { return l.Address.IsValid() }) < 3 {
		ui.Note(a.Err, "note: volumes survive the loss of a host from the third host on; `graven cluster add HOST` prints a token for the next host")
	} else if count(c, func(l manager.Listed) bool { return l.Seat == seats.Voter }) < 3 {
		ui.Note(a.Err, "note: etcd does not have its three members yet; `graven cluster ls` shows the progress")
	}
	return nil
}

func count(c manager.Cluster, is func(manager.Listed) bool) (n int) {
	for _, l := range c.Hosts {
		if is(l) {
			n++
		}
	}
	return n
}

// awaitServing waits until the host's daemon is up, and has reported its disks.
func (a app) awaitServing(ctx context.Context, h *manager.Host) error {
	_, id, err := h.Name()
	if err != nil {
		return err
	}
	dirs, err := h.Machine.StoreDirs()
	if err != nil {
		return err
	}
	api, err := a.api(h)
	if err != nil {
		return err
	}
	err = awaitDaemon(ctx, api, id, func(d *openapi.Daemon) error {
		var failed []string
		for _, disk := range apicall.DisksOf(d) {
			if disk.Error != "" && slices.Contains(dirs, disk.Dir) && checkServes(d, disk.Dir) != nil { // a restored etcd may list former disks
				failed = append(failed, disk.Error)
			}
		}
		switch {
		case d.State == openapi.DaemonDown:
			return errors.New("it is down")
		case len(apicall.DisksOf(d)) < len(dirs):
			return errors.New("it has not reported its disks")
		case len(failed) > 0:
			return errors.New(strings.Join(failed, "; "))
		}
		return nil
	})
	if err != nil {
		return fault.WithHint(fmt.Errorf("this host is a part of the cluster, but its daemon %s does not serve: %w", id, err), "`journalctl -u graven-agent -u graven-server` shows why; correct /etc/graven/agent.yaml, and repeat the command")
	}
	return nil
}

// awaitDaemon waits until check accepts a daemon, and else returns the last reason.
func awaitDaemon(ctx context.Context, api *openapi.ClientWithResponses, id string, check func(*openapi.Daemon) error) error {
	for begun := time.Now(); ; {
		d, err := apicall.Answer[openapi.Daemon](api.GetDaemonWithResponse(ctx, id))
		if err == nil {
			err = check(&d)
		}
		if err == nil || time.Since(begun) > daemonTimeout || wait.Sleep(ctx, wait.PollPause(begun)) != nil {
			return err
		}
	}
}
