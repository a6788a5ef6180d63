package lab

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/test/disk"
)

// Guest is the Debian of tools/vm/debian, with the host name h1 or h2. It has the lab's folder share as /share,
// and a copy of the lab's file data.img, if that exists, as /dev/vdb.
type Guest struct {
	Shell
	// MayLoseDisks allows the kernel's messages about a disk that fails.
	MayLoseDisks bool

	lab   *Lab
	boots int
	index string // of its disk and its tap device

	qemu    *subprocess.Process
	conn    net.Conn
	answers *bufio.Reader
}

// Boot starts a new guest.
func (l *Lab) Boot() *Guest {
	l.T.Helper()
	return l.boot("0")
}

// BootSecond starts the guest h2, in one network with the lab and the first guest.
func (l *Lab) BootSecond() *Guest {
	l.T.Helper()
	l.Run("ip tuntap add tap1 mode tap")
	l.T.Cleanup(func() { l.Run("ip link delete tap1") })
	g := l.boot("1") // with the first guest's name and address, so it is connected only afterwards
	g.Run(`sed -i 's/` + GuestAddress + `/` + secondAddress + `/; s/\bh1$/h2/' /etc/hostname /etc/hosts /etc/network/interfaces
		echo h2 >/proc/sys/kernel/hostname
		ip address delete ` + GuestAddress + `/24 dev eth0; ip address add ` + secondAddress + `/24 dev eth0
		ip route replace default via ` + Address)
	l.Run("ip link set tap1 master hosts up")
	return g
}

func (l *Lab) boot(index string) *Guest {
	l.T.Helper()
	g := &Guest{lab: l, index: index}
	g.Shell = Shell{T: l.T, execute: g.execute}
	l.Run(`mkdir -p share; qemu-img create -q -f qcow2 -F raw -b "` + l.Tools + `/debian-12/root.img" root` + index + `.qcow2`)
	l.Run(`[[ -e data.img ]] || truncate -s 1M data.img
		qemu-img create -q -f qcow2 -F raw -b data.img data` + index + `.qcow2`)
	g.Start()
	g.Want("running", "systemctl is-system-running --wait")
	return g
}

// Start boots a guest that is off. It does not wait for the other services.
func (g *Guest) Start() {
	g.T.Helper()
	l := g.lab
	g.boots++
	shell, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(l.Dir, "shell.sock")})
	g.Check(err)
	defer shell.Close()
	// The journal goes to the console, too, so that it has what happens at the end of a shutdown.
	g.qemu = l.Start(g.console(), `qemu-system-x86_64 `+disk.TryKVM()+` \
		-accel tcg,thread=multi,tb-size=1024 -cpu Nehalem -smp `+fmt.Sprint(l.GuestCPUs)+` \
		-m 4G -nodefaults -display none -no-reboot \
		-kernel "`+l.Tools+`/debian-12/vmlinuz" -initrd "`+l.Tools+`/debian-12/initramfs" \
		-append 'console=hvc0 panic=-1 mitigations=off nokaslr init_on_alloc=0 net.ifnames=0 loglevel=5 systemd.show_status=0 systemd.journald.forward_to_console=1 tsc=reliable' \
		-drive file=root`+g.index+`.qcow2,if=virtio -drive file=data`+g.index+`.qcow2,if=virtio -device virtio-rng-pci \
		-netdev tap,id=net,ifname=tap`+g.index+`,script=no,downscript=no -device virtio-net-pci,netdev=net,mac=52:54:00:12:34:5`+g.index+`,romfile= \
		-fsdev local,id=share,path=share,security_model=none,readonly=on -device virtio-9p-pci,fsdev=share,mount_tag=share \
		-device virtio-serial-pci -chardev stdio,id=console -device virtconsole,chardev=console \
		-chardev socket,id=shell,path=shell.sock -device virtserialport,chardev=shell,name=shell`)
	g.Check(shell.SetDeadline(time.Now().Add(time.Minute)))
	conn, err := shell.Accept()
	g.Check(err)
	g.conn, g.answers = conn, bufio.NewReader(conn)
	g.T.Cleanup(func() { _ = conn.Close() })
	_, err = g.answer()
	g.Check(err)
}

func (g *Guest) console() string { return fmt.Sprint("console", g.index, "-", g.boots) }

func (g *Guest) execute(script string) (string, error) {
	g.Check(g.conn.SetDeadline(time.Now().Add(patience()))) // the last answer's deadline may have passed
	if _, err := fmt.Fprintln(g.conn, base64.StdEncoding.EncodeToString([]byte(script))); err != nil {
		return "", err
	}
	return g.answer()
}

func (g *Guest) answer() (string, error) {
	g.T.Helper()
	g.Check(g.conn.SetDeadline(time.Now().Add(patience())))
	line, err := g.answers.ReadString('\n')
	if err != nil {
		g.T.Fatalf("the guest does not answer: %v", err)
	}
	status, encoded, _ := strings.Cut(line, " ")
	out, err := base64.StdEncoding.DecodeString(encoded)
	if err == nil && status != "0" {
		err = fmt.Errorf("exit status %s", status)
	}
	return string(out), err
}

// Reboot has systemd shut the guest down, checks its console, and starts it again.
func (g *Guest) Reboot() {
	g.T.Helper()
	g.Shutdown()
	g.Start() // within QEMU, the kernel would take minutes to decompress itself
}

// Shutdown is the first half of Reboot.
func (g *Guest) Shutdown() {
	g.T.Helper()
	g.Run("systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot")
	select {
	case <-g.qemu.Done():
	case <-time.After(patience()):
		g.T.Fatal("the guest does not shut down")
	}
	g.checkConsole()
	if !strings.Contains(g.Console(), "reboot: Restarting system") {
		g.T.Fatal("the guest has ended before its shutdown was complete")
	}
}

// SetLink connects the guest to the network, or cuts it off. The test can still run scripts there.
func (g *Guest) SetLink(up bool) {
	g.T.Helper()
	g.lab.Run("ip link set tap" + g.index + map[bool]string{true: " master hosts", false: " nomaster"}[up])
}

// CutPower ends the guest at once, and checks its console.
func (g *Guest) CutPower() {
	g.T.Helper()
	subprocess.Stop(0, g.qemu)
	g.checkConsole()
}

// Console returns the messages of the kernel and the journal since the last boot.
func (g *Guest) Console() string {
	g.T.Helper()
	text, err := os.ReadFile(filepath.Join(g.lab.Dir, g.console()+".log"))
	g.Check(err)
	return string(text)
}

// checkConsole fails the test for each line about a lost request, a crash, or a unit that systemd could not order or stop.
func (g *Guest) checkConsole() {
	g.T.Helper()
	bad := regexp.MustCompile(`.*(I/O error|EXT4-fs error|XFS .*[Ss]hut|Aborting journal|blocked for more than|Out of memory|panic|fatal error|` +
		`ordering cycle|graven.*(timed out\. |Killing process|status=31/SYS)|Failed unmounting (srv|.*globalmount)).*`)
	for _, line := range bad.FindAllString(strings.ReplaceAll(g.Console(), "panic=-1", ""), 20) {
		if !g.MayLoseDisks || !regexp.MustCompile(`nbd|ublk|nvme|blocked for more than`).MatchString(line) {
			g.T.Errorf("%s: %s", g.console(), line)
		}
	}
}
