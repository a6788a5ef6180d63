package limits

import (
	"os"
	"strings"
	"unicode"

	"github.com/gravenio/graven/internal/fault"
)

// Hostname returns this host's name in the volumes' lists of hosts: the name that the user has
// given, or else the name of the machine.
func Hostname(given string) (string, error) {
	name := strings.TrimSpace(given)
	if name == "" {
		name, _ = os.Hostname()
	}
	if name == "" || len(name) > 255 || strings.ContainsFunc(name, unicode.IsControl) {
		return "", fault.Invalidf("--hostname is %.80q: must have 1 to 255 bytes, and no control characters", name)
	}
	return name, nil
}
