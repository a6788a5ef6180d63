package hypervisor

import (
	"fmt"
	"testing"
)

func TestGuestDiskUnderFilters(t *testing.T) {
	const nbd = `{"server.path": "/run/v1.sock", "driver": "nbd", "export": "v1", "server.type": "unix"}`
	const file = `{"driver": "file", "filename": "/other.qcow2"}`
	node := func(driver, child, below string) string {
		return fmt.Sprintf(`{"driver": %q, %q: %s}`, driver, child, below)
	}
	raw, other := node("raw", "file", nbd), node("qcow2", "file", file)
	for _, c := range []struct {
		name, driver, file string
		want               bool
	}{
		{"plain", "raw", "nbd+unix:///v1?socket=/run/v1.sock", true},
		{"another volume", "raw", "nbd+unix:///v11?socket=/run/v11.sock", false},
		{"published", "nbd", "nbd://10.0.0.1:10809/v1", true},
		{"published, by IPv6", "raw", "nbd://[::1]:10809/v1", true},
		{"another published volume", "nbd", "nbd://10.0.0.1:10809/v11", false},
		{"a published snapshot", "nbd", "nbd://10.0.0.1:10809/v1@s", false},
		{"a format", "qcow2", "nbd+unix:///v1?socket=/run/v1.sock", false},
		{"moved with -blockdev", "throttle", "json:" + node("throttle", "file", node("zeroinit", "file", raw)), true},
		{"moved with -drive", "raw", "json:" + node("raw", "file", node("zeroinit", "next", nbd)), true},
		{"moved, by its name", "zeroinit", "zeroinit:nbd+unix:///v1?socket=/run/v1.sock", true},
		{"preallocated", "preallocate", "json:" + node("preallocate", "file", raw), true},
		{"debugged", "raw", "json:" + node("raw", "file", node("blkdebug", "image", nbd)), true},
		{"during a backup", "copy-before-write", `json:{"driver": "copy-before-write", "file": ` + raw + `, "target": ` + other + `}`, true},
		{"the target of a backup", "copy-before-write", `json:{"driver": "copy-before-write", "file": ` + node("raw", "file", file) + `, "target": ` + raw + `}`, false},
		{"a format under a filter", "zeroinit", "json:" + node("zeroinit", "file", node("luks", "file", nbd)), false},
		{"a backing file", "qcow2", `json:{"driver": "qcow2", "file": ` + file + `, "backing": ` + raw + `}`, false},
		{"a part", "raw", `json:{"driver": "raw", "offset": 512, "file": ` + nbd + `}`, false},
		{"a fixed size", "raw", `json:{"driver": "raw", "size": 4096, "file": ` + nbd + `}`, false},
	} {
		if got := showsVolume("v1", c.driver, c.file); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}
