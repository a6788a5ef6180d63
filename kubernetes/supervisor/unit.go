package supervisor

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	unitfile "github.com/coreos/go-systemd/v22/unit"

	"github.com/gravenio/graven/internal/settings"
)

const (
	unitDir = "/usr/lib/systemd/system"
	// usualStopTime is systemd's default.
	usualStopTime = 90 * time.Second
)

// unitName has the template and the instance; read-only.
var unitName = regexp.MustCompile(`^(graven-[a-z]+@?)([a-z0-9][a-z0-9._-]{0,62})?\.service$`)

// unit is a unit file, for one instance.
type unit struct {
	name, root string
	words      map[string][]string // of all lines, by their setting
}

func readUnit(root, name string) (*unit, error) {
	parts := unitName.FindStringSubmatch(name)
	if parts == nil {
		return nil, fmt.Errorf("%.100q is none of Graven's services", name)
	}
	text, err := os.ReadFile(filepath.Join(root, unitDir, parts[1]+".service"))
	if err != nil {
		return nil, err
	}
	lines, err := unitfile.DeserializeOptions(bytes.NewReader(bytes.ReplaceAll(text, []byte("%i"), []byte(parts[2]))))
	u := &unit{name: name, root: root, words: map[string][]string{}}
	for _, line := range lines {
		u.words[line.Name] = append(u.words[line.Name], strings.Fields(line.Value)...)
	}
	if err == nil && len(u.words["ExecStart"]) == 0 {
		err = fmt.Errorf("%s has no ExecStart=", name)
	}
	return u, err
}

func (u *unit) text(setting string) string { return strings.Join(u.words[setting], " ") }

func (u *unit) seconds(setting string, otherwise time.Duration) time.Duration {
	if n, err := strconv.Atoi(u.text(setting)); err == nil {
		return time.Duration(n) * time.Second
	}
	return otherwise
}

func (u *unit) meetsCondition() bool {
	_, err := os.Stat(filepath.Join(u.root, "/", u.text("ConditionPathExists")))
	return err == nil
}

// command creates the service's folders, and returns its command. The unit's variables override those of environ.
func (u *unit) command(environ []string) (*exec.Cmd, error) {
	owner, err := u.owner()
	if err != nil {
		return nil, err
	}
	if err := u.makeFolders(owner); err != nil {
		return nil, err
	}
	line := u.words["ExecStart"]
	cmd := exec.Command(filepath.Join(u.root, line[0]), line[1:]...)
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Credential: owner, Setpgid: true}
	cmd.Env = append(append(cmd.Env, environ...), u.words["Environment"]...)
	if state := u.text("StateDirectory"); state != "" {
		cmd.Env = append(cmd.Env, "STATE_DIRECTORY="+filepath.Join(u.root, "/var/lib", state))
	}
	for _, file := range u.words["EnvironmentFile"] {
		more, err := settings.ReadEnvironmentFile(filepath.Join(u.root, strings.TrimPrefix(file, "-")))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		cmd.Env = append(cmd.Env, more...)
	}
	return cmd, nil
}

// owner returns the unit's user, or nil for the supervisor's.
func (u *unit) owner() (*syscall.Credential, error) {
	if u.text("User") == "" {
		return nil, nil
	}
	account, err := user.Lookup(u.text("User"))
	if err != nil {
		return nil, err
	}
	uid, badUser := strconv.ParseUint(account.Uid, 10, 32)
	gid, badGroup := strconv.ParseUint(account.Gid, 10, 32)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, errors.Join(badUser, badGroup)
}

func (u *unit) makeFolders(owner *syscall.Credential) error {
	for setting, parent := range map[string]string{
		"RuntimeDirectory": "/run", "StateDirectory": "/var/lib", "LogsDirectory": "/var/log",
		"CacheDirectory": "/var/cache",
	} {
		if u.text(setting) == "" {
			continue
		}
		dir := filepath.Join(u.root, parent, u.text(setting))
		mode, err := strconv.ParseUint(cmp.Or(u.text(setting+"Mode"), "755"), 8, 9)
		if err == nil {
			err = errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, fs.FileMode(mode)))
		}
		if err == nil && owner != nil {
			err = os.Chown(dir, int(owner.Uid), int(owner.Gid))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
