package authcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/auth/revocation"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/wait"
)

func newCARevoke(a app) *cobra.Command {
	var dir string
	var force bool
	cmd := &cobra.Command{
		Use:   "revoke FILE|NAME",
		Short: "Revoke a certificate, or all certificates of a name",
		Long: `Revoke the certificate in FILE, or all certificates that NAME has so far. API
servers, agents and proxies then refuse them, also on open connections. A
revocation is permanent; issue a new certificate if you need one.

The authority keeps no list of names. So NAME needs --force, unless its
certificate is in the current folder as NAME.crt.

On a host of graven cluster, all hosts follow within seconds. Elsewhere, the
command writes ca.crt.revoked in --dir: copy it beside ca.crt on every host.`,
		Example: `  graven ca revoke alice.crt
  graven ca revoke alice --force`,
		Args: ui.Exactly("FILE|NAME"),
	}
	dirFlag(cmd, &dir)
	cmd.Flags().BoolVar(&force, "force", false, "also revoke a name that no certificate confirms")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		h, err := a.revocationHost(cmd, dir)
		if err != nil {
			return err
		}
		entries, err := a.revoke(cmd.Context(), h, dir, args[0], force)
		if err != nil {
			return err
		}
		for _, e := range entries { // so that the next certificate of this name is valid
			_ = wait.Sleep(cmd.Context(), min(time.Until(e.At), time.Second)) // the revocation holds anyway
		}
		return a.showRevoked(entries)
	}
	return cmd
}

// revoke changes the list of the host's cluster, or without a host that in a folder.
func (a app) revoke(ctx context.Context, h *manager.Host, dir, what string, force bool) ([]revocation.Entry, error) {
	authorities := filepath.Join(dir, CACertName)
	if h != nil {
		authorities = h.Machine.Path(machine.CAFile)
	}
	r, err := revocationOf(what, authorities)
	if err != nil {
		return nil, err
	}
	if err := a.checkNotOwn(r, h != nil); err != nil {
		return nil, err
	}
	if r.Name != "" && !force {
		if err := confirmName(r.Name, authorities); err != nil {
			return nil, err
		}
	}
	if h != nil {
		entries, late, err := h.Revoke(ctx, r)
		a.WarnLate(late)
		return entries, err
	}
	e, err := addToList(authorities, r)
	if err == nil {
		ui.Note(a.Err, "Copy %s beside %s on every host; no restart is needed.", revocation.FileOf(authorities), CACertName)
	}
	return []revocation.Entry{e}, err
}

// namesFile reports whether an argument is a file. A mistyped file must not pass as a name that has no certificate.
func namesFile(what string) bool {
	info, err := os.Stat(what)
	return err == nil && !info.IsDir() || strings.Contains(what, "/") || slices.Contains([]string{".crt", ".cer", ".pem", ".der", ".key"}, strings.ToLower(filepath.Ext(what)))
}

func revocationOf(what, authorities string) (r manager.Revocation, _ error) {
	if _, err := os.Stat(authorities); err != nil {
		return r, noAuthority(err)
	}
	if !namesFile(what) {
		if err := identity.CheckName(what); err != nil {
			return r, fault.Invalidf("%s", ui.TrimIdentityError(err))
		}
		return manager.Revocation{Name: what}, nil
	}
	chain, err := identity.ReadCertificates(what)
	if err != nil {
		return r, fault.WithHint(ui.TrimIdentityError(err), "name the certificate's file, or else the name for which it was issued")
	}
	trusted, err := identity.Load(identity.Files{CA: authorities}, nil)
	switch {
	case err != nil:
		return r, fault.WithHint(ui.TrimIdentityError(err), "correct the file")
	case chain[0].IsCA:
		return r, fault.WithHint(fmt.Errorf("%s is the certificate of an authority, which can't be revoked", what), "see docs/operate/certificates.md#replace-the-authority")
	case trusted.Chain(chain) == nil:
		return r, fault.WithHint(fmt.Errorf("%s is of another authority than %s", what, authorities), "revoke it in its own cluster; certificates for etcd can't be revoked")
	}
	return manager.Revocation{Holder: identity.HolderOf(chain[0])}, nil
}

// confirmName looks for a name's certificate where `graven ca issue` writes it. The revocation of a mistyped name would
// leave the intended certificates valid.
func confirmName(name, authorities string) error {
	if _, err := readList(authorities); err != nil { // with a damaged list, no certificate would be trusted
		return err
	}
	r, err := revocationOf(name+".crt", authorities)
	if err == nil && revocation.ParseHolder(r.Holder).Name == name {
		return nil
	}
	return fault.WithHint(
		fmt.Errorf("the current folder has no certificate of %s from this authority, so nothing was revoked", name),
		"name the certificate's file; or check the name's spelling, and add --force")
}

// checkNotOwn keeps an admin from locking themselves out.
func (a app) checkNotOwn(r manager.Revocation, inCluster bool) error {
	chain, _ := identity.ReadCertificates(a.Files.Cert) // without one, the user loses nothing
	if len(chain) == 0 {
		return nil
	}
	p, _ := identity.OfCertificate(chain[0]) // or else it has no role
	own := revocation.ParseHolder(identity.HolderOf(chain[0]))
	if !p.Is(identity.RoleAdmin) || r.Name != own.Name && revocation.ParseHolder(r.Holder).Key != own.Key {
		return nil
	}
	hint := "first issue a certificate for another admin, and name it with --tls-cert and --tls-key"
	if inCluster && strings.HasPrefix(own.Name, "root@") {
		hint = "`graven cluster remove HOST`, on another host, revokes all of a host's certificates"
	}
	return fault.WithHint(fmt.Errorf("%s is your own admin certificate (%s), so nothing was revoked", own.Name, a.Files.Cert), "%s", hint)
}

func readList(authorities string) (l revocation.List, _ error) {
	if _, err := os.Stat(authorities); err != nil {
		return l, noAuthority(err)
	}
	text, err := smallfile.Read(revocation.FileOf(authorities), smallfile.MaxText)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return l, err
	}
	if l, err = revocation.Parse(text); err != nil {
		return l, fault.WithHint(fmt.Errorf("%s: %w", revocation.FileOf(authorities), err), "correct the line, or copy the file back from a host")
	}
	return l, nil
}

func addToList(authorities string, r manager.Revocation) (e revocation.Entry, _ error) {
	path := revocation.FileOf(authorities)
	unlock, err := atomicfile.Lock(path)
	if err != nil {
		return e, err
	}
	defer unlock()
	l, err := readList(authorities)
	if err != nil {
		return e, err
	}
	e = r.Entry(l)
	text := l.With(e).Text()
	if len(text) > revocation.MaxBytes {
		return e, fault.WithHint(fmt.Errorf("%s would have more than %d bytes", path, revocation.MaxBytes), "delete the lines of certificates that have expired")
	}
	public := &atomicfile.Access{UID: os.Geteuid(), GID: os.Getegid(), Mode: 0o644} // services must be able to read its copies
	return e, atomicfile.Replace(path, atomicfile.Options{New: public}, atomicfile.Bytes(text))
}

func newCARevoked(a app) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "revoked",
		Short: "List what is revoked",
		Long: `List what is revoked, the oldest first. On a host of graven cluster, the list
also has removed hosts and revoked tokens.`,
		Example: `  graven ca revoked`,
		Args:    ui.Exactly(),
	}
	dirFlag(cmd, &dir)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var l revocation.List
		h, err := a.revocationHost(cmd, dir)
		if h != nil {
			l, err = h.Revoked(cmd.Context())
		} else if err == nil {
			l, err = readList(filepath.Join(dir, CACertName))
		}
		if err != nil {
			return err
		}
		return a.showRevoked(l.Entries())
	}
	return cmd
}

func (a app) showRevoked(entries []revocation.Entry) error {
	return a.ShowValue(map[string][]revocation.Entry{"items": append([]revocation.Entry{}, entries...)}, func(t *ui.Table) {
		t.Row("NAME", "KIND", "REVOKED", "WHAT")
		for _, e := range entries {
			t.Row(e.Name, e.Kind, t.Stamp(e.At), scopeOf(e))
		}
	})
}

func scopeOf(e revocation.Entry) string {
	switch {
	case e.SHA256 == "":
		return "all earlier certificates"
	case e.Kind == revocation.KindToken:
		return "hash " + e.SHA256[:12]
	}
	return "key " + e.SHA256[:12]
}
