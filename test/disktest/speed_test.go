package disktest

import (
	"fmt"
	"strings"
	"testing"
)

// measure compares requests of 4 KiB through each driver with the same from fio's own NBD client, in turns.
func measure(t *testing.T) {
	create(t, "speed")
	for round := range 3 {
		for _, driver := range drivers {
			device := attach(t, "speed", driver)
			if round == 0 {
				sh(t, "dd if=/dev/urandom of="+device+" bs=1M count=16 oflag=direct")
			}
			for _, kind := range []struct {
				name  string
				field int // of the rate in fio's terse output
			}{{"randread", 7}, {"randwrite", 48}} {
				for _, depth := range []int{1, 32} {
					rate := func(way string) string {
						out := sh(t, fmt.Sprintf("fio --name=a --minimal --thread --bs=4k --size=16m --time_based --runtime=1 --rw=%s --iodepth=%d %s | grep '^3;'", kind.name, depth, way))
						return strings.Split(out, ";")[kind.field]
					}
					t.Logf("%s %s depth %d: %s/s, fio's NBD %s/s", driver, kind.name, depth,
						rate("--ioengine=libaio --direct=1 --filename="+device), rate("--ioengine=nbd '--uri=nbd+unix:///speed?socket=/run/graven-speed/speed.sock'"))
				}
			}
			sh(t, "graven volume detach speed")
		}
	}
}
