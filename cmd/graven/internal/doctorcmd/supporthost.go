package doctorcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/internal/words"
)

const (
	// maxLogFiles bounds the files from a folder of logs, and maxLogLines the lines from the units'
	// logs.
	maxLogFiles = 32
	maxLogLines = "50000"
	// maxSettingsBytes bounds the bytes that are read from a file of variables.
	maxSettingsBytes = 1 << 20
	leftOut          = "(left out)"
)

func (b *bundle) collectHost(ctx context.Context) {
	host, _ := os.Hostname() // what is not known stays empty
	kernel, _ := os.ReadFile("/proc/version")
	system, _ := os.ReadFile("/etc/os-release")
	b.add("versions.txt", fmt.Appendf(nil, "%s\nhost %s with %d CPUs, at %s\n%s\n%s", b.Build, host, runtime.NumCPU(), words.Time(b.now), kernel, system), nil)
	if token, err := b.Token(); err == nil {
		b.secrets = append(b.secrets, token)
	}
	b.collectSettings()
	ctx, cancel := context.WithTimeout(ctx, supportTime)
	defer cancel()
	units, err := exec.CommandContext(ctx, "journalctl", "--no-pager", "--output=short-iso-precise", "--unit=graven-*", "--lines="+maxLogLines,
		fmt.Sprintf("--since=@%d", max(0, b.now.Add(-b.since).Unix()))).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("journalctl: %w: %.200s", err, strings.Join(strings.Fields(string(failed.Stderr)), " "))
	}
	b.add("logs/units.log", units, err)
	logs := b.logs
	if dev := servicecmd.DevLogs(); len(logs) == 0 && isFolder(dev) {
		logs = []string{dev}
	}
	for _, path := range logs {
		b.collectLogs(path)
	}
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// filesIn returns the paths in a folder that have one of the extensions.
func filesIn(dir string, extensions ...string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if slices.Contains(extensions, filepath.Ext(e.Name())) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, err
}

// collectSettings adds the settings from files and variables. It omits the files themselves,
// because their comments may contain secrets.
func (b *bundle) collectSettings() {
	text := "# the environment\n" + b.variablesText(os.Environ())
	paths, err := filesIn(b.settings, ".yaml", ".yml", ".env")
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		b.add("settings", nil, err)
	}
	for _, own := range []string{b.Config, os.Getenv(settings.Variable("config"))} {
		if own != "" && !slices.Contains(paths, own) {
			paths = append(paths, own)
		}
	}
	for _, path := range paths {
		set, err := b.settingsText(path)
		if err != nil {
			b.add("settings in "+path, nil, err)
			continue
		}
		text += "\n# " + path + "\n" + set
	}
	b.add("settings.txt", []byte(text), nil)
}

func (b *bundle) settingsText(path string) (text string, err error) {
	if filepath.Ext(path) == ".env" {
		data, err := lastLines(path, maxSettingsBytes)
		environ, invalid := settings.EnvironmentFile(data)
		return b.variablesText(environ), cmp.Or(err, invalid)
	}
	values, err := settings.ReadFile(path, b.known)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		text += name + ": " + strings.Join(values[name].Texts, ", ") + "\n"
	}
	return text, err
}

// variablesText lists the variables of Graven and of S3. It shows only the values that are known
// not to be secrets.
func (b *bundle) variablesText(environ []string) (text string) {
	plain := []string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_PROFILE", "AWS_REGION", "AWS_DEFAULT_REGION"}
	for _, name := range b.known {
		plain = append(plain, settings.Variable(name))
	}
	for _, line := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(line, "=")
		if !strings.HasPrefix(name, settings.Prefix+"_") && !strings.HasPrefix(name, "AWS_") {
			continue
		}
		if !slices.Contains(plain, name) {
			if secretName.MatchString(name) {
				b.secrets = append(b.secrets, textfile.Word(value))
			}
			value = leftOut
		}
		text += name + "=" + value + "\n"
	}
	return text
}

// collectLogs adds the end of a file, or of each *.log in a folder.
func (b *bundle) collectLogs(path string) {
	paths := []string{path}
	if isFolder(path) {
		var err error
		if paths, err = filesIn(path, ".log"); err != nil {
			b.add("logs in "+path, nil, err)
		}
	}
	if len(paths) > maxLogFiles {
		b.add("logs in "+path, nil, fmt.Errorf("only the first %d of %d files were taken", maxLogFiles, len(paths)))
	}
	for _, path := range paths[:min(len(paths), maxLogFiles)] {
		name := "logs/" + filepath.Base(path)
		for n := 2; slices.ContainsFunc(b.files, func(f bundleFile) bool { return f.name == name }); n++ {
			name = fmt.Sprintf("logs/%d-%s", n, filepath.Base(path))
		}
		data, err := lastLines(path, supportBytes)
		b.add(name, data, err)
	}
}

// lastLines returns the last lines of a file, up to so many bytes.
func lastLines(path string, most int64) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	data, err := io.ReadAll(io.NewSectionReader(f, max(0, info.Size()-most), most))
	if info.Size() > most {
		_, data, _ = bytes.Cut(data, []byte("\n"))
	}
	return data, err
}

var secretName = regexp.MustCompile(`TOKEN|SECRET|PASSWORD|KEY`)

// secretTexts is read-only. It has the replacements for tokens, JWTs, private keys, signatures of
// S3 requests, and the user in a URL. Each pattern begins with a fixed text, which is found quickly
// in a large log.
var secretTexts = []struct {
	pattern *regexp.Regexp
	instead string
}{
	{regexp.MustCompile(identity.TokenPrefix + `[a-z0-9_-]*[A-Z][\w-]*`), leftOut}, // names of metrics have no capitals
	{regexp.MustCompile(`eyJ[\w-]+\.[\w-]+\.[\w-]+`), leftOut},
	{regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY-----(?s:.*?)(?:PRIVATE KEY-----|$)`), leftOut},
	{regexp.MustCompile(`Signature=[0-9a-f]{16,}`), leftOut},
	{regexp.MustCompile(`://[^/\s"]+@`), "://" + leftOut + "@"},
}

// withoutSecrets replaces the known secrets, and text that looks like a secret. It skips short
// values, which would also match harmless text.
func withoutSecrets(data []byte, known []string) []byte {
	const shortest = 6
	for _, secret := range known {
		if len(secret) >= shortest {
			data = bytes.ReplaceAll(data, []byte(secret), []byte(leftOut))
		}
	}
	for _, secret := range secretTexts {
		data = secret.pattern.ReplaceAllLiteral(data, []byte(secret.instead))
	}
	return data
}
