package hostcmd

import (
	"errors"
	"io"
	"net/netip"
	"strings"
	"testing"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
)

func TestHostWithSeveralAddressesAsks(t *testing.T) {
	t.Parallel()
	two := []machine.Address{{Addr: netip.MustParseAddr("127.0.0.1"), Interface: "eth0"}, {Addr: netip.MustParseAddr("127.0.0.2"), Interface: "eth1"}}
	for _, c := range []struct {
		all         []machine.Address
		mayAsk      bool
		typed, want string
	}{
		{two[:1], false, "", "127.0.0.1"},
		{two, true, " 2\n", "127.0.0.2"},
		{two, true, "127.0.0.1\n", "127.0.0.1"},
		{two, true, "3\n", "the answer is not a number from 1 to 2: nothing was changed"},
		{two, false, "", "this host has several addresses: 127.0.0.1 (eth0) and 127.0.0.2 (eth1)"},
		{nil, true, "", "this host has no address at which other hosts could reach it"},
	} {
		in, typing := io.Pipe()
		go func() {
			_, _ = io.Copy(typing, strings.NewReader(c.typed))
			_ = typing.Close()
		}()
		address, err := chooseAddress(t.Context(), &ui.App{Streams: ui.Streams{In: in, Err: io.Discard}}, c.all, c.mayAsk)
		if got := address.String(); got != c.want && (err == nil || err.Error() != c.want) {
			t.Errorf("%q: %s, %v; want %s", c.typed, got, err, c.want)
		}
	}
}

func TestAddressAsPeopleTypeIt(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{" 127.0.0.1/8": "127.0.0.1", "[::1]": "::1", "::ffff:127.0.0.1": "127.0.0.1", "127.0.0.1:7070": "", "h1": "", "0.0.0.0": ""} {
		if got, err := parseAddress(text); want == "" && !errors.Is(err, fault.ErrInvalid) || want != "" && got.String() != want {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
}
