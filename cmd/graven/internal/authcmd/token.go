package authcmd

import (
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/words"
)

// NewToken returns the command `graven token`.
func NewToken(a *ui.App) *cobra.Command { return NewTokenOn(a, machine.This) }

// NewTokenOn is NewToken for the machine that find returns.
func NewTokenOn(base *ui.App, find func() (*machine.Machine, error)) *cobra.Command {
	a := app{base, find}
	return ui.Group("token", "Create and revoke tokens for the API",
		`Create and revoke tokens for the API, for clients without a certificate. On a
host of graven cluster, a token counts on all of the cluster's API servers.
Elsewhere, and with --file, the commands work on a file that a server reads
with --tokens, and again when it changes. Only hashes are stored.`,
		newTokenNew(a), newTokenLs(a), newTokenRm(a))
}

func tokensFlag(cmd *cobra.Command, path *string) {
	cmd.Flags().StringVar(path, "file", "tokens", "`FILE` with the tokens' hashes; without the flag, a host of graven cluster uses the cluster's tokens")
}

func newTokenNew(a app) *cobra.Command {
	var file string
	var roles, groups []string
	var expires time.Duration
	cmd := &cobra.Command{
		Use:   "new NAME",
		Short: "Create a token and print it",
		Long: `Create a token for NAME, store its hash, and print the token. The token itself
is not stored; if it is lost, create a new one.`,
		Example: `  graven token new grafana --role viewer
  graven token new vm-host-7 --role client --group team-a --expires 720h >token`,
		Args: ui.Exactly("NAME"),
	}
	tokensFlag(cmd, &file)
	f := cmd.Flags()
	f.StringSliceVar(&roles, "role", nil, "`ROLE` of the token: viewer, client, daemon or admin; repeatable")
	f.StringSliceVar(&groups, "group", nil, "`GROUP` of the token; repeatable")
	ui.DurationVar(f, &expires, "expires", 0, "how long the token is valid (default until it is revoked)")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		ui.WarnOfZero(a.Err, f, "expires", "the token is valid until it is revoked")
		if len(roles) == 0 {
			return fault.Invalidf("--role is missing: name viewer, client, daemon or admin")
		}
		p := identity.Principal{Name: args[0], Groups: groups}
		for _, r := range roles {
			p.Roles = append(p.Roles, identity.Role(r))
		}
		var until time.Time
		if expires > 0 {
			until = time.Now().Add(expires)
		}
		token, entry, err := identity.NewToken(p, until)
		if err != nil {
			return fault.Invalidf("%s", ui.TrimIdentityError(err))
		}
		if err := a.addToken(cmd, file, entry); err != nil {
			return err
		}
		return a.ShowValue(map[string]string{"name": p.Name, "token": token}, func(t *ui.Table) { t.Row(token) })
	}
	return cmd
}

func (a app) addToken(cmd *cobra.Command, file string, e identity.Entry) error {
	h, err := a.tokenHost(cmd, file)
	if err != nil {
		return err
	}
	if h != nil {
		late, err := h.AddToken(cmd.Context(), e)
		a.WarnLate(late)
		return err
	}
	if err := identity.AddToken(file, e); err != nil {
		return ui.TrimIdentityError(err)
	}
	return nil
}

func newTokenLs(a app) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "ls", Short: "List the tokens", Example: `  graven token ls
  graven token ls --file tokens`, Args: ui.Exactly(),
	}
	tokensFlag(cmd, &file)
	cmd.RunE = func(*cobra.Command, []string) error {
		entries, err := a.tokens(cmd, file)
		if err != nil {
			return err
		}
		items := tokenItems(entries)
		return a.ShowValue(items, func(t *ui.Table) {
			t.Row("NAME", "ROLES", "GROUPS", "EXPIRES", "HASH")
			for _, x := range items {
				t.Row(x.Name, strings.Join(x.Roles, ","), strings.Join(x.Groups, ","), x.Expires, x.SHA256[:12])
			}
		})
	}
	return cmd
}

func (a app) tokens(cmd *cobra.Command, file string) ([]identity.Entry, error) {
	h, err := a.tokenHost(cmd, file)
	if err != nil {
		return nil, err
	}
	if h != nil && !cmd.Flags().Changed("file") {
		return h.Tokens(cmd.Context())
	}
	text, err := smallfile.Read(file, smallfile.MaxText)
	if err != nil {
		return nil, err
	}
	entries, err := identity.ParseTokens(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, ui.TrimIdentityError(err))
	}
	return entries, nil
}

// tokenItem is a token as -o json shows it.
type tokenItem struct {
	Name    string   `json:"name"`
	Roles   []string `json:"roles"`
	Groups  []string `json:"groups"`
	Expires string   `json:"expires,omitempty"`
	SHA256  string   `json:"sha256"`
}

func tokenItems(entries []identity.Entry) []tokenItem {
	items := make([]tokenItem, len(entries))
	for i, e := range entries {
		items[i] = tokenItem{Name: e.Principal.Name, Groups: append([]string{}, e.Principal.Groups...), SHA256: hex.EncodeToString(e.Hash[:])}
		for _, r := range e.Principal.Roles {
			items[i].Roles = append(items[i].Roles, string(r))
		}
		if !e.Expires.IsZero() {
			items[i].Expires = e.Expires.Format(time.RFC3339)
		}
	}
	return items
}

func newTokenRm(a app) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "rm NAME", Short: "Revoke all tokens of a name", Example: `  graven token rm vm-host-7`, Args: ui.Exactly("NAME"),
	}
	tokensFlag(cmd, &file)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		n, err := a.revokeTokens(cmd, file, args[0])
		if err != nil {
			return err
		}
		return a.ShowValue(map[string]int{"removed": n}, func(t *ui.Table) { t.Row(fmt.Sprintf("%d revoked", n)) })
	}
	return cmd
}

func (a app) revokeTokens(cmd *cobra.Command, file, name string) (int, error) {
	h, err := a.tokenHost(cmd, file)
	if err != nil {
		return 0, err
	}
	if h != nil {
		n, late, err := h.RevokeTokens(cmd.Context(), name)
		a.WarnLate(late)
		return n, err
	}
	n, err := identity.RemoveTokens(file, name)
	if err != nil {
		return 0, ui.TrimIdentityError(err)
	}
	if n == 0 {
		return 0, fault.WithHint(fmt.Errorf("%s has no token of %s", file, name), "list the tokens with `graven token ls --file %s`", words.Shell(file))
	}
	return n, nil
}
