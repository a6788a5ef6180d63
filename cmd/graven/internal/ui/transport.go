package ui

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/pflag"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/cmd/graven/internal/procs"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/rdmaio/verbs"
)

// TransportFlags holds the flags that choose the transport of records.
type TransportFlags struct {
	Via  string
	Spin SpinFlags
}

// SpinFlags set how long a transport polls before it sleeps.
type SpinFlags struct{ RDMA, TCP time.Duration }

// maxSpin bounds both flags: longer polling would occupy a CPU permanently.
const maxSpin = time.Second

// Register adds the flags. They describe where the command runs, so they are read from
// the environment and the config file, too.
//
// Commands that write little use TCP by default: RDMA reserves memory for a log's whole capacity
// at once, not as it fills.
func (w *TransportFlags) Register(f *pflag.FlagSet, usual verbs.Mode) {
	ViaFlag(f, &w.Via, usual, "to the daemons")
	w.Spin.Register(f)
	for _, name := range []string{"via", rdmaSpin, TCPSpin} {
		_ = f.SetAnnotation(name, SettingKey, nil)
	}
}

// ViaFlag adds --via. which says which records it concerns.
func ViaFlag(f *pflag.FlagSet, via *string, usual verbs.Mode, which string) {
	f.StringVar(via, "via", string(usual), "`TRANSPORT` of records "+which+": tcp, verbs (RDMA, which is not "+
		"encrypted), any (RDMA if both ends support it, else TCP), or auto (tcp with TLS, else any)")
}

// Names of the flags.
const (
	rdmaSpin = "rdma-spin"
	TCPSpin  = "tcp-spin"
)

// Register adds --rdma-spin and --tcp-spin.
func (s *SpinFlags) Register(f *pflag.FlagSet) {
	DurationVar(f, &s.RDMA, rdmaSpin, 0, "how long to poll the RDMA card before sleeping, such as 50us: lower latency, more CPU")
	AllowNegative(f, rdmaSpin)
	TCPSpinFlag(f, &s.TCP)
}

// TCPSpinFlag adds --tcp-spin.
func TCPSpinFlag(f *pflag.FlagSet, spin *time.Duration) {
	DurationVar(f, spin, TCPSpin, 0, "how long to poll a TCP connection before sleeping, such as 20us: lower latency if each process has a free CPU")
	AllowNegative(f, TCPSpin)
}

// Check returns a usage error for an invalid flag.
func (s *SpinFlags) Check() error {
	return cmp.Or(CheckSpin(rdmaSpin, s.RDMA), CheckSpin(TCPSpin, s.TCP))
}

// ScaleProcessors has the number of Go's processors follow the load until ctx ends, for a gateway or an agent.
// A process that polls keeps all.
func (a *App) ScaleProcessors(ctx context.Context, s SpinFlags) {
	if a.OwnsProcess && s == (SpinFlags{}) {
		go procs.Govern(ctx)
	}
}

// ReturnMemory has an agent give the memory of its bursts back, until ctx ends. A gateway's volume does that itself.
func (a *App) ReturnMemory(ctx context.Context) {
	if a.OwnsProcess {
		go procs.ReturnMemory(ctx)
	}
}

// CheckSpin checks the value of the flag --rdma-spin or --tcp-spin.
func CheckSpin(name string, spin time.Duration) error {
	if spin < 0 || spin > maxSpin {
		return fault.Invalidf("--%s is %v: must be 0 to %v", name, spin, maxSpin)
	}
	return nil
}

// Check returns a usage error for an invalid flag.
func (w *TransportFlags) Check() error {
	if err := OneOf("via", w.Via, verbs.Modes()...); err != nil {
		return err
	}
	return w.Spin.Check()
}

// Daemons returns the connection settings for daemons, with the transport that the flags choose.
func (a *App) Daemons(w TransportFlags) (*sdk.Daemons, error) {
	if err := w.Check(); err != nil {
		return nil, err
	}
	t, err := a.TLS(a.secured(), nil)
	if err != nil {
		return nil, err
	}
	return sdk.NewDaemons(t, verbs.Options{Mode: verbs.Mode(w.Via), Spin: w.Spin.RDMA, TCP: tcp.Options{Spin: w.Spin.TCP}})
}

// secured reports whether the API uses TLS.
func (a *App) secured() bool { return strings.Contains(strings.ToLower(a.Endpoints), "https://") }

// TransportSettings returns the transport that variables and the config file choose, for a command
// that has no flags for the transport.
func (a *App) TransportSettings() (t TransportFlags, err error) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	t.Register(flags, verbs.Auto)
	flags.VisitAll(func(f *pflag.Flag) {
		if g, ok := a.Given[f.Name]; ok {
			err = cmp.Or(err, ApplySetting(g, flags, f))
		}
	})
	t.Via = strings.ToLower(t.Via)
	return t, err
}
