package ui

import (
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/words"
)

// HostnameFlag adds --hostname.
func HostnameFlag(f *pflag.FlagSet, name *string) {
	f.StringVar(name, "hostname", "", "`NAME` of this host in the volume's list of hosts (default the machine's)")
	_ = f.SetAnnotation("hostname", SettingKey, nil)
}

// MemoryBudgetFlag adds --memory-budget.
func MemoryBudgetFlag(f *pflag.FlagSet, bytes *Size) {
	f.Var(bytes, "memory-budget", "memory for the logs, buffers and caches of all gateways on this host; "+
		"beyond it, writers slow down; 64MiB or more (default a 32nd of the host's memory, and at least 512MiB)")
}

// NoStagingFlag adds --no-staging.
func NoStagingFlag(f *pflag.FlagSet, on *bool) {
	f.BoolVar(on, "no-staging", false, "send large writes through the log like small ones, and not straight to the store disks; for store disks that are much slower than the pools")
}

// PageCacheFlag adds --page-cache.
func PageCacheFlag(f *pflag.FlagSet, on *bool) {
	f.BoolVar(on, "page-cache", false, "keep each block that is read from this host's disks in the page cache, "+
		"and not only blocks that are read again within a minute; "+
		"an agent then also writes to its store disks through the page cache")
}

// WarnLate names the hosts whose managers have not confirmed a change.
func (a *App) WarnLate(late []string) {
	if len(late) > 0 {
		Note(a.Err, "warning: not yet in effect on %s; a host follows when its manager runs: "+
			"see `graven cluster ls`", words.List(late))
	}
}
