package hypervisors

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// A third copy takes half as much space again.
func TestProxmoxCapacityFollowsTheCopies(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	total := func(options string) float64 {
		t.Helper()
		p.storages["gv"]["graven_options"] = options
		space, said := n.try("status", "gv", p.storages["gv"])
		if len(space) != 4 {
			t.Fatalf("with %s: got %v and %q", options, space, said)
		}
		return space[0].(float64)
	}
	byDefault := total("locality=on")
	for options, want := range map[string]float64{"copies=2": 1, "locality=on copies=3": 2.0 / 3, "min-copies=1": 1} {
		if got := total(options) / byDefault; math.Abs(got-want) > 0.01 {
			t.Errorf("with %s, the capacity is %.2f of the default, want %.2f", options, got, want)
		}
	}
}

// A storage without graven_store or copies gets the defaults of the API servers.
func TestProxmoxCapacityFollowsTheServers(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	total := func(store string, copies int) float64 {
		t.Helper()
		n.useAPI(withDefaults(t, p.API, store, copies))
		return n.call("status", "gv", p.storages["gv"]).(float64)
	}
	if got := total("cluster://", 3) / total("cluster://", 2); math.Abs(got-2.0/3) > 0.01 {
		t.Errorf("three copies have %.2f of the capacity of two, want 0.67", got)
	}
	if got := total("s3://volumes/", 2); got != 0 {
		t.Errorf("a bucket has the capacity %.0f, want none", got)
	}
}

// withDefaults returns a proxy that answers as a server with --volume-store and --volume-copies, which `graven dev`
// lacks.
func withDefaults(t *testing.T, api, store string, copies int) string {
	t.Helper()
	to, err := url.Parse(api)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(to)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/volumes" {
			proxy.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"items": [], "default_store": %q, "default_copies": %d}`, store, copies)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// A lock and a burst need a rate, which the storage may have as an option of its own.
func TestProxmoxJoinsOptionsAndLimits(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	p.vms[100], p.vms[101] = "a", "a"
	has := func(name string, want openapi.VolumeLimits) {
		t.Helper()
		if got := p.Volume(name).Limits; got != want {
			t.Errorf("%s has the limits %+v, want %+v", name, got, want)
		}
	}

	locked := openapi.VolumeLimits{IOPS: 500, Locked: true}
	p.storages["gv"]["graven_options"] = "iops=500 lock-limits=on"
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-1", 1024)
	has("vm-100-disk-1", locked)
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-state-a", 1024)
	has("vm-100-state-a", openapi.VolumeLimits{})

	p.storages["gv"]["graven_iops"], p.storages["gv"]["graven_options"] = 500, "lock-limits=on"
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 1024)
	has("vm-100-disk-0", locked)
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-state-b", 1024)

	p.storages["gv"]["graven_options"] = "burst=10s"
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-2", 1024)
	n.call("vdisk_create_base", "gv:vm-100-disk-2")
	n.call("vdisk_clone", "gv:base-100-disk-2", 101)
	has("vm-101-disk-0", openapi.VolumeLimits{IOPS: 500, BurstSeconds: 10})
}

// The record's host_risk lacks this risk, because no API server can tell what kind of folder a store is.
func TestProxmoxWarnsOfALocalFolder(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	p.vms[100] = "a"
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 1024)
	p.storages["gv"]["graven_store"] = t.TempDir()
	n.warns("disk vm-100-disk-1: the store is ", "vdisk_alloc", "gv", 100, "raw", "vm-100-disk-1", 1024)
}

func TestProxmoxCloneKeepsWhatItsDataNeeds(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	p.vms[100], p.vms[101] = "a", "a"
	p.storages["gv"]["graven_options"] = "encrypt=on block-size=512"
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 1024)
	n.call("vdisk_create_base", "gv:vm-100-disk-0")

	p.storages["gv"]["graven_options"] = "encrypt=Off block-size=4096"
	n.call("vdisk_clone", "gv:base-100-disk-0", 101)
	if v := p.Volume("vm-101-disk-0"); v.Encryption == nil || v.BlockSizeBytes != 512 {
		t.Errorf("the clone has the encryption %v and blocks of %d bytes", v.Encryption, v.BlockSizeBytes)
	}
}

// Only the template's own encryption rules an option out.
func TestProxmoxCloneGetsTheOptionsThatItsTemplateAllows(t *testing.T) {
	p := newProxmox(t, e2e.LongLease, "--encrypt-volumes", "--pool-size", "1GiB")
	n := p.node("a", 15)
	for _, c := range []struct {
		vm              int
		template, clone string
		isEncrypted     bool
	}{
		{100, "locality=on", "locality=on", true},
		{110, "encrypt=off", "encrypt=off", false},
		{120, "encrypt=off", "encrypt=off compress=on", false},
		{130, "encrypt=on", "encrypt=off compress=on", true},
	} {
		p.vms[c.vm], p.vms[c.vm+1] = "a", "a"
		p.storages["gv"]["graven_options"] = c.template
		n.call("vdisk_alloc", "gv", c.vm, "raw", fmt.Sprintf("vm-%d-disk-0", c.vm), 1024)
		n.call("vdisk_create_base", fmt.Sprintf("gv:vm-%d-disk-0", c.vm))

		p.storages["gv"]["graven_options"] = c.clone
		made, said := n.try("vdisk_clone", fmt.Sprintf("gv:base-%d-disk-0", c.vm), c.vm+1)
		if len(made) == 0 {
			t.Errorf("%+v: the clone was refused: %s", c, said)
		} else if v := p.Volume(fmt.Sprintf("vm-%d-disk-0", c.vm+1)); (v.Encryption != nil) != c.isEncrypted {
			t.Errorf("%+v: the clone has the encryption %v", c, v.Encryption)
		}
	}
}

// graven_encrypt=0 means what encrypt=off means in graven_options.
func TestProxmoxCloneOfAPlainTemplateStaysPlain(t *testing.T) {
	p := newProxmox(t, e2e.LongLease, "--encrypt-volumes")
	n := p.node("a", 15)
	for vm, isEncrypted := range map[int]bool{100: false, 110: true} {
		p.vms[vm], p.vms[vm+1] = "a", "a"
		p.storages["gv"]["graven_encrypt"] = map[bool]int{true: 1}[isEncrypted]
		n.call("vdisk_alloc", "gv", vm, "raw", fmt.Sprintf("vm-%d-disk-0", vm), 1024)
		n.call("vdisk_create_base", fmt.Sprintf("gv:vm-%d-disk-0", vm))

		p.storages["gv"]["graven_encrypt"] = 0
		n.call("vdisk_clone", fmt.Sprintf("gv:base-%d-disk-0", vm), vm+1)
		if got := p.Volume(fmt.Sprintf("vm-%d-disk-0", vm+1)).Encryption != nil; got != isEncrypted {
			t.Errorf("the clone is encrypted: %t; want %t, as its template", got, isEncrypted)
		}
	}
}

// The plugin has values of its own for the log. The operator has named each option once, and needs no warning.
func TestProxmoxTakesOptionsOfTheLogWithoutAWarning(t *testing.T) {
	p := newProxmox(t, e2e.LongLease)
	n := p.node("a", 15)
	p.vms[100], p.vms[101] = "a", "a"
	p.storages["gv"]["graven_options"] = "capacity=80MiB"
	n.call("vdisk_alloc", "gv", 100, "raw", "vm-100-disk-0", 1024)
	n.call("vdisk_create_base", "gv:vm-100-disk-0")
	n.call("vdisk_clone", "gv:base-100-disk-0", 101)
	for _, name := range []string{"base-100-disk-0", "vm-101-disk-0"} {
		if got := p.Volume(name).Log.CapacityBytes; got != 80<<20 {
			t.Errorf("the log of %s has %d bytes, want 80 MiB", name, got)
		}
	}
}
