package authcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/files/smallfile"
)

// The names of an authority's files in its folder.
const (
	CACertName = "ca.crt"
	caKeyName  = "ca.key"
)

// NewCA returns the command `graven ca`.
func NewCA(a *ui.App) *cobra.Command { return NewCAOn(a, machine.This) }

// NewCAOn is NewCA for the machine that find returns.
func NewCAOn(base *ui.App, find func() (*machine.Machine, error)) *cobra.Command {
	a := app{base, find}
	return ui.Group("ca", "Make and revoke certificates",
		`Make certificates, without a certificate authority of your own. URIs in a
certificate name its owner's role and groups: graven://ROLE/NAME and
graven://group/GROUP. On a host of graven cluster, these commands use the
cluster's authority. See docs/operate/certificates.md.`,
		newCAInit(a), newCAIssue(a), newCARevoke(a), newCARevoked(a))
}

func dirFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "dir", "./ca", "`FOLDER` of the authority; without the flag, a host of graven cluster uses the cluster's")
}

// noAuthority does not suggest a new authority, whose certificates no running cluster would accept.
func noAuthority(err error) error {
	return fault.WithHint(err, "name the folder of the cluster's authority with --dir; with `graven cluster`, run the command as root on a member, without --dir")
}

func newCAInit(a app) *cobra.Command {
	var dir, name string
	var validity time.Duration
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Make a certificate authority",
		Long: `Make a certificate authority: ca.crt, which every machine needs, and ca.key,
which signs certificates. Keep ca.key off the cluster's machines. Existing
files are not overwritten.`,
		Example: `  graven ca init --dir ./ca`,
		Args:    ui.Exactly(),
	}
	f := cmd.Flags()
	f.StringVar(&dir, "dir", "./ca", "`FOLDER` of the authority")
	f.StringVar(&name, "name", "graven", "`NAME` of the authority in its certificate")
	ui.DurationVar(f, &validity, "validity", identity.DefaultAuthorityValidity, "how long the certificate is valid")
	cmd.RunE = func(*cobra.Command, []string) error {
		if validity <= 0 {
			return fault.Invalidf("--validity must be positive")
		}
		if !f.Changed("dir") && a.host() != nil {
			return fault.WithHint(errors.New("this host's cluster has an authority, and would accept no certificate of another one"),
				"run `graven ca issue` on a member; an authority for another purpose needs --dir")
		}
		if err := MakeAuthority(dir, name, validity); err != nil {
			return err
		}
		return madeFiles(a, []string{filepath.Join(dir, CACertName), filepath.Join(dir, caKeyName)})
	}
	return cmd
}

// MakeAuthority makes the folder's files.
func MakeAuthority(dir, name string, validity time.Duration) error {
	_, files, err := identity.NewAuthority(name, validity)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	return writePair(filepath.Join(dir, CACertName), filepath.Join(dir, caKeyName), files, false)
}

// OpenAuthority reads the certificate authority in a folder.
func OpenAuthority(dir string) (*identity.Authority, error) {
	var files identity.PEM
	for name, to := range map[string]*[]byte{CACertName: &files.Cert, caKeyName: &files.Key} {
		b, err := smallfile.Read(filepath.Join(dir, name), smallfile.MaxText)
		if err != nil {
			return nil, noAuthority(err)
		}
		*to = b
	}
	a, err := identity.ParseAuthority(files)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, ui.TrimIdentityError(err))
	}
	return a, nil
}

// writePair writes a certificate and its key. It replaces existing files only if replace is set,
// the key first: a process that reads the files in between keeps the old pair until both match.
func writePair(cert, key string, p identity.PEM, replace bool) error {
	if replace {
		return replacePair(cert, key, p)
	}
	for _, path := range []string{cert, key} {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s already exists and is not overwritten", path)
		}
	}
	if err := writeSecret(key, p.Key); err != nil {
		return err
	}
	if err := writeSecret(cert, p.Cert); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(cert))
}

// replacePair puts the old key back if the certificate can't be replaced, so that the files match.
func replacePair(cert, key string, p identity.PEM) error {
	old, unread := smallfile.Read(key, smallfile.MaxText)
	if err := atomicfile.Write(key, p.Key); err != nil {
		return err
	}
	err := atomicfile.Write(cert, p.Cert)
	if err != nil && unread == nil {
		return errors.Join(err, atomicfile.Write(key, old))
	}
	return err
}

// writeSecret makes a file that only its owner may read.
func writeSecret(path string, b []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Sync(), f.Close())
}

// The kinds of certificates besides the roles. Servers and etcd have no role, because they send
// no requests to the API.
const (
	kindServer = "server"
	kindEtcd   = "etcd"
)

func kinds() []string {
	out := []string{kindServer, kindEtcd}
	for _, r := range identity.Roles() {
		out = append(out, string(r))
	}
	return out
}

type issueFlags struct {
	dir, out      string
	hosts, groups []string
	validity      time.Duration
	renew         bool
}

func newCAIssue(a app) *cobra.Command {
	var fl issueFlags
	cmd := &cobra.Command{
		Use:   "issue KIND NAME",
		Short: "Make a certificate",
		Long: `Make a certificate and its private key, NAME.crt and NAME.key. KIND is server
(of the API), etcd, daemon, client, viewer or admin. Certificates of server,
etcd and daemon need the host names and addresses at which clients connect.

--renew replaces existing files. Processes reload them automatically.`,
		Example: `  graven ca issue server api1 --host api1.example --host 10.0.0.9
  graven ca issue daemon d1 --host 10.0.0.1
  graven ca issue client vm-host-7 --group team-a
  graven ca issue admin alice --validity 720h
  graven ca issue daemon d1 --host 10.0.0.1 --renew`,
		Args: ui.Exactly("KIND", "NAME"),
	}
	f := cmd.Flags()
	dirFlag(cmd, &fl.dir)
	f.StringVar(&fl.out, "out", ".", "`FOLDER` to write the files to")
	f.StringSliceVar(&fl.hosts, "host", nil, "`HOST` name or address at which clients connect; repeatable")
	f.StringArrayVar(&fl.groups, "group", nil, "`GROUP` of the owner; members of a group share their logs; repeatable")
	ui.DurationVar(f, &fl.validity, "validity", identity.DefaultCertificateValidity, "how long the certificate is valid, at most until the authority's expires")
	f.BoolVar(&fl.renew, "renew", false, "replace existing files")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		r, err := fl.request(args[0], args[1])
		if err != nil {
			return err
		}
		dir, err := a.authorityDir(cmd, fl.dir, args[0])
		if err != nil {
			return err
		}
		ca, err := OpenAuthority(dir)
		if err != nil {
			return err
		}
		cert, key := filepath.Join(fl.out, args[1]+".crt"), filepath.Join(fl.out, args[1]+".key")
		if err := IssueTo(ca, r, cert, key, fl.renew); err != nil {
			return err
		}
		return madeFiles(a, []string{cert, key})
	}
	return cmd
}

// hostName matches what a certificate can have as a host's name, wildcards included.
var hostName = regexp.MustCompile(`^(\*\.)?[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?$`)

func (fl *issueFlags) request(kind, name string) (identity.Request, error) {
	r := identity.Request{Principal: identity.Principal{Name: name, Groups: fl.groups}, Hosts: fl.hosts, Validity: fl.validity}
	if !slices.Contains(kinds(), kind) {
		return r, fault.Invalidf("KIND is %q: must be one of %s", kind, strings.Join(kinds(), ", "))
	}
	for _, n := range append([]string{name}, fl.groups...) {
		if err := identity.CheckName(n); err != nil {
			return r, fault.Invalidf("%s", ui.TrimIdentityError(err))
		}
	}
	for _, h := range fl.hosts {
		if net.ParseIP(h) == nil && !hostName.MatchString(h) {
			return r, fault.Invalidf("--host is %q: must be a host name or an address, without https:// and port", h)
		}
	}
	if fl.validity <= 0 {
		return r, fault.Invalidf("--validity must be positive")
	}
	reached := kind == kindServer || kind == kindEtcd || kind == string(identity.RoleDaemon)
	if reached && len(fl.hosts) == 0 {
		return r, fault.Invalidf("--host is missing: name the hosts and addresses at which clients connect to the %s", kind)
	}
	if kind != kindServer && kind != kindEtcd {
		r.Principal.Roles = []identity.Role{identity.Role(kind)}
	}
	return r, nil
}

// IssueTo issues a certificate, and writes it and its key to files.
func IssueTo(ca *identity.Authority, r identity.Request, cert, key string, renew bool) error {
	p, err := ca.Issue(r)
	if err != nil {
		return ui.TrimIdentityError(err)
	}
	if !renew {
		return fault.WithHint(writePair(cert, key, p, false), "replace it with --renew, or choose another folder with --out")
	}
	if _, err := os.Stat(cert); err != nil {
		return fmt.Errorf("--renew: %w", err)
	}
	return writePair(cert, key, p, true)
}

// madeFiles shows the names of new files.
func madeFiles(a app, paths []string) error {
	return a.ShowValue(map[string][]string{"files": paths}, func(t *ui.Table) {
		for _, p := range paths {
			t.Row(p)
		}
	})
}
