package nvmetarget

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/faultproxy"
	"github.com/gravenio/graven/test/nvmehost"
)

// linux is this machine's kernel as the host of a mapping, with a proxy in each path.
type linux struct {
	*world
	*nvmehost.Linux
	paths []*faultproxy.Proxy
}

func newLinux(t *testing.T, paths int, parameters string) *linux {
	l := &linux{Linux: nvmehost.NewLinux(t, paths, parameters), world: newWorld(t)}
	l.timing = usualTiming()
	l.disk.b = make([]byte, 96<<20)
	l.resize(64 << 20)
	for range paths {
		p := faultproxy.Start(t, l.agent())
		l.paths = append(l.paths, p)
		portal := netip.MustParseAddrPort(p.Addr())
		l.edit(func(all *[]Mapping) { (*all)[0].Portals = append((*all)[0].Portals, portal) })
	}
	t.Cleanup(func() {
		if t.Failed() {
			l.mu.Lock()
			t.Log(&l.logged)
			l.mu.Unlock()
		}
		l.Disconnect()
	})
	return l
}

func (l *linux) resize(size uint64) {
	l.disk.size.Store(size)
	l.edit(func(all *[]Mapping) { (*all)[0].Size = size })
}

// options are those of `nvme connect` and `connect-all` for the first portal.
func (l *linux) options() string {
	m := l.mappings[0]
	return fmt.Sprintf("-t tcp -a 127.0.0.1 -s %d --hostnqn %s --hostid %s --ctrl-loss-tmo=-1 --reconnect-delay=1 "+
		"-S %s", m.Portals[0].Port(), m.Host, m.ID, m.Key.Text())
}

func (l *linux) connectAll(flags string) {
	l.t.Helper()
	l.Sh("nvme connect-all " + l.options() + " " + flags)
	l.AwaitDevice()
}

// active returns the path on which the host writes.
func (l *linux) active() *faultproxy.Proxy {
	port := l.ActivePort()
	return l.paths[slices.IndexFunc(l.paths, func(p *faultproxy.Proxy) bool {
		return strings.HasSuffix(p.Addr(), ":"+port)
	})]
}

func (l *linux) moveGateway() {
	l.isDown.Store(true)
	l.replace(nil)
	time.Sleep(2 * time.Second)
	l.isDown.Store(false)
}

func (l *linux) grow() {
	l.resize(96 << 20)
	l.AwaitSize(96 << 20)
}

func TestLinuxOutlivesFaults(t *testing.T) {
	for _, policy := range []string{"numa", "round-robin"} {
		t.Run(policy, func(t *testing.T) {
			l := newLinux(t, 3, "iopolicy="+policy)
			l.connectAll("--hdr-digest --data-digest")
			freeze := func() {
				p := l.active()
				p.Hold(true)
				l.Progress()
				p.Hold(false)
			}
			l.UnderLoad(func() { l.active().Cut() }, freeze, l.moveGateway, l.grow, func() {
				l.Sh("resize2fs " + l.Device)
				l.active().Cut()
			})
			l.AwaitSize(96 << 20)
			if len(l.disk.discarded) == 0 {
				t.Error("no discard has reached the disk")
			}
		})
	}
}

// Only one path reports the growth at first, and then fails. Linux uses no path that still has the former size.
func TestLinuxGrowsWithoutTheAPI(t *testing.T) {
	l := newLinux(t, 2, "")
	l.connectAll("")
	write := "dd if=/dev/zero bs=4096 count=1 oflag=direct of=" + l.Device
	l.Sh(write)
	first := l.active()
	l.edit(func(*[]Mapping) { l.lacksAPI.Store(true) })
	l.disk.size.Store(96 << 20)
	l.Sh("nvme ns-rescan /dev/$(grep -lx optimized /sys/class/nvme/*/nvme*/ana_state | cut -d/ -f5)")
	l.AwaitSize(96 << 20)
	first.Hold(true)
	defer first.Hold(false)
	l.Sh(write + " seek=20000")
}

// The host follows the manual. Its key has a hash, unlike those that Graven makes.
func TestLinuxWithoutMultipath(t *testing.T) {
	l := newLinux(t, 1, "multipath=N io_timeout=86400")
	key, err := nvmewire.ParseKey(l.Sh("nvme gen-dhchap-key --hmac 3 --nqn " + hostNQN))
	l.must(err)
	l.edit(func(all *[]Mapping) { (*all)[0].Key = &key })
	connect := "nvme connect -n " + l.mappings[0].NQN() + " " + l.options()
	l.isDown.Store(true)
	if _, err := l.Try(connect); err == nil {
		t.Fatal("the connect has succeeded without a gateway, so no unit would repeat it")
	}
	l.isDown.Store(false)
	l.Sh(connect)
	l.AwaitDevice()
	if _, err := l.Try(connect); err == nil {
		t.Error("a second connect succeeds, so the manual's unit need not look for the subsystem")
	}
	l.Sh("grep -qsx " + l.mappings[0].NQN() + " /sys/class/nvme/*/subsysnqn")
	l.UnderLoad(l.paths[0].Cut, l.moveGateway, l.grow)
}

// Without multipath, Linux counts a command's timeouts. That is why the manual raises the timeout for such a host.
func TestLinuxAtAFullStore(t *testing.T) {
	for parameters, waits := range map[string]bool{
		"io_timeout=2": true, "multipath=N io_timeout=2": false, "multipath=N io_timeout=86400": true,
	} {
		t.Run(parameters, func(t *testing.T) {
			l := newLinux(t, 1, parameters)
			l.connectAll("")
			l.disk.isFull.Store(true)
			if waits {
				defer time.AfterFunc(30*time.Second, func() { l.disk.isFull.Store(false) }).Stop()
			}
			if out, err := l.Try("dd if=/dev/zero bs=4096 count=1 oflag=direct of=" + l.Device); (err == nil) != waits {
				t.Errorf("the write has ended with %v: %s", err, out)
			}
		})
	}
}

// XFS discards many ranges at once, and each counts for a limit. A full queue of writes would not time out at this one.
func TestLinuxDiscardsUnderALimit(t *testing.T) {
	const hole, holes = 4096, 1000
	l := newLinux(t, 1, "io_timeout=10")
	l.disk.b, l.disk.limit = make([]byte, 320<<20), rate.NewLimiter(50, 1)
	l.resize(320 << 20)
	l.connectAll("")
	l.Sh(fmt.Sprintf("mkfs.xfs -qK %[1]s && mount -t xfs -o discard %[1]s /mnt", l.Device))
	f, err := os.Create("/mnt/f")
	l.must(err)
	_, err = f.Write(make([]byte, 2*hole*holes))
	l.must(errors.Join(err, f.Sync()))
	for i := range int64(holes) {
		l.must(unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 2*hole*i, hole))
	}
	l.must(errors.Join(f.Sync(), f.Close()))
	await.Until(t, "the discards have ended, or have timed out", func() bool {
		if said, _ := l.Try("dmesg | grep -m 3 timeout"); said != "" {
			t.Errorf("the host has given its path up:\n%s", said)
			l.disk.limit.SetLimit(rate.Inf)
		}
		l.disk.mu.Lock()
		defer l.disk.mu.Unlock()
		return t.Failed() || len(l.disk.discarded) >= holes
	})
}

// The host gives the path up because of the write's timeout, so the target still has the controller.
func TestLinuxDelayedWrite(t *testing.T) {
	l := newLinux(t, 3, "io_timeout=8")
	l.connectAll("--keep-alive-tmo=120")
	write := func(text string) {
		l.Sh("yes " + text + " | head -c 4096 >/tmp/block")
		l.Sh("dd if=/tmp/block bs=4096 oflag=direct of=" + l.Device)
	}
	write("first")
	slow := l.active()
	slow.ToServer(faultproxy.Faults{Hold: true})
	write("old")
	write("new")
	slow.ToServer(faultproxy.Faults{})
	l.AwaitPaths()
	if got := l.Sh("dd if=" + l.Device + " bs=4096 count=1 iflag=direct 2>/dev/null | head -n 1"); got != "new" {
		t.Errorf("the block has %q", got)
	}
}

func TestLinuxIsRefused(t *testing.T) {
	l := newLinux(t, 3, "")
	l.connectAll("")
	write := "dd if=/dev/zero bs=4096 count=1 oflag=direct of=" + l.Device
	l.Sh(write)
	l.isUnmapped.Store(true)
	l.client.Refuse()
	if out, err := l.Try(write); err == nil || !strings.Contains(out, "dd: ") {
		t.Errorf("a write after the end of the mapping: %v, %s; want an error at once", err, out)
	}

	l.edit(func(all *[]Mapping) { *all = nil })
	for _, p := range l.paths {
		p.Cut()
	}
	l.Until("! ls /sys/class/nvme/*") // the host has given its paths up
}
