package hypervisors

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/network/qmp"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// proxmox plays a cluster of Proxmox VE, whose nodes are folders. The stand-ins for its Perl modules are in deploy/proxmox/test;
// PROXMOX_PERL_LIB names other folders, such as those of Proxmox's own sources.
type proxmox struct {
	*e2e.Dev
	t        *testing.T
	folder   string
	vms      map[int]string // the node that has each configuration
	storages map[string]map[string]any

	takesRisks bool // its storages make disks that one failed host would stop
}

// riskWarning is read-only.
var riskWarning = regexp.MustCompile(`(?m)^warning: disk \S+: (the store is |.*one failed host).*\n?`)

func newProxmox(t *testing.T, lease time.Duration, flags ...string) *proxmox {
	t.Helper()
	e2e.Long(t)
	for _, tool := range []string{"perl", "qemu-img", "qemu-system-x86_64"} {
		disk.Tool(t, tool)
	}
	folder, err := os.MkdirTemp("", "") // t.TempDir is too long for the sockets
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	return &proxmox{
		Dev: e2e.VolumeCluster(t, lease, flags...), t: t, folder: folder, vms: map[int]string{},
		storages: map[string]map[string]any{"gv": {"type": "graven", "graven_log_size": 64}},
	}
}

func (p *proxmox) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *proxmox) encode(v any) string {
	p.t.Helper()
	b, err := json.Marshal(v)
	p.check(err)
	return string(b)
}

// hasHosts checks a volume's list of hosts.
func (p *proxmox) hasHosts(volume, want string) {
	p.t.Helper()
	var hosts []string
	for _, h := range p.Volume(volume).Hosts {
		hosts = append(hosts, h.Host)
	}
	if got := strings.Join(hosts, " "); got != want {
		p.t.Fatalf("%s is on %q, want %q", volume, got, want)
	}
}

type proxmoxNode struct {
	*proxmox
	name, root string
	apiVersion int // of the storage plugins: 11 is Proxmox VE 8.4
	quorate    bool
	from       string // the source of the migration whose target is being started
	systemctl  chan net.Conn
	units      map[string]*e2e.Process
	devices    map[string]*playedDevice // by volume
}

func (p *proxmox) node(name string, apiVersion int) *proxmoxNode {
	p.t.Helper()
	n := &proxmoxNode{p, name, filepath.Join(p.folder, name), apiVersion, true, "", make(chan net.Conn), map[string]*e2e.Process{}, map[string]*playedDevice{}}
	for _, dir := range []string{"bin/real", "etc/graven", "run/qemu-server"} {
		p.check(os.MkdirAll(filepath.Join(n.root, dir), 0o700))
	}
	n.install("graven", "bin/real")
	for _, program := range []string{"graven", "systemctl", "setpriv"} {
		n.install(e2e.Path("deploy/proxmox/test/bin/"+program), "bin")
	}
	n.useAPI(p.API)
	ln, err := net.Listen("unix", filepath.Join(n.root, "systemd"))
	p.check(err)
	p.t.Cleanup(func() { _ = ln.Close() })
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			select {
			case n.systemctl <- conn:
			case <-p.t.Context().Done():
				_ = conn.Close()
			}
		}
	}()
	return n
}

func (n *proxmoxNode) install(program, dir string) {
	n.t.Helper()
	path, err := exec.LookPath(program)
	n.check(err)
	path, err = filepath.Abs(path)
	n.check(err)
	n.check(os.Symlink(path, filepath.Join(n.root, dir, filepath.Base(program))))
}

// socket returns where the node's gateway serves a volume.
func (n *proxmoxNode) socket(volume string) string {
	return filepath.Join(n.root, "run", "graven-"+volume, volume+".sock")
}

func (n *proxmoxNode) useAPI(url string) {
	e2e.WriteFile(n.t, filepath.Join(n.root, "etc/graven/volume.env"), fmt.Sprintf("GRAVEN_API = \"%s\"\r\n#GRAVEN_API=none\nGRAVEN_HOSTNAME=\\\n%s\n", url, n.name))
}

// systemd does what the stand-in for systemctl asks, and returns its exit status.
func (n *proxmoxNode) systemd(args []string) int {
	n.t.Helper()
	volume := strings.TrimSuffix(strings.TrimPrefix(args[len(args)-1], "graven-volume@"), ".service")
	verb, unit := args[0], n.units[volume]
	if verb == "is-active" && unit == nil {
		return 3
	}
	if (verb == "stop" || verb == "restart") && unit != nil {
		_ = unit.Signal(syscall.SIGTERM) // it may have ended with its volume
		unit.Exit(n.t)
		delete(n.units, volume)
	}
	if (verb == "start" || verb == "restart") && n.units[volume] == nil {
		n.check(os.MkdirAll(filepath.Dir(n.socket(volume)), 0o700))
		n.units[volume] = e2e.Start(n.t, nil, "volume", "serve", volume, "--socket", n.socket(volume), "--api", n.API,
			"--hostname", n.name, "--migration-listen", "127.0.0.1:0", "-o", "json")
		n.units[volume].Await(n.t, `"uri"`)
	}
	return 0
}

// crash kills a volume's gateway.
func (n *proxmoxNode) crash(volume string) {
	n.t.Helper()
	n.units[volume].Send(n.t, syscall.SIGKILL)
	n.units[volume].Exit(n.t)
	delete(n.units, volume)
}

// begin calls a function of PVE::Storage in a process that ends with its input. It returns when the function has returned or died.
func (n *proxmoxNode) begin(input io.Reader, function string, args ...any) *e2e.Process {
	n.t.Helper()
	e2e.WriteFile(n.t, filepath.Join(n.root, "cluster.json"),
		n.encode(map[string]any{"vms": n.vms, "quorate": n.quorate, "api": n.apiVersion, "storages": n.storages}))
	command := []string{"PVE_MIGRATED_FROM=" + n.from, "perl", "-T"}
	for _, dir := range filepath.SplitList(cmp.Or(os.Getenv("PROXMOX_PERL_LIB"), e2e.Path("deploy/proxmox/test"))) {
		command = append(command, "-I", dir)
	}
	perl := e2e.StartProgram(n.t, input, "env", append(command, e2e.Path("deploy/proxmox/test/node"), n.root, function, n.encode(args))...)
	look := time.NewTicker(20 * time.Millisecond)
	defer look.Stop()
	for deadline := time.After(e2e.Patience); ; {
		select {
		case conn := <-n.systemctl:
			line, err := bufio.NewReader(conn).ReadString('\n')
			n.check(err)
			if words := strings.Fields(line); words[0] == "graven" {
				fmt.Fprintln(conn, n.kernel(words[1:]))
			} else {
				fmt.Fprintln(conn, n.systemd(words))
			}
			n.check(conn.Close())
		case <-deadline:
			n.t.Fatalf("%s does not end: %s", perl.Name, perl.Stderr())
		case <-look.C:
			if json.Valid([]byte(perl.Stdout())) {
				return perl
			}
		case <-perl.Done():
			return perl
		}
	}
}

// try calls a function of PVE::Storage, and returns its results, or nil if it dies, and what it has said.
func (n *proxmoxNode) try(function string, args ...any) (results []any, said string) {
	n.t.Helper()
	perl := n.begin(nil, function, args...)
	if perl.Exit(n.t) == 0 {
		n.check(json.Unmarshal([]byte(perl.Stdout()), &results))
	}
	return results, perl.Stderr()
}

// call returns the first result of a function that must succeed without a warning.
func (n *proxmoxNode) call(function string, args ...any) any {
	n.t.Helper()
	results, said := n.try(function, args...)
	if n.takesRisks {
		said = riskWarning.ReplaceAllString(said, "")
	}
	if results == nil || said != "" {
		n.t.Fatalf("%s on %s with %v: %s", function, n.name, args, said)
	}
	return append(results, nil)[0]
}

func (n *proxmoxNode) returns(want any, function string, args ...any) {
	n.t.Helper()
	if got := n.encode(n.call(function, args...)); got != n.encode(want) {
		n.t.Fatalf("%s on %s with %v returns %s, want %s", function, n.name, args, got, n.encode(want))
	}
}

func (n *proxmoxNode) refuses(want, function string, args ...any) {
	n.t.Helper()
	if results, said := n.try(function, args...); results != nil || !strings.Contains(said, want) {
		n.t.Fatalf("%s on %s with %v: %v, %q; want an error with %q", function, n.name, args, results, said, want)
	}
}

func (n *proxmoxNode) warns(want, function string, args ...any) {
	n.t.Helper()
	if results, said := n.try(function, args...); results == nil || !strings.Contains(said, want) {
		n.t.Fatalf("%s on %s with %v: %v, %q; want a warning with %q", function, n.name, args, results, said, want)
	}
}

func (n *proxmoxNode) activate(volid string) {
	n.t.Helper()
	n.call("activate_volumes", []string{volid})
}

func (n *proxmoxNode) deactivate(volid string) {
	n.t.Helper()
	n.call("deactivate_volumes", []string{volid})
}

// poll does what pvestatd does every 10 seconds.
func (n *proxmoxNode) poll() {
	n.t.Helper()
	n.call("status", "gv", n.storages["gv"])
}

func (n *proxmoxNode) path(volid string, snapshot any) string {
	n.t.Helper()
	return fmt.Sprint(n.call("path", volid, snapshot))
}

// io runs commands of qemu-io on a path.
func (n *proxmoxNode) io(path string, commands ...string) {
	n.t.Helper()
	args := []string{"-f", "raw", path}
	if strings.Contains(path, "@") {
		args = append(args, "-r")
	}
	for _, c := range commands {
		args = append(args, "-c", c)
	}
	if out := e2e.Output(n.t, "qemu-io", args...); strings.Contains(out, "ailed") {
		n.t.Fatalf("%q on %s: %s", commands, path, out)
	}
}

// hasDisks checks the disks of a storage.
func (n *proxmoxNode) hasDisks(storage string, vmid any, want ...string) {
	n.t.Helper()
	lists, err := apicall.Decoded[map[string][]struct{ Volid string }]([]byte(n.encode(n.call("vdisk_list", storage, vmid))))
	n.check(err)
	got := map[string]bool{}
	for _, image := range lists[storage] {
		got[image.Volid] = true
	}
	wanted := map[string]bool{}
	for _, volid := range want {
		wanted[volid] = true
	}
	if n.encode(got) != n.encode(wanted) {
		n.t.Fatalf("%s has %v, want %v", storage, got, want)
	}
}

// ranUnlocked fails if a graven command with one of these words has run under the storage lock.
func (n *proxmoxNode) ranUnlocked(words ...string) {
	n.t.Helper()
	if os.Getenv("PROXMOX_PERL_LIB") != "" { // only the stand-ins record the commands
		return
	}
	commands, err := os.ReadFile(filepath.Join(n.root, "under-lock"))
	n.check(err)
	for _, word := range words {
		if strings.Contains(string(commands), " "+word+" ") {
			n.t.Errorf("%s has run under the storage lock:\n%s", word, commands)
		}
	}
}

func (n *proxmoxNode) hasGateways(want int) {
	n.t.Helper()
	if len(n.units) != want {
		n.t.Fatalf("%s runs the gateways %v, want %d", n.name, n.units, want)
	}
}

// proxmoxVM is a paused QEMU with one disk.
type proxmoxVM struct {
	*e2e.Process
	node        *proxmoxNode
	volid, file string // its files are file.qmp and so on
}

// startVM opens the disk as Proxmox does: with -drive before API version 12, and then with -blockdev under a throttle node.
func (n *proxmoxNode) startVM(vmid int, volid string, more ...string) *proxmoxVM {
	n.t.Helper()
	n.activate(volid)
	vm := &proxmoxVM{node: n, volid: volid, file: filepath.Join(n.root, "run/qemu-server", strconv.Itoa(vmid))}
	if n.apiVersion < 12 {
		more = append(more, "-drive", "file="+n.path(volid, nil)+",if=none,id=drive0,format=raw")
	} else {
		raw := map[string]any{"driver": "raw", "file": n.call("qemu_blockdev_options", volid, "10.0", map[string]any{})}
		raw = map[string]any{"driver": "blkdebug", "image": raw} // for the filter zeroinit of a disk that was moved, which only Proxmox's QEMU has
		more = append(more, "-object", "throttle-group,id=limits",
			"-blockdev", n.encode(map[string]any{"driver": "throttle", "throttle-group": "limits", "node-name": "drive0", "file": raw}))
	}
	vm.Process = e2e.StartProgram(n.t, nil, "qemu-system-x86_64", append(more, "-S", "-nodefaults", "-display", "none", "-m", "16",
		"-device", "virtio-blk-pci,drive=drive0,id=disk", "-pidfile", vm.file+".pid", "-qmp", "unix:"+vm.file+".qmp,server=on,wait=off")...)
	await.Until(n.t, vm.Stderr, func() bool { return vm.qmp("query-status", nil, nil) == nil })
	return vm
}

// qmp connects for each command, as Proxmox does.
func (vm *proxmoxVM) qmp(command string, arguments map[string]any, result any) error {
	m, err := qmp.Dial(vm.node.t.Context(), vm.file+".qmp")
	if err != nil {
		return err
	}
	defer m.Close()
	return m.Call(vm.node.t.Context(), command, arguments, result)
}

// try runs a command of qemu-io on the guest's device, and reports whether it has succeeded. QEMU prints the result itself.
func (vm *proxmoxVM) try(command string) (said string, ok bool) {
	before := len(vm.Stdout())
	err := vm.qmp("human-monitor-command", map[string]any{"command-line": fmt.Sprintf("qemu-io -d disk/virtio-backend %q", command)}, &said)
	if err != nil {
		return err.Error(), false
	}
	reply := said
	await.Until(vm.node.t, func() string { return "QEMU does not answer " + command + ": " + said + vm.Stderr() }, func() bool {
		said = reply + vm.Stdout()[before:]
		return strings.Contains(said, "ops/sec") || strings.Contains(said, "ailed")
	})
	return said, !strings.Contains(said, "ailed")
}

func (vm *proxmoxVM) io(commands ...string) {
	vm.node.t.Helper()
	for _, c := range commands {
		if said, ok := vm.try(c); !ok {
			vm.node.t.Fatalf("%s on %s: %s%s", c, vm.node.name, said, vm.Stderr())
		}
	}
}

func (vm *proxmoxVM) quit() {
	vm.node.t.Helper()
	vm.Send(vm.node.t, syscall.SIGTERM)
	vm.Exit(vm.node.t)
}

func (vm *proxmoxVM) stop() {
	vm.node.t.Helper()
	vm.quit()
	vm.node.deactivate(vm.volid)
}

// startTarget begins a live migration.
func (n *proxmoxNode) startTarget(vmid int, source *proxmoxVM) *proxmoxVM {
	n.t.Helper()
	n.from = source.node.name
	defer func() { n.from = "" }()
	return n.startVM(vmid, source.volid, "-incoming", "unix:"+filepath.Join(n.root, "migration"))
}

// migrate moves a VM to the node. The caller stops the source.
func (n *proxmoxNode) migrate(vmid int, source *proxmoxVM) *proxmoxVM {
	n.t.Helper()
	target := n.startTarget(vmid, source)
	n.check(source.qmp("migrate", map[string]any{"uri": "unix:" + filepath.Join(n.root, "migration")}, nil))
	for _, vm := range []*proxmoxVM{source, target} {
		var state struct{ Status string }
		await.Until(n.t, func() string { return "the migration is " + state.Status + vm.Stderr() }, func() bool {
			return vm.qmp("query-migrate", nil, &state) == nil && state.Status == "completed"
		})
	}
	n.vms[vmid] = n.name
	return target
}
