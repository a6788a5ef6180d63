package hypervisors

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/testport"
)

// playedProgram is a program in the PATH of a command, whose calls the test answers.
type playedProgram struct {
	t       *testing.T
	dir     string
	calls   chan struct{}
	answers *os.File
	answer  func(args []string) (out string, ok bool)
}

func playProgram(t *testing.T, name string, answer func(args []string) (out string, ok bool)) *playedProgram {
	t.Helper()
	p := &playedProgram{t: t, dir: t.TempDir(), calls: make(chan struct{}, 1), answer: answer}
	fifo := func(name string) *os.File {
		path := filepath.Join(p.dir, name)
		if err := syscall.Mkfifo(path, 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	calls := fifo("calls")
	p.answers = fifo("answers")
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(calls); lines.Scan(); {
			p.calls <- struct{}{}
		}
	})
	t.Cleanup(func() {
		_, _ = calls.Close(), p.answers.Close()
		reading.Wait()
	})
	// Another process writes it: a child of this one could inherit the open file, which can't be run then.
	const script = `#!/bin/sh
cd "${0%/*}"
printf '%s\n' "$@" >args
echo >calls
read -r status <answers
cat out >&$((status + 1))
exit "$status"
`
	e2e.Output(t, "sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, filepath.Join(p.dir, name), script)
	return p
}

// run runs a command that may call the program, and returns what it has printed.
func (p *playedProgram) run(stdin io.Reader, command ...string) (stdout, stderr string, status int) {
	p.t.Helper()
	caller := e2e.StartProgram(p.t, stdin, "env", append([]string{"PATH=" + p.dir + ":" + os.Getenv("PATH")}, command...)...)
	for {
		select {
		case <-caller.Done():
			return caller.Stdout(), caller.Stderr(), caller.ExitCode()
		case <-time.After(e2e.Patience):
			p.t.Fatalf("%s does not end: %s", caller.Name, caller.Stderr())
		case <-p.calls:
			out, ok := p.answer(strings.Split(strings.TrimSuffix(e2e.TextOf(p.t, filepath.Join(p.dir, "args")), "\n"), "\n"))
			e2e.WriteFile(p.t, filepath.Join(p.dir, "out"), out)
			if _, err := p.answers.WriteString(map[bool]string{true: "0\n", false: "1\n"}[ok]); err != nil {
				p.t.Fatal(err)
			}
		}
	}
}

// domainXML is a domain with the disk of the docs for each volume.
func domainXML(t *testing.T, volumes ...string) string {
	t.Helper()
	_, disk, _ := strings.Cut(e2e.TextOf(t, e2e.Path("docs/integrate/libvirt.md")), "```xml\n")
	disk, _, _ = strings.Cut(disk, "```")
	var disks []string
	for _, name := range volumes {
		disks = append(disks, strings.ReplaceAll(disk, "v1", name))
	}
	return "<domain type='kvm'><devices>" + strings.Join(disks, "") + "</devices></domain>"
}

// hookHost is a host with the package's hook and unit, on which the test plays libvirt and systemd.
type hookHost struct {
	*playedProgram
	name, root string
	units      map[string]*e2e.Gateway // those that are active, by volume
	enabled    map[string]bool
	broken     string // the volume whose unit does not start
}

func newHookHost(t *testing.T, name, api string) *hookHost {
	t.Helper()
	h := &hookHost{name: name, root: t.TempDir(), units: map[string]*e2e.Gateway{}, enabled: map[string]bool{}}
	h.playedProgram = playProgram(t, "systemctl", h.systemctl)
	h.write("etc/graven/volume.env", fmt.Sprintf("GRAVEN_API=%q\nGRAVEN_HOSTNAME=%s\nGRAVEN_MIGRATION_LISTEN=127.0.0.1:0\n", api, name))
	h.write("hook", strings.ReplaceAll(e2e.TextOf(t, e2e.Path("deploy/libvirt/hook")), "/usr/bin/graven libvirt-hook", "graven libvirt-hook --root '"+h.root+"'"))
	return h
}

func (h *hookHost) write(file, text string) {
	h.t.Helper()
	file = filepath.Join(h.root, file)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		h.t.Fatal(err)
	}
	e2e.WriteFile(h.t, file, text)
}

func (h *hookHost) systemctl(args []string) (string, bool) {
	name := strings.TrimSuffix(strings.TrimPrefix(args[1], "graven-volume@"), ".service")
	switch unit := h.units[name]; {
	case args[0] == "is-active":
		return "", unit != nil
	case args[0] == "is-enabled":
		return "", h.enabled[name]
	case args[0] == "start" && name == h.broken:
		return "Job failed.", false
	case args[0] == "start" && unit == nil:
		h.startUnit(name)
	case args[0] == "stop" && !slices.Contains(args, "--job-mode=ignore-dependencies"):
		h.t.Error("in a shutdown of the host, this stop waits for libvirt-guests, and that for the hook")
	case args[0] == "stop" && unit != nil:
		unit.Stop()
		delete(h.units, name)
	}
	return "", true
}

func (h *hookHost) startUnit(name string) {
	h.t.Helper()
	unit := strings.ReplaceAll(e2e.TextOf(h.t, e2e.Path("deploy/systemd/graven-volume@.service")), "%i", name)
	var command []string
	for _, m := range regexp.MustCompile(`(?m)^EnvironmentFile=-(.*)`).FindAllStringSubmatch(unit, -1) {
		b, _ := os.ReadFile(h.root + m[1]) // each is optional
		environ, _ := settings.EnvironmentFile(b)
		command = append(command, environ...)
	}
	h.write("run/graven-"+name+"/made", "")
	for word := range strings.FieldsSeq(regexp.MustCompile(`(?m)^ExecStart=/usr/bin/(.*)`).FindStringSubmatch(unit)[1]) {
		command = append(command, strings.Replace(word, "/run/", h.root+"/run/", 1))
	}
	s := &e2e.Gateway{T: h.t, Process: e2e.StartProgram(h.t, nil, "env", append(command, "-o", "json")...)}
	s.URI = s.Process.Await(h.t, `"uri": "(.*)"`)[1]
	h.units[name] = s
}

// hook returns what a step that fails says, or "".
func (h *hookHost) hook(domain, xml, step string) string {
	h.t.Helper()
	out, said, status := h.run(strings.NewReader(xml), "sh", filepath.Join(h.root, "hook"), domain, step, "-", "-")
	if out != "" {
		h.t.Errorf("%s prints %q, which libvirt would take for the domain's XML", step, out)
	}
	if status == 0 {
		return ""
	}
	return fmt.Sprintf("%s on %s: status %d: %s", step, h.name, status, said)
}

func (h *hookHost) steps(domain, xml string, steps ...string) {
	h.t.Helper()
	for _, step := range steps {
		if said := h.hook(domain, xml, step); said != "" {
			h.t.Fatal(said)
		}
	}
}

// The steps are in the order in which libvirt 9.0 was seen to run them.
func (h *hookHost) start(domain, xml string) {
	h.t.Helper()
	h.steps(domain, xml, "prepare", "start", "started")
}

func (h *hookHost) receive(domain, xml string) {
	h.t.Helper()
	h.steps(domain, xml, "migrate", "prepare", "start", "started")
}

func (h *hookHost) stop(domain, xml string) {
	h.t.Helper()
	h.steps(domain, xml, "stopped", "release")
}

func (h *hookHost) refuses(domain, xml, want string) {
	h.t.Helper()
	if said := h.hook(domain, xml, "prepare"); !strings.Contains(said, want) {
		h.t.Fatalf("%s on %s: %q, want %q", domain, h.name, said, want)
	}
	h.stop(domain, xml)
}

func (h *hookHost) serves(volumes ...string) {
	h.t.Helper()
	if len(h.units) != len(volumes) || slices.ContainsFunc(volumes, func(name string) bool { return h.units[name] == nil }) {
		h.t.Fatalf("%s has the gateways %v, want %v", h.name, h.units, volumes)
	}
}

// hookCluster has two hosts and the volumes.
func hookCluster(t *testing.T, lease time.Duration, volumes ...string) (c *e2e.Dev, h1, h2 *hookHost) {
	t.Helper()
	c = e2e.VolumeCluster(t, lease)
	for _, name := range volumes {
		e2e.Must(t, "volume", "create", name, "--size", "16MiB", "--capacity", "64MiB", "--api", c.API)
	}
	return c, newHookHost(t, "h1", c.API), newHookHost(t, "h2", c.API)
}

func isListedOn(c *e2e.Dev, want string, volumes ...string) {
	c.T.Helper()
	for _, name := range volumes {
		got := "none"
		switch hosts := c.Volume(name).Hosts; {
		case len(hosts) > 1:
			got = hosts[0].Host + ", migrating to " + hosts[1].Host
		case len(hosts) == 1 && hosts[0].Pinned:
			got = hosts[0].Host + ", pinned"
		case len(hosts) == 1:
			got = hosts[0].Host
		}
		if got != want {
			c.T.Fatalf("the host of %s is %q, want %q", name, got, want)
		}
	}
}

// A guest with two disks, of which it only writes one, starts, migrates, and stops.
func TestLibvirtHookMigrates(t *testing.T) {
	e2e.Long(t)
	c, h1, h2 := hookCluster(t, e2e.LongLease, "v1", "v2")
	vm := domainXML(t, "v1", "v2")
	h1.start("vm1", vm)
	h1.units["v1"].Must("write -P 1 0 4k")
	isListedOn(c, "h1, pinned", "v1", "v2")

	h2.refuses("vm1", vm, "volume v1: it is on host h1\nhint: if its guest no longer runs there, `graven volume takeover v1`")
	h1.refuses("vm2", vm, "volume v1 is used by domain vm1")
	h2.steps("vm1", vm, "migrate") // --offline
	h2.write("etc/libvirt/qemu/vm1.xml", vm)
	h2.refuses("vm1", vm, "it is on host h1")
	h2.steps("vm1", vm, "migrate") // which libvirt has given up before it began
	for file, age := range map[string]time.Duration{"etc/libvirt/qemu/vm1.xml": time.Hour, "run/graven/libvirt/v1.incoming": time.Minute} {
		if err := os.Chtimes(filepath.Join(h2.root, file), time.Time{}, time.Now().Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	h2.refuses("vm1", vm, "it is on host h1")
	h1.serves("v1", "v2")
	h2.serves()

	h2.receive("vm1", vm) // and it is aborted
	isListedOn(c, "h1, migrating to h2", "v1", "v2")
	h2.stop("vm1", vm)
	isListedOn(c, "h1, pinned", "v1", "v2")
	h2.refuses("vm1", vm, "it is on host h1")

	for i, way := range [][2]*hookHost{{h1, h2}, {h2, h1}} {
		from, to := way[0], way[1]
		to.receive("vm1", vm)
		from.units["v1"].Must(fmt.Sprintf("read -P %d 0 4k", i+1), "write -P 9 0 4k")
		to.units["v1"].Must("read -P 9 0 4k", fmt.Sprintf("write -P %d 0 4k", i+2))
		from.stop("vm1", vm)
		from.serves()
		to.units["v2"].Must("read -P 0 0 4k")
		isListedOn(c, to.name+", pinned", "v1", "v2")
	}

	h1.stop("vm1", domainXML(t)) // its disks were detached
	h1.serves()
	isListedOn(c, "none", "v1", "v2")
	h1.start("vm2", vm)
	h1.units["v1"].Must("read -P 3 0 4k")
}

// The proxy in volume.env is meant for S3, and does not lead to the API.
func TestHooksPassAProxyBy(t *testing.T) {
	e2e.Long(t)
	c, h1, _ := hookCluster(t, e2e.LongLease, "v1")
	// Go uses no proxy for loopback, but knows its name only in lower case.
	h1.write("etc/graven/volume-v1.env", "GRAVEN_API="+strings.ReplaceAll(c.API, "127.0.0.1", "LOCALHOST")+
		"\nHTTP_PROXY=http://"+testport.Reserve(t)+"\n")
	h1.start("vm1", domainXML(t, "v1"))
	isListedOn(c, "h1, pinned", "v1")

	config := filepath.Join(h1.root, "etc/graven/volume-v1.env")
	input := strings.NewReader("action=monitor\nvolumes=v1\nlogin_timeout=1\n")
	if _, said, _ := e2e.Run(t, input, "fence-agent", "--config", config); strings.Contains(said, "HTTP_PROXY") {
		t.Errorf("the fence agent has used the proxy: %s", said)
	}
}

// A start that fails at its second disk gives the first one back.
func TestLibvirtHookFails(t *testing.T) {
	e2e.Long(t)
	c, h1, _ := hookCluster(t, e2e.LongLease, "v1", "v2")
	h1.refuses("vm1", domainXML(t, "v1", "v3"), "`graven volume ls`")
	h1.serves()
	h1.broken = "v2"
	h1.refuses("vm1", domainXML(t, "v1", "v2"), "Job failed.\nhint: `journalctl -u graven-volume@v2`")
	h1.serves()
	isListedOn(c, "none", "v1", "v2")
}

func TestLibvirtHookAfterLostHost(t *testing.T) {
	e2e.Long(t)
	c, h1, h2 := hookCluster(t, e2e.ShortLease, "v1")
	vm := domainXML(t, "v1")
	h1.start("vm1", vm)
	h1.units["v1"].Must("write -P 1 0 4k")
	h1.units["v1"].Process.Send(t, syscall.SIGSTOP)
	lose := func(h *hookHost) {
		h.units["v1"].Process.Send(t, syscall.SIGKILL)
		await.Until(t, func() string { return "the lease does not end" }, func() bool { return c.Volume("v1").State != openapi.VolumeServed })
	}
	h2.refuses("vm1", vm, "it is on host h1")
	e2e.Must(t, "volume", "takeover", "v1", "--hostname", "h2", "--api", c.API)
	h2.start("vm1", vm) // it does not wait for a lease
	h2.units["v1"].Must("read -P 1 0 4k", "write -P 2 0 4k")

	newHookHost(t, "h1", c.API).refuses("vm1", vm, "it is on host h2") // its autostart
	isListedOn(c, "h2, pinned", "v1")
	lose(h2)
	h2 = newHookHost(t, "h2", c.API) // after a power cut
	h2.start("vm1", vm)
	h2.units["v1"].Must("read -P 2 0 4k")
}

// A unit that the operator has enabled runs on, and its guest starts even if the hook can't ask the control plane.
func TestLibvirtHookWithEnabledUnit(t *testing.T) {
	e2e.Long(t)
	c, h1, _ := hookCluster(t, e2e.LongLease, "v1")
	vm := domainXML(t, "v1")
	h1.enabled["v1"] = true
	h1.startUnit("v1")
	for i := range 2 {
		h1.start("vm1", vm)
		h1.units["v1"].Must(fmt.Sprintf("read -P %d 0 4k", i), "write -P 1 0 4k")
		isListedOn(c, "h1, pinned", "v1")
		h1.stop("vm1", vm)
		h1.serves("v1")
	}
	h1.enabled["v1"] = false
	h1.write("etc/graven/volume-v1.env", "GRAVEN_TLS_CA="+filepath.Join(h1.root, "missing"))
	h1.start("vm1", vm)
	h1.stop("vm1", vm)
	h1.units["v1"].Must("read -P 1 0 4k")
}

func TestLibvirtHookLeavesOthersAlone(t *testing.T) {
	disk.Tool(t, "sh")
	t.Parallel()
	h := newHookHost(t, "h1", "no URL")
	h.answer = func(args []string) (string, bool) {
		t.Errorf("systemctl %q", args)
		return "", false
	}
	for _, xml := range []string{"", "<domain><name>\xff", domainXML(t), "<domain><description>/run/graven-v1/v1.sock</description></domain>"} {
		h.steps("--vm 1", xml, "migrate", "restore", "prepare", "start", "started", "reconnect", "stopped", "release")
	}
	if _, err := os.Stat(filepath.Join(h.root, "run")); err == nil {
		t.Error("the hook has left files")
	}
	h.refuses("vm1", strings.TrimSuffix(domainXML(t, "v1"), "</domain>"), "read the domain's XML")
}
