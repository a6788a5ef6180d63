package ui

import (
	"os"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/volume/kernel"
)

// HostnameFlag adds --hostname.
func HostnameFlag(f *pflag.FlagSet, name *string) {
	f.StringVar(name, "hostname", "", "`NAME` of this host in the volume's list of hosts (default the machine's)")
	_ = f.SetAnnotation("hostname", SettingKey, nil)
}

// ThisHost returns the name that --hostname gives, or the machine's.
func ThisHost(given string) (string, error) {
	name := strings.TrimSpace(given)
	if name == "" {
		name, _ = os.Hostname()
	}
	if name == "" || len(name) > 255 || strings.ContainsFunc(name, unicode.IsControl) {
		return "", Usagef("--hostname is %.80q: must have 1 to 255 bytes, and no control characters", name)
	}
	return name, nil
}

// CheckDrivers checks the value of --driver.
func CheckDrivers(drivers []string) error {
	for _, d := range drivers {
		if d != kernel.Ublk && d != kernel.NBD {
			return Usagef("--driver is %.40q: must be ublk, nbd or both", d)
		}
	}
	if len(drivers) == 0 {
		return Usagef("--driver is empty: must be ublk, nbd or both")
	}
	return nil
}
