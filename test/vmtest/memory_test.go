package vmtest

import (
	"fmt"
	"hash/maphash"
	"os"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/await"
)

// modules is how many modules of persistent memory there are.
const modules = 4

// device is a module's device-dax.
func device(i int) string { return fmt.Sprintf("/dev/dax%d.0", i) }

// memory has a look at all modules beside the agents that use them.
type memory struct{ seed maphash.Seed }

// sums are equal if no record has been written.
func (m memory) sums(t *testing.T) (all [modules]uint64) {
	t.Helper()
	for i := range all {
		all[i] = m.sum(t, i)
	}
	return all
}

func (m memory) sum(t *testing.T, i int) uint64 {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/sys/bus/dax/devices/dax%d.0/size", i))
	must(t, err)
	size, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(t, err)
	f, err := os.Open(device(i))
	must(t, err)
	defer f.Close()
	b, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ, unix.MAP_SHARED)
	must(t, err)
	var sum maphash.Hash
	sum.SetSeed(m.seed)
	for page := 0; page < size; page += os.Getpagesize() { // a record spans pages, and each of its words is its own
		_, _ = sum.Write(b[page:][:64])
	}
	must(t, unix.Munmap(b))
	return sum.Sum64()
}

// atRest waits until nothing changes any more, and returns the sums.
func (m memory) atRest(t *testing.T) [modules]uint64 {
	t.Helper()
	last := m.sums(t)
	await.NoError(t, func() error {
		now := m.sums(t)
		if now != last {
			last = now
			return fmt.Errorf("somebody goes on writing")
		}
		return nil
	})
	return last
}
