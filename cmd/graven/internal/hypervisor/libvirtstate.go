package hypervisor

import (
	"encoding/json"
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/files/atomicfile"
)

// HookState is a folder in which the hook for libvirt notes which domain uses a volume. It is empty
// after a restart of the host.
type HookState string

const (
	// HookFolder is the state of the installed hook.
	HookFolder HookState = "/run/graven/libvirt"
	// migrateTime is how long after libvirt has announced a migration the start of a domain counts
	// as the start of the migration's target.
	migrateTime = 15 * time.Second
)

// VolumeUse is the use of a volume by a domain.
type VolumeUse struct {
	Domain string `json:"domain"`
	Entry  string `json:"entry_id,omitempty"` // in the volume's list of hosts
}

func (s HookState) file(volume, kind string) string { return filepath.Join(string(s), volume+"."+kind) }

func (s HookState) write(volume, kind string, content []byte) error {
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(s.file(volume, kind), content)
}

// expect notes that a domain with this volume is about to migrate here.
func (s HookState) expect(volume string) error { return s.write(volume, "incoming", nil) }

// expected reports, once, whether a live migration was announced for the volume. libvirt announces
// an offline migration in the same way, but starts nothing: it only writes the file with the
// domain's definition. A live migration writes that file after the start.
func (s HookState) expected(volume, definition string) bool {
	announced, err := os.Stat(s.file(volume, "incoming"))
	if err != nil || os.Remove(s.file(volume, "incoming")) != nil || time.Since(announced.ModTime()) > migrateTime {
		return false
	}
	defined, err := os.Stat(definition)
	return err != nil || defined.ModTime().Before(announced.ModTime()) || defined.ModTime().After(time.Now()) // the clock was set back
}

// qemuUser returns the user that libvirt runs QEMU as by default, or "".
func qemuUser() string {
	for _, name := range []string{"libvirt-qemu", "qemu"} { // of Debian, and of Red Hat and SUSE
		if _, err := user.Lookup(name); err == nil {
			return name
		}
	}
	return ""
}

// begin notes a use, and has the volume's unit open its socket for the user that libvirt runs QEMU as.
func (s HookState) begin(volume string, u VolumeUse) error {
	b, err := json.Marshal(u)
	if err != nil {
		return err
	}
	var env []byte
	if name := qemuUser(); name != "" {
		env = []byte("GRAVEN_SOCKET_USER=" + name + "\n")
	}
	return errors.Join(s.write(volume, "json", b), s.write(volume, "env", env))
}

func (s HookState) end(volume string) error {
	return errors.Join(os.RemoveAll(s.file(volume, "env")), os.RemoveAll(s.file(volume, "json")))
}

// Use returns the record of the domain that uses the volume.
func (s HookState) Use(volume string) (u VolumeUse, err error) {
	b, err := os.ReadFile(s.file(volume, "json"))
	if err == nil {
		err = json.Unmarshal(b, &u)
	}
	return u, err
}

// uses returns the records of a domain's volumes, by volume.
func (s HookState) uses(domain string) map[string]VolumeUse {
	all := map[string]VolumeUse{}
	files, _ := os.ReadDir(string(s)) // there is no folder before the first use
	for _, f := range files {
		if volume, ok := strings.CutSuffix(f.Name(), ".json"); ok {
			if u, err := s.Use(volume); err == nil && u.Domain == domain {
				all[volume] = u
			}
		}
	}
	return all
}
