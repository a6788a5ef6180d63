package ui

import "github.com/spf13/pflag"

// HostnameFlag adds --hostname.
func HostnameFlag(f *pflag.FlagSet, name *string) {
	f.StringVar(name, "hostname", "", "`NAME` of this host in the volume's list of hosts (default the machine's)")
	_ = f.SetAnnotation("hostname", SettingKey, nil)
}
