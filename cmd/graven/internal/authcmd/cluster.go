package authcmd

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/settings"
)

// app is what the commands share.
type app struct {
	*ui.App
	machine func() (*machine.Machine, error)
}

// host returns this host if it is part of a cluster that `graven cluster` has set up, and the user is root; else nil.
func (a app) host() *manager.Host {
	m, err := a.machine()
	if err != nil || !m.Has(machine.StateFile) {
		return nil
	}
	return &manager.Host{Machine: m, Version: a.Build.Version, Logger: slog.New(slog.DiscardHandler)}
}

// hostUnless returns this host if a command is for its cluster, and nil if it is for the path in a flag.
func (a app) hostUnless(cmd *cobra.Command, flag string) (*manager.Host, error) {
	f, h := cmd.Flags().Lookup(flag), a.host()
	switch {
	case f.Changed:
		return nil, nil
	case h == nil && os.Geteuid() != 0 && exists(machine.AdminFile) && !exists(f.DefValue):
		return nil, fault.WithHint(errors.New("only root can manage the certificates and tokens of this host's cluster"), "repeat the command with sudo, or name your own files with --%s", flag)
	case h != nil && exists(f.DefValue):
		ui.Note(a.Err, "note: this command works on this host's cluster; to use %s, add --%s %[1]s", f.DefValue, flag)
	}
	return h, nil
}

// tokenHost is hostUnless for --file. A token file that the host's server reads stays a file, except for the cluster's own.
func (a app) tokenHost(cmd *cobra.Command, file string) (*manager.Host, error) {
	if h := a.host(); h != nil {
		if sameFile(file, h.Machine.Path(manager.TokensFile)) {
			return h, nil
		}
		given, _ := settings.ReadFile(h.Machine.Path(machine.ServerFile), nil) // or else no server reads the file
		if slices.ContainsFunc(given["tokens"].Texts, func(read string) bool { return sameFile(file, read) }) {
			return nil, nil
		}
	}
	return a.hostUnless(cmd, "file")
}

// revocationHost is hostUnless for --dir. A folder with the cluster's authority stands for the cluster, because no server reads a list there.
func (a app) revocationHost(cmd *cobra.Command, dir string) (*manager.Host, error) {
	if h := a.host(); h != nil {
		own, _ := h.Machine.Read(machine.CAFile) // or else they differ
		named, err := smallfile.Read(filepath.Join(dir, CACertName), smallfile.MaxText)
		if err == nil && bytes.Equal(own, named) {
			return h, nil
		}
	}
	return a.hostUnless(cmd, "dir")
}

// authorityDir returns the folder of the authority that issues a kind of certificate.
func (a app) authorityDir(cmd *cobra.Command, dir, kind string) (string, error) {
	if h := a.host(); h != nil && filepath.Clean(dir) == h.Machine.Path(machine.AuthorityDir) {
		return h.AuthorityDir(false)
	}
	h, err := a.hostUnless(cmd, "dir")
	if h == nil {
		return dir, err
	}
	return h.AuthorityDir(kind == kindEtcd)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func sameFile(a, b string) bool {
	first, noFirst := os.Stat(a)
	second, noSecond := os.Stat(b)
	return noFirst == nil && noSecond == nil && os.SameFile(first, second)
}
