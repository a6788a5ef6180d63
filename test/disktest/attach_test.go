package disktest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

const keptFiles = 24

// content is that of a writer's n-th file.
func content(n int64) []byte {
	b := make([]byte, 4096*(1+n%40))
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(n >> 16)}).Read(b)
	return b
}

// writer writes and syncs files in a folder, and deletes older ones.
type writer struct {
	dir     string
	written atomic.Int64
	stop    atomic.Bool
	ended   chan error
}

func write(dir string) *writer {
	w := &writer{dir: dir, ended: make(chan error, 1)}
	go func() {
		var err error
		for n := int64(0); err == nil && !w.stop.Load(); n++ {
			if err = w.file(n); err == nil {
				w.written.Add(1)
			}
		}
		w.ended <- err
	}()
	return w
}

func (w *writer) file(n int64) error {
	f, err := os.Create(fmt.Sprint(w.dir, "/", n))
	if err != nil {
		return err
	}
	_, err = f.Write(content(n))
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil && n >= 2*keptFiles {
		err = os.Remove(fmt.Sprint(w.dir, "/", n-2*keptFiles))
	}
	return err
}

// more waits for more files, and returns how many there have been.
func (w *writer) more(t *testing.T) int64 {
	t.Helper()
	end := time.After(patience)
	for want := w.written.Load() + 4; w.written.Load() < want; {
		select {
		case err := <-w.ended:
			t.Fatalf("%v\n%s", err, story())
		case <-end:
			t.Fatalf("the disk hangs\n%s", story())
		case <-time.After(20 * time.Millisecond):
		}
	}
	return w.written.Load()
}

func check(t *testing.T, dir string, written int64) {
	t.Helper()
	for n := max(0, written-keptFiles); n < written; n++ {
		if got, err := os.ReadFile(fmt.Sprint(dir, "/", n)); err != nil || !bytes.Equal(got, content(n)) {
			t.Errorf("file %d in %s differs: %v", n, dir, err)
		}
	}
}

func attach(t *testing.T, volume, driver string) string {
	t.Helper()
	device := sh(t, "graven volume attach "+volume+" --driver "+driver+" 2>/tmp/said || { cat /tmp/said; false; }")
	if !strings.HasPrefix(device, "/dev/"+driver) {
		t.Fatalf("the device of %s is %q", driver, device)
	}
	return device
}

// cutPower ends the machine under mounted file systems. What their writers have synced is noted outside.
func cutPower(t *testing.T) {
	var writers []*writer
	for i, driver := range drivers {
		create(t, driver)
		device := attach(t, driver, driver)
		sh(t, fmt.Sprintf("mkfs.%s -q %s && mkdir /mnt/%s && mount -t %[1]s %[2]s /mnt/%[3]s", []string{"ext4", "xfs"}[i], device, driver))
		writers = append(writers, write("/mnt/"+driver))
	}
	for i, w := range writers {
		must(t, os.WriteFile("/job/"+drivers[i], strconv.AppendInt(nil, w.more(t), 10), 0o600))
		w.stop.Store(true) // so that it deletes none of them
	}
	port, err := os.OpenFile("/dev/port", os.O_WRONLY, 0)
	must(t, err)
	_, err = port.WriteAt([]byte{1}, 0xf4)
	t.Fatalf("the power is still there: %v", err)
}

func afterPowerCut(t *testing.T) {
	for i, driver := range drivers {
		written, err := strconv.ParseInt(sh(t, "cat /job/"+driver), 10, 64)
		must(t, err)
		attach(t, driver, driver)
		sh(t, fmt.Sprintf("mount -t %s /run/graven/disks/%s/disk /mnt", []string{"ext4", "xfs"}[i], driver))
		check(t, "/mnt", written)
		sh(t, "umount /mnt")
	}
}

// survives has all that can happen to the disk of the volume with the driver's name.
func survives(t *testing.T, driver string) {
	device, gateway, keeper := attach(t, driver, driver), "graven-volume@"+driver, "graven-disk@"+driver
	for _, unit := range []string{gateway, keeper} {
		const noIO = 0x80000
		sh(t, fmt.Sprintf("for task in /proc/%d/task/*; do [ $(($(cut -d' ' -f9 $task/stat) & %d)) != 0 ] || exit 1; done", pidOf(t, unit), noIO))
	}
	for _, fs := range []struct{ name, mkfs, check string }{{"xfs", "mkfs.xfs -qf", "xfs_repair -n"}, {"ext4", "mkfs.ext4 -qF", "e2fsck -fn"}} {
		mount := "mount -t " + fs.name + " " + device + " /mnt"
		sh(t, fs.mkfs+" "+device+" && "+mount)
		w, begun := write("/mnt"), time.Now()
		for range *kills {
			w.more(t)
			restart(t, gateway, syscall.SIGKILL)
		}
		w.more(t)
		t.Logf("%s: %d kills in %v", fs.name, *kills, time.Since(begun))
		if fs.name == "ext4" {
			sh(t, "cp /bin/graven /bin/new && mv /bin/new /bin/graven") // an upgrade
			for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
				restart(t, keeper, signal)
				w.more(t)
				restart(t, gateway, signal)
				restart(t, keeper, signal)
				w.more(t)
			}
			if *other != "" {
				changesRelease(t, w, gateway, keeper)
			}
			fails(t, "graven volume detach "+driver, "it is mounted")
			fails(t, "graven volume snapshot rollback "+driver+"@any --yes", "is attached to this host")
		}
		w.stop.Store(true)
		must(t, <-w.ended)
		sh(t, "fstrim /mnt && umount /mnt && "+fs.check+" "+device+" && "+mount)
		check(t, "/mnt", w.written.Load())
		sh(t, "umount /mnt")
	}
	sh(t, "blkdiscard -o 104857600 -l 4096 "+device+" && head -c 8192 /bin/graven | dd of="+device+" bs=4096 seek=25600 oflag=direct && blkdiscard -o 104857600 -l 8192 "+device+
		" && dd if="+device+" bs=4096 skip=25600 count=2 iflag=direct | cmp -n 8192 - /dev/zero")
	writesSectors(t, device)
	fails(t, "cp -a "+device+" /dev/other && exec 7</dev/other && rm /dev/other && graven volume detach "+driver, "has it open")
	grows(t, driver, device)
	isLeftBehind(t, driver)
	shutsDown(t, driver)
}

// writesSectors writes all sectors of two blocks at the same time.
func writesSectors(t *testing.T, device string) {
	const at = 100 << 20
	f, err := os.OpenFile(device, os.O_RDWR|syscall.O_DIRECT, 0)
	must(t, err)
	defer f.Close()
	aligned, err := syscall.Mmap(-1, 0, 8192, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	must(t, err)
	copy(aligned, content(1))
	var all errgroup.Group
	for i := range 16 {
		all.Go(func() error { _, err := f.WriteAt(aligned[512*i:][:512], at+512*int64(i)); return err })
	}
	must(t, all.Wait())
	clear(aligned)
	if _, err := f.ReadAt(aligned, at); err != nil || !bytes.Equal(aligned, content(1)) {
		t.Errorf("the sectors differ: %v", err)
	}
}

// changesRelease replaces the gateway and the keeper by those of the other release, and then by today's.
func changesRelease(t *testing.T, w *writer, gateway, keeper string) {
	for _, program := range []string{*other, "graven"} {
		for _, unit := range []string{gateway, keeper} {
			must(t, os.WriteFile("/run/units/"+unit+".program", []byte(program), 0o600))
			restart(t, unit, syscall.SIGTERM)
			w.more(t)
			shUntil(t, fmt.Sprintf("[ $(readlink /proc/$(cat /run/units/%s.pid)/exe) = /bin/%s ]", unit, program))
			w.more(t)
		}
	}
}

func grows(t *testing.T, driver, device string) {
	sh(t, "mount -t ext4 "+device+" /mnt")
	if driver == "ublk" {
		fails(t, "graven volume resize ublk 400MiB", "before Linux 6.16")
		sh(t, "umount /mnt && graven volume detach ublk")
		device = attach(t, driver, driver)
		sh(t, "mount -t ext4 "+device+" /mnt")
	} else {
		sh(t, "graven volume resize nbd 360MiB")
		growsUnderWaitingRequests(t, device)
	}
	sh(t, "[ $(blockdev --getsize64 "+device+") = 419430400 ] && resize2fs "+device)
}

// growsUnderWaitingRequests resizes while the kernel has no connection. Linux 6.12 would wait for the requests under the lock that the next one needs.
func growsUnderWaitingRequests(t *testing.T, device string) {
	const gateway = "graven-volume@nbd"
	sh(t, "mv /run/graven/disks/nbd/control /run/graven/disks/nbd/away")
	fails(t, "graven volume resize nbd 400MiB", "not its disk")
	sh(t, "mv /run/graven/disks/nbd/away /run/graven/disks/nbd/control && touch /run/units/"+gateway+".hold")
	must(t, syscall.Kill(pidOf(t, gateway), syscall.SIGKILL))
	var all errgroup.Group
	all.Go(func() error {
		_, err := attempt("dd if=" + device + " of=/dev/null count=1 bs=4096 iflag=direct")
		return err
	})
	for range 4 { // one of them reaches the next gateway before the kernel does
		conn, err := net.Dial("unix", "/run/graven/disks/nbd/control")
		must(t, err)
		_, err = conn.Write([]byte("r")) // as `attach` does
		must(t, err)
		all.Go(func() error { _, err := io.ReadAll(conn); return errors.Join(err, conn.Close()) })
	}
	shUntil(t, "cat /proc/[0-9]*/stat | grep '(dd) D'") // a request without a connection does not count as in flight
	sh(t, "rm /run/units/"+gateway+".hold")
	shUntil(t, "grep -x 819200 /sys/block/"+filepath.Base(device)+"/size")
	must(t, all.Wait())
	sh(t, "grep -x 2000 /sys/block/"+filepath.Base(device)+"/queue/io_timeout")
}

// isLeftBehind has another host take the volume and give it back, while no keeper runs. The mounted file system must not write again.
func isLeftBehind(t *testing.T, driver string) {
	keeper := "graven-disk@" + driver
	sh(t, "echo before >/mnt/file && sync && touch /run/units/"+keeper+".hold")
	must(t, syscall.Kill(pidOf(t, keeper), syscall.SIGKILL))
	sh(t, "graven volume takeover "+driver+" --hostname h2")
	kill := background(t, "h2", "volume", "serve", driver, "--hostname", "h2", "--socket", "/tmp/h2", "--via", "tcp")
	shUntil(t, "grep -q 'is ready' /run/units/h2.log")
	kill()
	sh(t, "graven volume takeover "+driver)
	shUntil(t, "graven volume ls | grep '^"+driver+" .*h1'")
	sh(t, "rm /run/units/"+keeper+".hold")
	shUntil(t, "grep 'another host has had' /run/units/"+keeper+".log")
	fails(t, "echo after | dd of=/mnt/file conv=fsync", "")
	device := attach(t, driver, driver)
	sh(t, "umount /mnt && mount -t ext4 "+device+" /mnt && grep -x before /mnt/file")
}

// shutsDown stops the services under a mounted file system, as systemd does with one that it does not know. A container has it, too, and a file open.
func shutsDown(t *testing.T, driver string) {
	sh(t, `dmesg -c && echo last >/mnt/file && rm -f /mnt/bye /mnt/open
		unshare -m sh -c 'trap "echo bye >/mnt/bye; exit" TERM; exec 3>/mnt/open; while sleep 1 3>&-; do :; done' >/dev/null 2>&1 &
		unshare -m sh -c 'touch /tmp/idle; exec sleep 600' >/dev/null 2>&1 & echo $! >/tmp/idle.pid`)
	shUntil(t, "[ -e /mnt/open ] && rm /tmp/idle")
	sh(t, "echo stopping >/run/units/state && systemctl stop graven-disk@"+driver+" && systemctl stop graven-volume@"+driver)
	fails(t, "touch /mnt/below", "Read-only")
	sh(t, "! grep ext4 /proc/$(cat /tmp/idle.pid)/mounts | grep /mnt && kill $(cat /tmp/idle.pid) && umount /mnt && echo running >/run/units/state")

	// The next boot has lost the record, and starts the services.
	sh(t, "rm -r /run/graven/disks/"+driver+" && systemctl start graven-volume@"+driver+" && systemctl start graven-disk@"+driver)
	shUntil(t, "[ -e /run/graven/disks/"+driver+"/disk ]")
	sh(t, "readlink /run/graven/disks/"+driver+"/disk | grep /dev/"+driver+" && mount -t ext4 /run/graven/disks/"+driver+"/disk /mnt")
	sh(t, "grep -x last /mnt/file && grep -x bye /mnt/bye && umount /mnt && ! dmesg | grep -i -e 'I/O error' -e 'aborting journal' -e recovery")
	sh(t, "graven volume detach "+driver+" && systemctl stop graven-volume@"+driver+" && [ ! -e /var/lib/graven-disks/"+driver+" ]")
	sh(t, "[ ! -e /run/graven/disks/"+driver+" ] && ! systemctl is-active graven-volume@"+driver)
}

func badInput(t *testing.T) {
	sh(t, "graven volume detach nbd")
	sh(t, "graven volume set nbd --block-size 4096") // its ext4 has blocks of 1 KiB
	sh(t, "graven volume attach nbd 2>&1 | grep 'volume set nbd --block-size 512' && [ $(blockdev --getss /run/graven/disks/nbd/disk) = 4096 ]")
	fails(t, "graven volume set nbd --block-size 512", "is attached to this host")
	sh(t, "graven volume detach nbd && graven volume set nbd --block-size 512")
	sh(t, "echo 2 >/proc/sys/kernel/io_uring_disabled")
	fails(t, "graven volume attach ublk --driver ublk", "kernel.io_uring_disabled")
	sh(t, "graven volume takeover ublk --hostname h2")
	fails(t, "graven volume attach ublk", "on host h2")
	sh(t, "[ ! -e /run/graven/disks/ublk ] && ! systemctl is-active graven-volume@ublk")
	sh(t, "echo 'nobody:x:65534:65534::/:/bin/sh' >/etc/passwd")
	fails(t, "su nobody -c 'graven volume attach ublk'", "only root")

	sh(t, "rmmod ublk_drv nbd && mv /lib/modules /lib/hidden")
	fails(t, "graven volume attach nbd", "install the kernel's modules")
	sh(t, "mv /lib/hidden /lib/modules && find /lib/modules -name ublk_drv.ko -exec mv {} /tmp ';'")

	// A gateway by hand, and the driver that is left. Then the volume is deleted under its file system.
	kill := background(t, "hand", "volume", "serve", "nbd", "--via", "tcp")
	shUntil(t, "grep -q 'is ready' /run/units/hand.log")
	device := sh(t, "graven volume attach nbd")
	sh(t, "mount -t ext4 "+device+" /mnt && grep -x last /mnt/file")
	kill()
	shUntil(t, "graven volume rm nbd --yes 2>&1 | grep 'waits for its gateway'")
	sh(t, "graven volume release nbd && graven volume rm nbd --yes")
	fails(t, "graven volume serve nbd", "nbd")
	fails(t, "echo after | dd of=/mnt/file conv=fsync", "")
	sh(t, "grep 'was deleted' /run/graven/disks/nbd/log && umount /mnt && graven volume detach nbd && graven volume rm ublk --yes")
}
