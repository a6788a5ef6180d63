package figures

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// The data are this machine's programs, since fio's compressible buffers are far quicker to decode.
func BenchmarkCompression(b *testing.B) {
	const size = 256 * mib
	r, c := begin(b), newCluster(b)
	image := filepath.Join(b.TempDir(), "image")
	c.run("tar --create --file %s --directory /usr bin sbin", image)
	if allocated(b, image) < size {
		b.Skip("this machine has too few programs")
	}
	must(b, os.Truncate(image, size))

	for range rounds {
		served := map[string]gateway{}
		for _, option := range []string{"off", "on"} {
			c.graven("volume create %s --size 256MiB --compress=%[1]s", option)
			g := c.serve(option)
			c.run("nbdcopy %s %s", image, g.uri)
			g.stop() // so that the log holds nothing, and the peak below is that of the compression alone
			served[option] = c.serve(option)
			r.time("compact, "+option, func() { c.graven("volume compact %s", option) })
			r.add("peak RSS after compact, "+option+", MiB", counter(b, "status", "VmHWM", served[option].PID())/1024)
		}
		r.add("share of the space", 1-float64(c.Volume("on").Report.Compression.SavedBytes)/size)
		c.run("sync --file-system %s", c.Data)

		compare := func(name string, iops func(gateway) float64) {
			plain := iops(served["off"]) // a steady drift of the machine cancels out in this order
			compressed := iops(served["on"]) + iops(served["on"])
			plain += iops(served["off"])
			r.add(name+": plain IOPS", plain/2)
			r.add(name+": compressed ÷ plain", compressed/plain)
		}
		for _, p := range []pattern{{"randread", "4k", 1}, {"randread", "4k", 16}, {"read", "1m", 4}} {
			for _, isCached := range []bool{false, true} {
				compare(fmt.Sprint(p, ", cached: ", isCached), func(g gateway) float64 {
					c.cacheCopies(isCached)
					const once = "--rw=%s --bs=%s --iodepth=%d --number_ios=%d"
					return g.fio(fmt.Sprintf(once, p.rw, p.size, p.depth, min(5000*p.depth, 20000))).Read.IOPS
				})
			}
		}
		for _, p := range []pattern{{"randwrite", "4k", 1}, {"randwrite", "4k", 32}, {"write", "1m", 4}} {
			compare(p.String(), func(g gateway) float64 { return g.iops(p) })
		}
		for option, g := range served {
			g.stop()
			c.graven("volume rm %s --yes", option)
		}
	}
}

// cacheCopies puts all objects into the page cache, or removes them.
func (c cluster) cacheCopies(isCached bool) {
	for _, root := range c.copyFolders() {
		must(c.b, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			f, err := os.Open(path)
			if errors.Is(err, fs.ErrNotExist) { // collected meanwhile
				return nil
			}
			if err != nil {
				return err
			}
			defer f.Close()
			if isCached {
				_, err = io.Copy(io.Discard, f)
				return err
			}
			return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
		}))
	}
}

func (c cluster) copyFolders() (all []string) {
	for _, at := range append(c.Volume("off").Copies, c.Volume("on").Copies...) {
		all = append(all, fmt.Sprint(at.Dir, "/copies/", at.CopyID))
	}
	return all
}
