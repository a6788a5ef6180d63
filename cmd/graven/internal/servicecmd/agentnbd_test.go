package servicecmd

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

func TestFlagsForNBD(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--nbd-listen 127.0.0.1":                         "",
		"--nbd-listen ::1":                               "",
		"--nbd-listen :10809":                            "requires TLS",
		"--nbd-listen 10809":                             "must be HOST or HOST:PORT",
		"--nbd-listen nbd://127.0.0.1":                   "must be HOST or HOST:PORT",
		"--nbd-listen 127.0.0.1 --gateways 2000":         "must be 0 to 1024",
		"--nbd-listen 127.0.0.1 --gateway-listen 7":      "--gateway-listen is",
		"--nbd-listen 0.0.0.0 --listen :7071 --insecure": "--nbd-advertise is missing",
	} {
		fl, set := NewAgentFlags(), pflag.NewFlagSet("", pflag.ContinueOnError)
		fl.Register(set)
		if err := errors.Join(set.Parse(strings.Fields(args)), fl.checkNBD(&ui.App{})); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}
