package agent

import (
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/gravenio/graven/rdmaio/card"
	"github.com/gravenio/graven/test/softcard"
)

// sysWith is a /sys/class with one device that has these GIDs, each with its type.
func sysWith(gids ...[2]string) fs.FS {
	port := "infiniband/mlx5_0/ports/1/"
	sys := fstest.MapFS{"infiniband/mlx5_1": {Mode: fs.ModeDir}}
	for i, g := range gids {
		sys[fmt.Sprint(port, "gids/", i)] = &fstest.MapFile{Data: []byte(g[0] + "\n")}
		sys[fmt.Sprint(port, "gid_attrs/types/", i)] = &fstest.MapFile{Data: []byte(g[1] + "\n")}
	}
	return sys
}

const (
	noGID = "0000:0000:0000:0000:0000:0000:0000:0000"
	gid   = "0000:0000:0000:0000:0000:ffff:7f00:0001"
)

func TestRDMADevices(t *testing.T) {
	t.Parallel()
	var texts []string
	for _, d := range rdmaDevices(sysWith([2]string{gid, "IB/RoCE v1"}, [2]string{gid, "RoCE v2"}, [2]string{noGID, ""},
		[2]string{"fe80:0000:0000:0000:0000:0000:0000:0001", "RoCE v2"})) {
		texts = append(texts, d.String())
	}
	if want := []string{"mlx5_0 at 127.0.0.1, fe80::1", "mlx5_1 without an address for RoCE v2"}; !slices.Equal(texts, want) {
		t.Errorf("%q, want %q", texts, want)
	}
}

// Each check says what is the matter and leaves alone what could not be reached.
func TestCheckRDMA(t *testing.T) {
	t.Parallel()
	cards := softcard.New(t, 1)
	lacking := func(why error) func(at netip.Addr) (card.Card, error) {
		return func(netip.Addr) (card.Card, error) { return nil, fmt.Errorf("%w: do this", why) }
	}
	there := sysWith([2]string{"fe80:0000:0000:0000:0000:0000:0000:0001", "RoCE v2"}, [2]string{gid, "RoCE v2"})
	for _, test := range []struct {
		name string
		sys  fs.FS
		edit func(o *Options)
		want string // the states of the checks, and then whether it is usable
	}{
		{"all is well", there, nil, "ok ok ok ok ok ok true"},
		{"no device", sysWith(), func(o *Options) { o.cards = lacking(card.ErrNoCard) }, "ok failed - - - - false"},
		{"nothing at all", fstest.MapFS{}, nil, "failed - - - - - false"},
		{"another address", there, func(o *Options) { o.RDMAAddr, o.cards = netip.MustParseAddr("10.0.0.1"), lacking(card.ErrNoCard) }, "ok failed - - - - false"},
		{"no library", there, func(o *Options) { o.cards = lacking(card.ErrNoLibrary) }, "ok ok failed - - - false"},
		{"no permission", there, func(o *Options) { o.cards = lacking(card.ErrPermission) }, "ok ok ok failed - - false"},
		{"too little memory", there, func(o *Options) { o.cards = lacking(card.ErrMemoryLimit) }, "ok ok ok ok failed - false"},
		{"a disk", there, func(o *Options) { o.Media, o.Dir = MediaFile, "x" }, "ok ok ok ok ok failed false"},
		{"no pool named", there, func(o *Options) { o.Media = MediaFile }, "ok ok ok ok ok - true"},
		{"no such pool", there, func(o *Options) { o.Media, o.Pool = MediaPmem, "/dev/dax99.9" }, "ok ok ok ok ok failed false"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			if limit, limited := lockLimit(); limited && limit < usualRing && test.name == "no pool named" {
				test.want = "ok ok ok ok failed - false" // as for most users but root
			}
			o := Options{Media: MediaVolatile, PoolSize: 4096, cards: cards.Open, Logger: testLogger(t)}
			if test.edit != nil {
				test.edit(&o)
			}
			listen := o.Listen
			c := rdmaCheck{opts: o.withDefaults(), sys: test.sys}
			c.opts.Listen = listen
			r := c.run(t.Context())
			if at := r.Checks[1]; r.Usable && !strings.HasPrefix(at.Text, "127.0.0.1") {
				t.Errorf("the card is looked for at %q, and writers come in by 127.0.0.1", at.Text)
			}
			var got []string
			for _, s := range r.Checks {
				got = append(got, strings.Replace(s.State, StepUntried, "-", 1))
				if s.State == StepFailed && s.Text == "" {
					t.Errorf("%s has failed, and nobody knows why", s.Name)
				}
			}
			if text := fmt.Sprint(strings.Join(got, " "), " ", r.Usable); text != test.want {
				t.Errorf("%s, want %s: %+v", text, test.want, r.Checks)
			}
		})
	}
}
