package ui

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/settings"
)

// AdminFile has the settings of root's commands on a host that `graven cluster` has set up.
const AdminFile = settings.AdminFile

// withAdminFile returns the sources with the admin's file, unless the user has named a config file,
// a server or credentials, or the command runs a service that has settings of its own.
func withAdminFile(from settings.Sources, cmd *cobra.Command, file string) (_ settings.Sources, denied bool) {
	isGiven := func(name string) bool {
		_, set := from.Variables[name]
		return set || cmd.Flags().Changed(name)
	}
	if slices.ContainsFunc([]string{"config", "api", "tls-ca", "tls-cert", "token", "token-file"}, isGiven) || RunsForLong(cmd) && cmd.Name() != "serve" {
		return from, false
	}
	f, err := os.Open(file)
	if err == nil {
		from.File = file
		_ = f.Close() // nothing was written
	}
	return from, errors.Is(err, fs.ErrPermission)
}

// hintAtRoot explains why no server answers on a host of a cluster.
func (a *App) hintAtRoot(err error) error {
	if strings.Contains(a.Given["api"].Where, AdminFile) && IsType[*apiclient.NoAnswerError](err) && errors.Is(err, syscall.ECONNREFUSED) {
		return fault.WithHint(err, "start graven-server on the members; `graven cluster ls` lists them")
	}
	if !a.adminFileDenied || !IsType[*apiclient.NoAnswerError](err) {
		return err
	}
	return fault.WithHint(err, "only root may read this cluster's settings in %s: repeat the command with sudo, or name your own settings with --config", AdminFile)
}
