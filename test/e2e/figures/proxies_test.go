package figures

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

func BenchmarkProxies(b *testing.B) {
	b.Run("plain", func(b *testing.B) { measureProxies(b) })
	b.Run("TLS", func(b *testing.B) { measureProxies(b, "--tls") })
}

func measureProxies(b *testing.B, flags ...string) {
	r, c := begin(b), newCluster(b, flags...)
	ways := c.waysToVolumes()
	for _, p := range []pattern{
		{"randread", "4k", 1},
		{"randread", "4k", 32},
		{"read", "1m", 4},
		{"randwrite", "4k", 1},
		{"randwrite", "4k", 32},
		{"write", "1m", 4},
	} {
		for range rounds {
			for _, w := range ways {
				r.add(fmt.Sprintf("%v, IOPS: %s", p, w.name), w.iops(p))
			}
		}
		if p.depth == 1 {
			r.add("bare round trips a second", c.bareRoundTrips())
		}
	}
}

// bareRoundTrips returns the rate at which two programs in C exchange 4 KiB and a short answer over TCP.
func (h host) bareRoundTrips() float64 {
	h.b.Helper()
	program := filepath.Join(h.b.TempDir(), "exchange")
	e2e.Output(h.b, disk.Tool(h.b, "cc"), "-O2", "-o", program, e2e.Path("tools/bench/exchange.c"))
	port := h.exec("%s serve 4096", program).Await(h.b, `(\d+)\n`)[1]
	return e2e.Decoded[float64](h.b, strings.Fields(h.run("%s run 4096 1 2000 %s", program, port))[0])
}

// way leads to a filled volume.
type way struct {
	name string
	gateway
}

func (c cluster) waysToVolumes() []way {
	c.b.Helper()
	scheme := "nbd"
	if c.Own.CA != "" {
		scheme = "nbds"
		c.becomeAdmin()
	}
	for _, name := range []string{"local", "one", "shared"} {
		c.graven("volume create %s --size 256MiB", name)
	}
	through := func(proxy int, args string) gateway {
		v := e2e.Decoded[openapi.Volume](c.b, c.graven("volume publish -o json %s", args))
		name := strings.Fields(args)[0]
		return gateway{c.Process, c.b, fmt.Sprintf("%s://%s/%s", scheme, v.Publication.Proxies[proxy].Address, name)}
	}
	ways := []way{
		{"local", c.serve("local")},
		{"by the gateway's agent", through(0, "one")},
		{"by another agent", through(1, "one")},
		{"shared", through(0, "shared --shared")},
	}
	for _, w := range ways {
		w.fio(fill)
	}
	return ways
}

// becomeAdmin gives commands and fio the admin's certificate. fio allows no files in a URI, and
// libnbd looks in the home folder only for users other than root.
func (c cluster) becomeAdmin() {
	b, home := c.b, c.b.TempDir()
	b.Helper()
	dir := filepath.Join(home, ".pki", "libnbd")
	must(b, os.MkdirAll(dir, 0o700))
	for _, f := range []struct{ path, variable, link string }{
		{c.Own.CA, "GRAVEN_TLS_CA", "ca-cert.pem"},
		{c.Own.Cert, "GRAVEN_TLS_CERT", "client-cert.pem"},
		{c.Own.Key, "GRAVEN_TLS_KEY", "client-key.pem"},
	} {
		b.Setenv(f.variable, f.path)
		must(b, os.Symlink(f.path, filepath.Join(dir, f.link)))
	}
	script := fmt.Appendf(nil, "#!/bin/sh\nHOME=%s exec unshare --map-user=1 %s \"$@\"\n", home, disk.Tool(b, "fio"))
	must(b, os.WriteFile(home+"/fio", script, 0o700))
	b.Setenv("PATH", home+":"+os.Getenv("PATH"))
}
