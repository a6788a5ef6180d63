package main

import (
	"cmp"
	"strings"
	"time"

	"github.com/spf13/pflag"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/rdmaio/verbs"
)

// way holds the flags that choose the transport of records.
type way struct {
	via  string
	spin spins
}

// spins are how long to poll before sleeping.
type spins struct{ rdma, tcp time.Duration }

// maxSpin bounds both: longer polling would occupy a CPU permanently.
const maxSpin = time.Second

// register adds the flags. They describe where the command runs, so they are read from
// the environment and the config file, too.
//
// Commands that write little use TCP by default: RDMA reserves memory for a log's whole capacity
// at once, not as it fills.
func (w *way) register(f *pflag.FlagSet, usual verbs.Mode) {
	f.StringVar(&w.via, "via", string(usual), "`TRANSPORT` of records to the daemons: auto (RDMA if both ends support it, else TCP), tcp, or verbs (RDMA, or fail)")
	w.spin.register(f)
	for _, name := range []string{"via", rdmaSpin, tcpSpin} {
		_ = f.SetAnnotation(name, settingKey, nil)
	}
}

const (
	rdmaSpin = "rdma-spin"
	tcpSpin  = "tcp-spin"
)

func (s *spins) register(f *pflag.FlagSet) {
	durationVar(f, &s.rdma, rdmaSpin, 0, "how long to poll the RDMA card before sleeping, such as 50us: lower latency, more CPU")
	tcpSpinFlag(f, &s.tcp)
}

func tcpSpinFlag(f *pflag.FlagSet, spin *time.Duration) {
	durationVar(f, spin, tcpSpin, 0, "how long to poll a TCP connection before sleeping, such as 20us: lower latency if each process has a free CPU")
}

func (s *spins) check() error { return cmp.Or(checkSpin(rdmaSpin, s.rdma), checkSpin(tcpSpin, s.tcp)) }

func checkSpin(name string, spin time.Duration) error {
	if spin < 0 || spin > maxSpin {
		return usagef("--%s is %v: must be 0 to %v", name, spin, maxSpin)
	}
	return nil
}

func (w *way) check() error {
	if err := oneOf("via", w.via, verbs.Modes()...); err != nil {
		return err
	}
	return w.spin.check()
}

// reach returns the connection settings for daemons, with the transport that the flags choose.
func (a *app) reach(w way) (*sdk.Daemons, error) {
	if err := w.check(); err != nil {
		return nil, err
	}
	t, err := a.tls(a.secured(), nil)
	if err != nil {
		return nil, err
	}
	return sdk.NewDaemons(t, verbs.Options{Mode: verbs.Mode(w.via), Spin: w.spin.rdma, TCP: tcp.Options{Spin: w.spin.tcp}})
}

// secured reports whether the API uses TLS.
func (a *app) secured() bool { return strings.Contains(strings.ToLower(a.endpoints), "https://") }
