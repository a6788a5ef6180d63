package faults

import (
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/miniotest"
	"github.com/gravenio/graven/test/testseed"
)

var (
	guestKernel = flag.String("guestkernel", "", "folder with the kernel of the tests' virtual machine; `make guesttest` names it")
	powerCuts   = flag.Int("powercuts", 2, "how often TestVolumePowerCut cuts the power")
	guestSeed   = flag.Uint64("guestseed", 0, "seed of TestVolumePowerCut; 0 for the usual one")
)

// guest is a virtual machine that runs commands. The volume is its disk /dev/vda.
type guest struct {
	t    *testing.T
	qemu *e2e.Process
	in   io.Writer
	read int // bytes of its output that belong to earlier commands
}

// packGuest returns the file that guests boot into.
func packGuest(t *testing.T, programs ...string) string {
	t.Helper()
	if *guestKernel == "" {
		t.Skip("it needs the kernel of the tests' virtual machine: see `make guesttest`")
	}
	file := filepath.Join(t.TempDir(), "initramfs")
	args := []string{*guestKernel, e2e.Path("tools/vm/guest"), file, "/etc/mke2fs.conf", "/usr/libexec/coreutils/libstdbuf.so"}
	for _, program := range append(programs, "mkfs.ext4", "e2fsck", "sqlite3", "stdbuf") {
		path, err := exec.LookPath(program)
		if err != nil {
			path = "/usr/sbin/" + program // Debian's users don't have it in the PATH
		}
		args = append(args, path)
	}
	if out, err := exec.Command(e2e.Path("tools/vm/initramfs"), args...).CombinedOutput(); err != nil {
		t.Fatalf("pack the guest: %v\n%s", err, out)
	}
	return file
}

// boot starts a guest with the options for QEMU that `graven volume serve` prints.
func boot(h *e2e.VolumeHost, initramfs string) *guest {
	h.T.Helper()
	g := launch(h.T, initramfs, h.QEMU)
	g.answer()
	return g
}

// launch starts QEMU with more options, as a shell reads them. The words of through come before its command.
func launch(t *testing.T, initramfs, options string, through ...string) *guest {
	t.Helper()
	r, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	t.Cleanup(func() { _ = in.Close() })
	return &guest{t: t, in: in, qemu: e2e.StartProgram(t, r, "sh", "-c", fmt.Sprintf(`exec %s qemu-system-x86_64 \
		%s -accel tcg,thread=multi -cpu max -m 256M -nodefaults -display none -no-reboot \
		-kernel %s/vmlinuz -initrd %s -append "panic=-1 mitigations=off tsc=unstable" \
		-device virtio-serial-pci -chardev stdio,id=commands,signal=off -device virtserialport,chardev=commands \
		%s`, strings.Join(through, " "), disk.TryKVM(), words.Shell(*guestKernel), words.Shell(initramfs), options))}
}

func (g *guest) send(command string) {
	g.t.Helper()
	if _, err := io.WriteString(g.in, command+"\n"); err != nil {
		g.t.Fatalf("the guest has ended: %v\n%s", err, g.qemu.Stderr())
	}
}

// guestPatience is longer than patience: the guest's CPU is emulated, and beside other tests it takes more than a minute to boot.
const guestPatience = 5 * e2e.Patience

var exited = regexp.MustCompile(`(?m)^exit (\d+)\n`)

// answer returns the output and the exit status of the oldest command that runs.
func (g *guest) answer() (string, int) {
	g.t.Helper()
	var at []int
	await.Within(g.t, guestPatience, func() string { return "the guest does not answer: " + g.qemu.Stdout()[g.read:] + g.qemu.Stderr() }, func() bool {
		at = exited.FindStringSubmatchIndex(g.qemu.Stdout()[g.read:])
		return at != nil
	})
	text := g.qemu.Stdout()[g.read:]
	g.read += at[1]
	status, _ := strconv.Atoi(text[at[2]:at[3]])
	return text[:at[0]], status
}

// must runs a command that has to succeed.
func (g *guest) must(command string) string {
	g.t.Helper()
	g.send(command)
	out, status := g.answer()
	if status != 0 {
		g.t.Fatalf("%s: exit status %d\n%s", command, status, out)
	}
	return out
}

func (g *guest) kill() {
	_ = g.qemu.Signal(syscall.SIGKILL)
	<-g.qemu.Done()
}

// fileWriter writes files to the disk until /tmp/stop exists, deletes some, and keeps the checksums outside of the disk.
const fileWriter = `while [ ! -e /tmp/stop ]; do
  i=$((i + 1));
  dd if=/dev/urandom of=/disk/$i bs=64k count=$((1 + i % 16)) conv=fsync 2>/dev/null && sha1sum /disk/$i >>/tmp/sums &&
  cp /disk/$i /disk/deleted && sync && rm /disk/deleted && { [ $((i % 8)) != 0 ] || fstrim /disk; } || exit 1;
done; echo stopped >/tmp/stop`

// A guest's file system goes on when its disk's gateway, a daemon, or everything is killed and started again. A snapshot that
// was taken meanwhile has the files of its moment.
func TestVolumeUnderGuest(t *testing.T) {
	e2e.Long(t)
	initramfs := packGuest(t)
	h := e2e.NewVolumeHost(t, e2e.ShortLease, "1GiB")
	guestSurvives(h, initramfs)
}

// The same with the store on S3, whose server is away for a while, too.
func TestVolumeUnderGuestOnS3(t *testing.T) { // not in parallel: it sets keys in the environment
	if testing.Short() {
		t.Skip("runs a cluster of processes")
	}
	initramfs := packGuest(t)
	s3 := miniotest.Start(t)
	s3.MakeBucket(t, "volumes")
	for _, v := range s3.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	h := e2e.NewVolumeHost(t, e2e.ShortLease, "1GiB", "--store", "s3://volumes/a?endpoint="+s3.Endpoint)
	h.S3 = s3
	guestSurvives(h, initramfs)
}

func guestSurvives(h *e2e.VolumeHost, initramfs string) {
	t := h.T
	t.Helper()
	g := boot(h, initramfs)
	g.must("mkfs.ext4 -q /dev/vda && mount /dev/vda /disk && fstrim /disk")
	g.must("(" + strings.ReplaceAll(fileWriter, "\n", " ") + ") >/tmp/writer 2>&1 &")
	files := func() int {
		n, _ := strconv.Atoi(strings.TrimSpace(g.must("cat /tmp/writer >&2; cat /tmp/sums 2>/dev/null | wc -l")))
		return n
	}
	more := func(n int) {
		t.Helper()
		want := files() + n
		await.Until(t, func() string {
			return "the guest does not write: " + h.Gateway.Stderr() + g.must("cat /tmp/writer; dmesg | tail")
		},
			func() bool { return files() >= want })
	}
	more(8)
	g.must("cp /tmp/sums /disk/sums && sync")
	e2e.Must(t, "volume", "snapshot", "create", "v1@s", "--api", h.API)
	later := files() + 2 // the writer may have begun the one before
	for range 2 {
		h.KillGateway()
		h.Serve()
		more(5)
	}
	h.RestartAgent()
	more(5)
	h.KillEverything()
	h.StartEverything()
	more(5)
	g.must("touch /tmp/stop; while [ ! -s /tmp/stop ]; do sleep 0.1; done")
	cloneHas(h, initramfs, later)
	g.must("echo 3 >/proc/sys/vm/drop_caches; sha1sum -c -s /tmp/sums")
	t.Logf("%d files", files())
	g.must("umount /disk && e2fsck -fn /dev/vda")
	g.kill()
	h.KillGateway()
	h.Serve()
	if out, err := exec.Command("/usr/sbin/e2fsck", "-fn", h.CopyDisk()).CombinedOutput(); err != nil {
		t.Errorf("e2fsck on the host: %v\n%s", err, out)
	}
}

// cloneHas boots a guest with a clone of v1@s, which has the files in /disk/sums and not yet the file later. Then it makes a new
// file system there, which must not change v1.
func cloneHas(h *e2e.VolumeHost, initramfs string, later int) {
	t := h.T
	t.Helper()
	e2e.Must(t, "volume", "create", "v2", "--from", "v1@s", "--capacity", "64MiB", "--api", h.API)
	clone := &e2e.VolumeHost{Dev: h.Dev, T: t, Name: "v2", Socket: filepath.Join(t.TempDir(), "v2")}
	clone.Serve()
	g := boot(clone, initramfs)
	g.send(fmt.Sprintf("mount /dev/vda /disk && wc -l </disk/sums && sha1sum -c -s /disk/sums && [ ! -e /disk/%d ]", later))
	clone.KillGateway()
	clone.RestartAgent()
	clone.Serve()
	out, status := g.answer()
	if status != 0 {
		t.Fatalf("the clone does not have the files of the snapshot: %s%s", out, g.must("ls -l /disk; dmesg | tail"))
	}
	t.Logf("%s files in the clone", strings.TrimSpace(out))
	g.must("umount /disk && e2fsck -fn /dev/vda")
	g.must("mkfs.ext4 -q /dev/vda && mount /dev/vda /disk && fstrim /disk && umount /disk && e2fsck -fn /dev/vda")
	g.kill()
	clone.KillGateway()
}

// commitModes are the ways in which SQLite makes a commit durable. With DELETE, synchronous=FULL does not: it leaves the
// removal of the journal, which commits, to the file system.
var commitModes = [...]string{"WAL; PRAGMA synchronous=FULL", "TRUNCATE; PRAGMA synchronous=FULL", "DELETE; PRAGMA synchronous=EXTRA"} // read-only

// SQLite in a guest loses no committed row when the guest, the gateway, all daemons, the API server and etcd are killed at any
// moment.
func TestVolumePowerCut(t *testing.T) {
	e2e.Long(t)
	initramfs := packGuest(t)
	seed := *guestSeed
	if seed == 0 {
		seed = testseed.New(t)
	}
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	h := e2e.NewVolumeHost(t, e2e.ShortLease, "256MiB")
	g := boot(h, initramfs)
	g.must("mkfs.ext4 -q /dev/vda && mount /dev/vda /disk")
	g.must("sqlite3 /disk/db 'CREATE TABLE t (i INTEGER PRIMARY KEY, data BLOB)'")
	rows := 0
	for cut := 1; cut <= *powerCuts; cut++ {
		mode := commitModes[cut%len(commitModes)]
		g.send(fmt.Sprintf("(echo 'PRAGMA journal_mode=%s;'; i=%d; while :; do i=$((i + 1));"+
			` echo "INSERT INTO t VALUES ($i, randomblob($((i * 7 %% 9000)))); SELECT 'row ' || $i;"; done) | stdbuf -oL sqlite3 /disk/db`, mode, rows))
		last := 0
		committed := func() int {
			out := g.qemu.Stdout()[g.read:]
			if at := strings.LastIndex(out[:strings.LastIndex(out, "\n")+1], "row "); at >= 0 {
				last, _ = strconv.Atoi(strings.TrimSpace(out[at+4:]))
			}
			return last
		}
		until := rows + 1 + random.IntN(100)
		await.Until(t, func() string { return "SQLite does not go on: " + g.qemu.Stdout()[g.read:] }, func() bool { return committed() >= until })
		time.Sleep(time.Duration(random.IntN(30)) * time.Millisecond) // any moment of a transaction
		if random.IntN(2) == 0 {
			g.kill()
			h.KillEverything()
		} else {
			h.KillEverything()
			g.kill()
		}
		acknowledged := committed()
		h.StartEverything()
		g = boot(h, initramfs)
		g.must("mount /dev/vda /disk")
		if out := strings.TrimSpace(g.must("sqlite3 /disk/db 'PRAGMA integrity_check'")); out != "ok" {
			t.Fatalf("power cut %d: integrity_check says %s", cut, out)
		}
		var last1, n int
		out := g.must("sqlite3 -separator ' ' /disk/db 'SELECT max(i), count(*) FROM t'")
		if _, err := fmt.Sscan(out, &last1, &n); err != nil || last1 != n || n < acknowledged {
			t.Fatalf("power cut %d: %d rows up to %d, want all up to %d at least (%v)", cut, n, last1, acknowledged, err)
		}
		t.Logf("power cut %d (%s): %d rows were acknowledged, there are %d", cut, mode, acknowledged, n)
		rows = n
	}
	g.must("umount /disk && e2fsck -fn /dev/vda")
}
