package servicecmd

import (
	"context"
	"net"
	"sync"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
)

// watchExpiry logs warnings about certificates that will expire soon, until end is called. It
// skips nil.
func watchExpiry(ctx context.Context, all ...*identity.TLS) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watches sync.WaitGroup
	for _, t := range all {
		if t != nil {
			watches.Go(func() { t.WatchExpiry(ctx) })
		}
	}
	return func() { cancel(); watches.Wait() }
}

func insecureFlag(f *pflag.FlagSet, insecure *bool) {
	f.BoolVar(insecure, "insecure", false, "serve other machines without TLS: anyone who can connect can read and change everything")
}

// checkExposed refuses to listen beyond loopback without TLS, unless --insecure is set.
func checkExposed(flag, address string, secured, insecure bool) error {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return fault.Invalidf("%s is %q: must be HOST:PORT", flag, address)
	}
	if secured || insecure || ui.Loopback(host) {
		return nil
	}
	return fault.Invalidf("%s is %q: serving other machines requires TLS, or anyone who can connect can read and change everything; "+
		"set --tls-ca, --tls-cert and --tls-key (`graven ca` makes the files), or --insecure", flag, address)
}
