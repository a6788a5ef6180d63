package main

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/pmemlog"
)

// rdmaFlags are the agent's flags for RDMA.
type rdmaFlags struct {
	addr  string
	check bool
}

// parse returns the address, or the zero address if the flag is not set.
func (fl *rdmaFlags) parse() (netip.Addr, error) {
	if fl.addr == "" {
		return netip.Addr{}, nil
	}
	at, err := netip.ParseAddr(fl.addr)
	if err != nil || at.IsUnspecified() || at.Zone() != "" {
		return netip.Addr{}, ui.Usagef("--rdma-addr is %q: must be the IP address of a network card, such as 10.0.0.1", fl.addr)
	}
	return at, nil
}

// checkRDMA reports whether writers could use RDMA with an agent that has these flags. listening
// is set if --listen was given.
func checkRDMA(ctx context.Context, a *ui.App, fl *agentFlags, listening bool) error {
	if err := ui.CheckPoolMedia(fl.media, fl.durability); err != nil {
		return err
	}
	if _, err := fl.rdma.parse(); err != nil {
		return err
	}
	o := fl.rdmaOptions()
	if listening {
		o.Listen = fl.listen
	}
	report := agent.CheckRDMA(ctx, o)
	var err error
	if !report.Usable {
		err = errors.New("writers would use TCP with this daemon, not RDMA")
	}
	return errors.Join(err, a.ShowValue(report, func(t *ui.Table) {
		t.Row("CHECK", "RESULT", "FOUND")
		for _, s := range report.Checks {
			t.Row(s.Name, s.State, s.Text)
		}
	}))
}

// rdmaOptions are the options that say whether writers can use RDMA. The address has been checked.
func (fl *agentFlags) rdmaOptions() agent.Options {
	at, _ := fl.rdma.parse()
	return agent.Options{
		Dir: fl.dir, Pool: fl.path, Media: fl.media, Durability: pmemlog.Durability(fl.durability), PoolSize: int64(fl.pool),
		Advertise: fl.advertise, RDMAAddr: at, Logger: slog.New(slog.DiscardHandler),
	}
}
