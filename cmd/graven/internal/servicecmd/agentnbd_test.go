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

func TestFlagForNVMe(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--nbd-listen 127.0.0.1:7 --nvme-listen On":                  "{127.0.0.1:4420 invalid IP}",
		"--nbd-listen 127.0.0.1 --nvme-listen [::1]":                 "{[::1]:4420 invalid IP}",
		"--nbd-listen 127.0.0.1 --nvme-listen :4421 --insecure":      "{:4421 127.0.0.1}",
		"--nvme-listen off":                                          "{ invalid IP}",
		"--nvme-listen 127.0.0.1":                                    "--nbd-listen is missing",
		"--nbd-listen 127.0.0.1 --nvme-listen 4420":                  "must be an IP address",
		"--nbd-listen 127.0.0.1 --nvme-listen localhost":             "must be an IP address",
		"--nbd-listen 127.0.0.1 --nvme-listen 0.0.0.0":               "requires TLS",
		"--nbd-listen localhost --nvme-listen 0.0.0.0:1 --insecure ": "name the one IP address",

		"--nbd-listen :7 --nvme-listen on --insecure --listen 10.0.0.1:7 --nbd-advertise 10.0.0.9": "{:4420 10.0.0.1}",
	} {
		fl, set := NewAgentFlags(), pflag.NewFlagSet("", pflag.ContinueOnError)
		fl.Register(set)
		if err := set.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		at, err := fl.parseNVMe(fl.nbd.nvme, false)
		if got := fmt.Sprint(at, err); !strings.Contains(got, want) || (err == nil) != (want[0] == '{') {
			t.Errorf("%s: %s, want %q", args, got, want)
		}
	}
}
