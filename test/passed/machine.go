package passed

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// machine returns a hash of what tests find outside the repository. tools are files or folders that are not on the PATH, and may be missing.
func machine(tools []string) (string, error) {
	settings, err := output("", "go", "env", "GOVERSION", "GOOS", "GOARCH", "GOAMD64", "GOARM64", "GOEXPERIMENT", "GOFLAGS", "CGO_ENABLED", "CC")
	if err != nil {
		return "", err
	}
	facts := []string{settings, fmt.Sprint(os.Geteuid(), runtime.NumCPU()), cpuFeatures()}
	for _, name := range []string{"/proc/version", "/var/lib/dpkg/status"} {
		text, _ := os.ReadFile(name) // not every system has it
		facts = append(facts, hash(string(text)))
	}
	for _, dir := range append(filepath.SplitList(os.Getenv("PATH")), "/usr/sbin") {
		programs, _ := os.ReadDir(dir) // the PATH may name folders that don't exist
		for _, p := range programs {
			if info, err := os.Stat(filepath.Join(dir, p.Name())); err == nil && info.Mode().IsRegular() {
				facts = append(facts, fmt.Sprintln(p.Name(), info.Size(), info.ModTime().UnixNano()))
			}
		}
	}
	for _, tool := range tools {
		err := filepath.WalkDir(tool, func(name string, _ fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			sum, err := hashFile(name)
			facts = append(facts, strings.TrimPrefix(name, filepath.Dir(tool)), sum)
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return hash(facts...), nil
}

func cpuFeatures() string {
	text, _ := os.ReadFile("/proc/cpuinfo") // only Linux has it
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "flags") || strings.HasPrefix(line, "Features") {
			return line
		}
	}
	return ""
}
