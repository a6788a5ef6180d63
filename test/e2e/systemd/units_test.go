package systemd

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/disk"
)

const repository = "../../../"

func textOf(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v", program, args, err)
	}
	return string(out)
}

// units returns the paths of all units.
func units(t *testing.T) []string {
	t.Helper()
	all, _ := filepath.Glob(repository + "deploy/systemd/*.service") // the pattern is valid
	if len(all) == 0 {
		t.Fatal("there are no units")
	}
	return all
}

// setting returns the words of all lines of a unit with that key.
func setting(t *testing.T, unit, key string) (words []string) {
	t.Helper()
	for line := range strings.Lines(textOf(t, unit)) {
		if value, ok := strings.CutPrefix(line, key+"="); ok {
			words = append(words, strings.Fields(value)...)
		}
	}
	return words
}

// plain makes Go's and the kernel's name of a call the same: ClockGettime and clock_gettime.
func plain(call string) string { return strings.ToLower(strings.ReplaceAll(call, "_", "")) }

// callGroups are systemd's groups of system calls, with their members.
type callGroups map[string][]string

func readGroups(t *testing.T) callGroups {
	t.Helper()
	groups, group := callGroups{}, ""
	for line := range strings.Lines(output(t, disk.Tool(t, "systemd-analyze"), "syscall-filter")) {
		switch word := strings.TrimSpace(line); {
		case line[0] == '@':
			group = word
		case word != "" && word[0] != '#':
			groups[group] = append(groups[group], word)
		}
	}
	return groups
}

func (g callGroups) expand(names ...string) (calls []string) {
	for _, name := range names {
		if name[0] == '@' {
			calls = append(calls, g.expand(g[name]...)...)
		} else {
			calls = append(calls, plain(name))
		}
	}
	return calls
}

// namedCalls returns what the program and its libraries name in the packages unix and syscall, each
// with a file. It leaves out the packages that only graven-disk@ and the CSI driver run, unfiltered.
func namedCalls(t *testing.T) map[string]string {
	t.Helper()
	const files = `{{if not .Standard}}{{range .GoFiles}}{{$.ImportPath}} {{$.Dir}}/{{.}}{{"\n"}}{{end}}` +
		`{{range .CgoFiles}}{{$.ImportPath}} {{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}`
	skipped := regexp.MustCompile(`/graven/(kubernetes/csi|volume/frontend/kernel)$|^golang.org/x/sys/`)
	call := regexp.MustCompile(`\b(?:unix|syscall)\.(?:SYS_(\w+)|([A-Z][a-z]\w*))`)
	aliases := map[string]string{"Unmount": "umount2", "Klogctl": "syslog"}
	// The first two are no calls. The library that wraps the third is not asked to make it.
	unused := []string{"Syscall", "Getpagesize", "PidfdGetfd"}
	found := map[string]string{}
	for line := range strings.Lines(output(t, "go", "list", "-deps", "-f", files, repository+"cmd/graven")) {
		pkg, file, ok := strings.Cut(strings.TrimSpace(line), " ")
		if !ok || skipped.MatchString(pkg) {
			continue
		}
		for _, m := range call.FindAllStringSubmatch(textOf(t, file), -1) {
			name := m[1] + m[2]
			if alias, ok := aliases[name]; ok {
				name = alias
			}
			if !slices.Contains(unused, name) {
				found[plain(name)] = file
			}
		}
	}
	return found
}

// All services are one program, so each filter allows all that this program calls.
func TestFiltersAllowWhatTheProgramCalls(t *testing.T) {
	t.Parallel()
	groups, calls := readGroups(t), namedCalls(t)
	if calls["fdatasync"] == "" {
		t.Fatalf("the search finds too few calls: %v", calls)
	}
	known := groups.expand("@known")
	for _, unit := range units(t) {
		filter := setting(t, unit, "SystemCallFilter")
		allowed := groups.expand(append(filter, "@default")...)
		for call, file := range calls {
			if len(filter) > 0 && slices.Contains(known, call) && !slices.Contains(allowed, call) {
				t.Errorf("%s denies %s, which %s calls", filepath.Base(unit), call, file)
			}
		}
	}
}

// A library or a child may call what no filter expects. This also tests the substitute for systemd.
func TestDeniedCallFailsWithAnError(t *testing.T) {
	t.Parallel()
	disk.Tool(t, "systemd-analyze")
	python := disk.Tool(t, "/usr/bin/python3")
	const script = `import ctypes, errno
c = ctypes.CDLL(None, use_errno=True)
c.chroot(b"")
print(errno.errorcode[ctypes.get_errno()], end="")`
	for _, unit := range units(t) {
		want := "ENOENT"
		if len(setting(t, unit, "SystemCallFilter")) > 0 {
			want = "ENOSYS"
		}
		if got := output(t, repository+"deploy/package/host/confine", unit, "--", python, "-c", script); got != want {
			t.Errorf("%s: chroot fails with %s, want %s", filepath.Base(unit), got, want)
		}
	}
}

// systemd stops units in the reverse order: Pacemaker's resources stop while their disks still work.
func TestUnitsStartBeforePacemaker(t *testing.T) {
	t.Parallel()
	for _, unit := range units(t) {
		for _, later := range []string{"pacemaker.service", "pacemaker_remote.service"} {
			if !slices.Contains(setting(t, unit, "Before"), later) {
				t.Errorf("%s is not ordered before %s", filepath.Base(unit), later)
			}
		}
	}
}

func TestNeedrestartLeavesTheServicesAlone(t *testing.T) {
	t.Parallel()
	const file = "deploy/package/needrestart.conf"
	if !strings.Contains(textOf(t, repository+"deploy/package/nfpm.yaml"), file+", dst: /etc/needrestart/conf.d/") {
		t.Errorf("the package lacks %s", file)
	}
	// As needrestart reads its settings and decides. It prints the units that it would restart.
	const script = `use strict; my %nrconf = (override_rc => {qr(^dbus) => 0});
eval do { my $file = shift; local (@ARGV, $/) = $file; <> }; die $@ if $@;
for my $unit (@ARGV) { print $unit unless grep { $unit =~ $_ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}} }`
	args := []string{"-e", script, repository + file, "dbus.service", "ssh.service"}
	for _, unit := range units(t) {
		args = append(args, strings.Replace(filepath.Base(unit), "@", "@v1", 1))
	}
	if got := output(t, disk.Tool(t, "perl"), args...); got != "ssh.service" {
		t.Errorf("needrestart restarts %q, want only ssh.service", got)
	}
}
