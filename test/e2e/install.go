package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// The programs are built when the first test needs them, so a run of short tests stays short.
// Main sets programFolder before the tests; all are read-only afterwards.
var (
	programFolder string
	gravenBuilt   = sync.OnceValue(buildGraven)
	etcdBuilt     = sync.OnceValue(buildEtcd)
)

// Install puts graven into the PATH. The functions that start processes call it.
func Install(t T) {
	t.Helper()
	if err := gravenBuilt(); err != nil {
		t.Fatalf("%v", err)
	}
}

// InstallEtcd puts graven, etcd, etcdctl and etcdutl into the PATH.
func InstallEtcd(t T) {
	t.Helper()
	if err := errors.Join(gravenBuilt(), etcdBuilt()); err != nil {
		t.Fatalf("%v", err)
	}
}

// InstallIn builds graven into a folder, and returns its path. It is for a package that does not call Main.
func InstallIn(t T, folder string) string {
	t.Helper()
	if err := buildIn(folder, "./cmd/graven"); err != nil {
		t.Fatalf("%v", err)
	}
	return filepath.Join(folder, "graven")
}

func buildGraven() error {
	info, _ := debug.ReadBuildInfo()
	if info != nil && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return build("./cmd/graven", "-race")
	}
	return build("./cmd/graven")
}

func buildEtcd() error {
	return errors.Join(build("./test/e2e/etcd"),
		os.Symlink("etcd", filepath.Join(programFolder, "etcdctl")),
		os.Symlink("etcd", filepath.Join(programFolder, "etcdutl")))
}

func build(program string, flags ...string) error {
	if programFolder == "" {
		return errors.New("the package's TestMain must call e2e.Main")
	}
	return buildIn(programFolder, program, flags...)
}

// buildIn copies a program from Go's cache. Unlike go build, go run keeps the linked program there,
// so that all packages of tests share one link.
func buildIn(folder, program string, flags ...string) error {
	if err := openSources(program); err != nil {
		return err
	}
	to := filepath.Join(folder, filepath.Base(program))
	_, err := goCommand(slices.Concat([]string{"run", "-exec", "cp"}, flags, []string{program, to})...)
	return err
}

// openSources opens this module's files of a program. The tests don't import the program, so only
// this tells go test's cache and package passed that a result depends on these files.
func openSources(program string) error {
	const format = `{{if and .Module .Module.Main}}{{.Dir}}
{{range .GoFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .CgoFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .CFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .HFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .SFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .EmbedFiles}}{{$.Dir}}/{{.}}
{{end}}{{end}}`
	list, err := goCommand("list", "-deps", "-f", format, program)
	if err != nil {
		return err
	}
	for name := range strings.Lines(Path("go.mod") + "\n" + list) {
		f, err := os.Open(strings.TrimSuffix(name, "\n"))
		if err != nil {
			return err
		}
		_ = f.Close() // nothing was written
	}
	return nil
}

func goCommand(args ...string) (string, error) {
	var said strings.Builder
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Stderr = Path("."), &said
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", args[0], err, &said)
	}
	return string(out), nil
}
