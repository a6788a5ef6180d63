package servicecmd

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/pmemlog"
)

// RDMAFlags are the agent's flags for RDMA.
type RDMAFlags struct {
	Addr  string
	check bool
}

// parse returns the address, or the zero address if the flag is not set.
func (fl *RDMAFlags) parse() (netip.Addr, error) {
	if fl.Addr == "" {
		return netip.Addr{}, nil
	}
	at, err := netip.ParseAddr(fl.Addr)
	if err != nil || at.IsUnspecified() || at.Zone() != "" {
		return netip.Addr{}, fault.Invalidf("--rdma-addr is %q: must be the IP address of a network card, such as 10.0.0.1", fl.Addr)
	}
	return at, nil
}

// checkRDMA reports whether writers could use RDMA with an agent that has these flags. listening
// is set if --listen was given.
func checkRDMA(ctx context.Context, a *ui.App, fl *AgentFlags, listening bool) error {
	if err := ui.CheckPoolMedia(fl.Media, fl.Durability); err != nil {
		return err
	}
	if _, err := fl.RDMA.parse(); err != nil {
		return err
	}
	o := fl.RDMAOptions()
	if listening {
		o.Listen = fl.Listen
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

// RDMAOptions are the options that say whether writers can use RDMA. The address has been checked.
func (fl *AgentFlags) RDMAOptions() agent.Options {
	at, _ := fl.RDMA.parse()
	return agent.Options{
		Dir: fl.Dir, Pool: fl.Path, Media: fl.Media, Durability: pmemlog.Durability(fl.Durability), PoolSize: int64(fl.Pool),
		Advertise: fl.Advertise, RDMAAddr: at, Logger: slog.New(slog.DiscardHandler),
	}
}
