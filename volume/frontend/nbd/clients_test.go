package nbd

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/disk"
)

// tool runs a program and returns what it prints, with single spaces.
func tool(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), disk.Tool(t, name), args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v: %s", name, args, err, out)
	}
	return regexp.MustCompile(`[ \t]+`).ReplaceAllString(string(out), " ")
}

// Backup tools read snapshots, find their holes, and find what has changed since an older one.
func TestClientsOfSnapshots(t *testing.T) {
	t.Parallel()
	all := week()
	path := servedWith(t, &mappedMemory{memory{b: make([]byte, 4096)}}, all)
	uri := func(export string) string { return "nbd+unix:///" + export + "?socket=" + path }
	monday := bytes.Repeat([]byte("m"), 8192)
	for name, test := range map[string]struct {
		tool string
		args []string
		want []string
	}{
		"list": {"nbdinfo", []string{"--list", uri("")}, []string{
			`export="v1":`, `export="v1@sunday":`, `export="v1@tuesday":`, "qemu:dirty-bitmap:monday",
		}},
		"size": {"nbdinfo", []string{"--size", uri("v1@monday")}, []string{"8192"}},
		"flags": {"nbdinfo", []string{uri("v1@monday")}, []string{
			"is_read_only: true", "can_multi_conn: true", "can_trim: false", "can_zero: false",
		}},
		"holes": {"nbdinfo", []string{"--map", uri("v1@monday")}, []string{"0 1024 0 data\n 1024 1024 3 hole,zero\n"}},
		"changes": {"nbdinfo", []string{"--map=qemu:dirty-bitmap:sunday", uri("v1@monday")}, []string{
			"0 2048 1 dirty\n 2048 2048 0 clean\n 4096 2048 1 dirty\n",
		}},
		"QEMU's list": {"qemu-nbd", []string{"--list", "--socket=" + path}, []string{
			"export: 'v1@monday'\n size: 8192\n flags: 0x103 ( readonly multi )",
			"available meta contexts: 2\n base:allocation\n qemu:dirty-bitmap:sunday",
		}},
		"QEMU's changes": {"qemu-img", []string{
			"map", "--output=json", "--image-opts",
			"driver=nbd,export=v1@monday,server.type=unix,server.path=" + path + ",x-dirty-bitmap=qemu:dirty-bitmap:sunday",
		}, []string{ // what is dirty has no data here
			`"start": 0, "length": 2048, "depth": 0, "present": false, "zero": false, "data": false`,
			`"start": 2048, "length": 2048, "depth": 0, "present": true, "zero": false, "data": true`,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := tool(t, test.tool, test.args...)
			for _, want := range test.want {
				if !strings.Contains(got, want) {
					t.Errorf("%s does not print %q:\n%s", test.tool, want, got)
				}
			}
		})
	}
	for _, program := range [][]string{{"nbdcopy"}, {"qemu-img", "convert", "-f", "raw", "-O", "raw"}} {
		t.Run(program[0], func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "monday")
			tool(t, program[0], append(program[1:], uri("v1@monday"), file)...)
			got, err := os.ReadFile(file)
			if err != nil || len(got) != len(monday) || !bytes.Equal(got[:1024], monday[:1024]) {
				t.Errorf("%v, %d bytes, which begin with %.9q", err, len(got), got)
			}
		})
	}
}
