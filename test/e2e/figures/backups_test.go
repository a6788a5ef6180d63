package figures

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/miniotest"
	"github.com/gravenio/graven/volume/objects"
)

// withBucket makes an S3 server the target of the commands. No agent has its file, so a command does its own job.
func (c cluster) withBucket() *miniotest.Server {
	s3 := miniotest.Start(c.b)
	s3.MakeBucket(c.b, "backups")
	c.b.Setenv("AWS_ACCESS_KEY_ID", s3.AccessKey)
	c.b.Setenv("AWS_SECRET_ACCESS_KEY", s3.SecretKey)
	c.b.Setenv("GRAVEN_TARGETS", c.b.TempDir())
	c.graven("target init t s3://backups/t?endpoint=%s", s3.Endpoint)
	return s3
}

// bareRate compresses, encrypts and stores 1 GiB of random data as a backup does, and returns the MiB a second.
func bareRate(b *testing.B, s3 *miniotest.Server) float64 {
	ctx, where := b.Context(), objects.Location{Bucket: "backups", Prefix: "bare", Endpoint: s3.Endpoint}
	id, err := objects.Create(ctx, where)
	must(b, err)
	store, err := objects.Open(ctx, where, id)
	must(b, err)
	defer store.Close()
	key, err := targetfile.NewKey()
	must(b, err)
	var g errgroup.Group
	data, begun := e2e.RandomBytes(1, 32<<20), time.Now()
	for worker := range 2 {
		g.Go(func() error {
			out := bytes.NewBuffer(make([]byte, 0, 33<<20))
			z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
				zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false))
			for i := 0; i < 16 && err == nil; i++ {
				out.Reset()
				sealed, _ := age.Encrypt(out, key.Recipient())
				z.Reset(sealed)
				_, err = z.Write(data)
				err = errors.Join(err, z.Close(), sealed.Close(),
					store.Put(ctx, fmt.Sprint(worker, "-", i), out.Bytes()))
			}
			return err
		})
	}
	must(b, g.Wait())
	return 1024 / time.Since(begun).Seconds()
}

// peakOf follows a process to its end, and returns its largest resident memory in MiB.
func peakOf(p *e2e.Process) (peak float64) {
	for ; ; time.Sleep(50 * time.Millisecond) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		if _, err := fmt.Sscan(rest, &peak); err != nil {
			return peak / 1024
		}
	}
}

// A volume of 1 TiB gets 1 GiB of sequential changes, which are backed up again and again.
func BenchmarkBackup(b *testing.B) {
	r, c := begin(b), newCluster(b)
	s3 := c.withBucket()
	c.graven("volume create v --size 1TiB")
	g := c.serve("v")
	g.fio(fill, "--size=128m --refill_buffers")
	c.graven("backup create v")
	g.fio(fill, "--offset=500g --size=1g --refill_buffers")
	c.graven("volume snapshot create v@s")
	for range rounds {
		stored, bare := allocated(b, s3.Folder("backups", "t")), bareRate(b, s3)
		read, begun := counter(b, "io", "rchar", os.Getpid()), time.Now() // it includes the children that have ended
		p := c.remote().start("backup create v@s")
		r.add("peak memory, MiB", peakOf(p))
		finish(b, p)
		rate := 1024 / time.Since(begun).Seconds()
		r.add("read, MiB", (counter(b, "io", "rchar", os.Getpid())-read)/mib)
		r.add("stored, MiB", (allocated(b, s3.Folder("backups", "t"))-stored)/mib)
		r.add("backup, MiB/s", rate)
		r.add("bare, MiB/s", bare)
		r.add("backup / bare", rate/bare)
		c.graven("backup rm v@s")
	}
	// From here on, only the agents have the target's file.
	file, err := targetfile.Folder(os.Getenv("GRAVEN_TARGETS")).Read("t")
	must(b, err)
	agents := targetfile.Folder(filepath.Join(c.Data, "targets"))
	must(b, agents.Write(file))
	b.Setenv("GRAVEN_TARGETS", b.TempDir())
	const guest = randomWrites + " --size=128m --rate_iops=500"
	for range rounds {
		usual := g.fio(guest, timed()).Write.p99()
		r.add("the guest's usual p99, ms", usual)
		r.add("p99 during the baseline / usual", g.fioDuring(guest, func() { bareRate(b, s3) }).Write.p99()/usual)
		for _, file.Bandwidth = range []string{"none", "20MiB"} {
			must(b, agents.Write(file))
			during := g.fioDuring(guest, func() { c.graven("backup create v@s") }).Write.p99()
			r.add("p99 during an agent's backup / usual, bandwidth "+file.Bandwidth, during/usual)
			c.graven("backup rm v@s")
		}
	}
}

// Each region of a disk of 1 TiB has data, and the first eight regions are full. A reader takes one block, and then
// those regions.
func BenchmarkServedBackup(b *testing.B) {
	r, c := begin(b), newCluster(b)
	c.withBucket()
	c.graven("volume create v --size 1TiB")
	g := c.serve("v")
	g.fio("--rw=write:32764k --bs=4k --iodepth=16 --number_ios=32768")
	g.fio(fill, "--size=256m --refill_buffers")
	g.stop()
	c.graven("backup create v")
	for range rounds {
		socket := filepath.Join(b.TempDir(), "s")
		uri, begun := "nbd+unix:///?socket="+socket, time.Now()
		p := c.start("backup serve v --socket %s", socket)
		await.Until(b, p.Stderr, func() bool { return strings.Contains(p.Stdout(), "ready") })
		reader := gateway{Process: p, b: b, uri: uri}
		reader.fio("--rw=read --bs=4k --size=4k --readonly")
		r.add("from the start to the first block, s", time.Since(begun).Seconds())
		reader.fio("--rw=read --bs=1m --size=256m --readonly")
		r.add("peak memory, MiB", counter(b, "status", "VmHWM", p.PID())/1024)
		reader.stop()
	}
}

// Before each of thirty backups, a guest rewrites 3 % of its full disk in random blocks of 4 KiB.
func BenchmarkScatteredBackups(b *testing.B) {
	r, c := begin(b), newCluster(b)
	c.withBucket()
	c.template("v", "256MiB")
	g := c.serve("v")
	c.graven("backup create v")
	var sum float64
	for night := range 30 {
		g.fio(randomWrites, fmt.Sprint("--iodepth=32 --io_size=8m --randrepeat=0 --randseed=", night+1))
		sent := float64(e2e.Decoded[openapi.BackupList](b,
			c.graven("backup create v -o json")).Items[0].AddedBytes) / mib
		r.add("sent for 8 MiB of writes, MiB", sent)
		sum += sent
	}
	r.add("sent / written, in all runs", sum/(30*8))
}
