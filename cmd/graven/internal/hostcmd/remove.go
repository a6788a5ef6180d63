package hostcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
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

// removal is the work of `graven cluster remove`.
type removal struct {
	app
	lost, acceptLoss, cancel bool

	host   *manager.Host // on which the command runs
	client *openapi.ClientWithResponses
	target manager.Listed
}

func (a app) newRemove() *cobra.Command {
	r := removal{app: a}
	cmd := &cobra.Command{
		Use:     "remove HOST",
		Aliases: []string{"rm"},
		Short:   "Remove a host, or withdraw its token",
		Long: `Remove another host. The command drains the host, lets another host take its
seat in etcd, and stops its services. The host's disks keep their data. A drain
needs other hosts with room: in a cluster of three hosts, first add a fourth.

--lost gives up a host that is permanently lost, and starts to rebuild its
replicas and copies. That is refused if it could lose data.

Repeat the command if it was interrupted, or keep the host with --cancel.`,
		Example: `  graven cluster remove h2
  graven cluster remove h3 --lost`,
		Args: ui.Exactly("HOST"),
	}
	cmd.Flags().BoolVar(&r.lost, "lost", false, "the host is permanently lost: give up its replicas, copies and seat")
	cmd.Flags().BoolVar(&r.acceptLoss, "accept-data-loss", false, "with --lost: give up a copy although the remaining copy has damaged or missing objects")
	cmd.Flags().BoolVar(&r.cancel, "cancel", false, "keep a host whose removal was interrupted: it gets replicas, copies and seats again")
	cmd.RunE = a.onHost(func(cmd *cobra.Command, h *manager.Host, args []string) error {
		name, err := manager.CleanName(args[0])
		if err != nil {
			return err
		}
		if r.acceptLoss && !r.lost {
			return fault.Invalidf("--accept-data-loss needs --lost")
		}
		if r.cancel && r.lost {
			return fault.Invalidf("--cancel and --lost exclude each other")
		}
		if r.cancel {
			return a.keep(cmd.Context(), h, name)
		}
		r.host = h
		if err := r.run(cmd.Context(), name); err != nil {
			return err
		}
		return a.ShowRemoved("host", name)
	})
	return cmd
}

// keep cancels a host's removal, and lists the cluster.
func (a app) keep(ctx context.Context, h *manager.Host, name string) error {
	c, err := h.List(ctx)
	if err != nil {
		return err
	}
	kept, _ := c.Find(name)
	if err := h.Keep(ctx, cmp.Or(kept.Name, name)); err != nil {
		return err
	}
	if c, err = h.List(ctx); err != nil {
		return err
	}
	api, err := a.api(h)
	if err != nil {
		return err
	}
	if _, err := apicall.Checked(api.UndrainDaemonWithResponse(ctx, kept.Daemon, nil)); openapi.IsProblem(err, openapi.ProblemNotFound) {
		ui.Note(a.Err, "note: %s has stopped its agent; run `systemctl enable --now graven-agent` there", kept.Name)
	} else if err != nil {
		return err
	}
	return a.show(c)
}

func (r *removal) run(ctx context.Context, name string) error {
	c, err := r.host.List(ctx)
	if err != nil {
		return err
	}
	own, _, err := r.host.Name()
	if err != nil {
		return err
	}
	if r.client, err = r.api(r.host); err != nil {
		return err
	}
	var found bool
	switch r.target, found = c.Find(name); {
	case !found:
		return fault.WithHint(fmt.Errorf("the cluster has no host %s", name),
			"`graven cluster ls` lists the hosts; `graven daemon rm` removes an agent that belongs to none of them")
	case r.target.Name == own:
		return fault.WithHint(fmt.Errorf("%s can't remove itself", name), "run `graven cluster leave`")
	case r.target.State == manager.StateInvited:
		return r.dismiss(ctx)
	case r.lost && r.target.State == manager.StateUp:
		return fault.WithHint(fmt.Errorf("%s is not lost: it answers", name), "remove it without --lost, or first switch it off")
	case r.lost:
		return r.giveUp(ctx)
	case r.target.State == manager.StateDown:
		return fault.WithHint(fmt.Errorf("%s does not answer", name), "start the host and its service graven-manager; if the host is permanently lost, use --lost")
	}
	return r.retire(ctx)
}

// giveUp removes a lost host.
func (r *removal) giveUp(ctx context.Context) error {
	err := r.removeDaemon(ctx)
	line := ui.WaitLine{App: r.App}
	for begun := time.Now(); openapi.IsProblem(err, openapi.ProblemEtcdNoSpace) && time.Since(begun) < daemonTimeout; {
		line.Progress("waiting until the managers have made room in etcd")
		if err = wait.Sleep(ctx, time.Second); err == nil {
			err = r.removeDaemon(ctx)
		}
	}
	if err = line.Ended(err); openapi.IsProblem(err, openapi.ProblemLastCopies) {
		return fault.WithHint(err, "if %[1]s was reinstalled, don't remove it: run `graven cluster add %[1]s --replace`, "+
			"and join with --keep-data; otherwise add new hosts before you recover volumes", r.target.Name)
	}
	if err != nil {
		return err
	}
	return r.dismiss(ctx)
}

// drain empties a host that runs no guests.
func (r *removal) drain(ctx context.Context) error {
	if err := r.checkNoOnlyKey(ctx); err != nil {
		return err
	}
	if err := r.announcePaths(ctx); err != nil {
		return err
	}
	if err := r.checkNoGateway(ctx); err != nil {
		return err
	}
	return r.drainAgent(ctx)
}

// checkNoOnlyKey refuses a host that may have the only copy of a key. The alarm kit-outdated would end with the host.
func (r *removal) checkNoOnlyKey(ctx context.Context) error {
	if len(r.target.Unshared) == 0 {
		return nil
	}
	c, err := r.host.List(ctx)
	if err != nil {
		return err
	}
	for _, file := range r.target.Unshared {
		if count(c, func(l manager.Listed) bool { return slices.Contains(l.Unshared, file) }) > 1 {
			continue
		}
		return fault.WithHint(fmt.Errorf("only %s has %s, which no recovery kit could get afterwards", r.target.Name,
			file), "hand the file to the cluster there, with `graven cluster target add`, "+
			"`graven master-key create --from` or `graven notify add`; or move it to a safe place")
	}
	return nil
}

// retire removes a host that works.
func (r *removal) retire(ctx context.Context) error {
	if r.target.State != manager.StateRemoved {
		if err := r.drain(ctx); err != nil {
			return err
		}
		if err := r.dismiss(ctx); err != nil {
			return err
		}
	}
	return r.removeDaemon(ctx)
}

// checkNoGateway refuses a host that serves volumes, because it is about to lose its credentials. A drain moves published volumes.
func (r *removal) checkNoGateway(ctx context.Context) error {
	c, err := r.host.List(ctx)
	if err != nil {
		return err
	}
	served, err := volumesUsedOn(ctx, r.client, c, r.target)
	if err != nil || len(served) == 0 {
		return err
	}
	return fault.WithHint(fmt.Errorf("%s serves %s: %s", r.target.Name, words.Count(uint64(len(served)), "volume"), words.List(served[:min(len(served), 10)])),
		"migrate or stop their guests, and stop their gateways")
}

func (r *removal) dismiss(ctx context.Context) error {
	line := ui.WaitLine{App: r.App}
	err := line.Ended(r.host.Dismiss(ctx, r.target.Name, r.lost, func() {
		line.Progress("waiting until the other members of etcd are up, and can do without " + r.target.Name + "; see `graven cluster ls`")
	}))
	if err != nil {
		return fault.DefaultHint(err, "repeat the command to go on, or keep the host with `graven cluster remove "+r.target.Name+" --cancel`")
	}
	return nil
}

// removeDaemon waits until the daemon's lease has ended, and removes the daemon if it exists.
func (r *removal) removeDaemon(ctx context.Context) error {
	id := r.target.Daemon
	if _, err := apicall.Checked(r.client.GetDaemonWithResponse(ctx, id)); openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil
	}
	line := ui.WaitLine{App: r.App}
	err := line.Ended(awaitDaemon(ctx, r.client, id, func(d *openapi.Daemon) error {
		if d.State == openapi.DaemonDown {
			return nil
		}
		line.Progress("waiting until daemon " + id + " is down")
		return errors.New("daemon " + id + " is still up")
	}))
	if err != nil {
		return fault.DefaultHint(err, "stop the service graven-agent on "+r.target.Name+", and repeat the command")
	}
	return clustercmd.RemoveDaemon(ctx, r.App, r.client, id, &openapi.DeleteDaemonParams{
		Lost: ui.Optional(r.lost), AcceptDataLoss: ui.Optional(r.acceptLoss), RemovesHost: new(true),
	})
}
