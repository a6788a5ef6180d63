package hostcmd

import (
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/authcmd"
	"github.com/gravenio/graven/cmd/graven/internal/clustercmd"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/test/await"
)

// auth runs `graven ca` or `graven token`. Unless failure is empty, the command must fail with that text and a hint.
func (h *host) auth(t *testing.T, failure string, args ...string) string {
	t.Helper()
	build := authcmd.NewCAOn
	if args[0] == "token" {
		build = authcmd.NewTokenOn
	}
	out, errs, status := cmdtest.Command(func(a *ui.App) *cobra.Command {
		return build(a, func() (*machine.Machine, error) { return h.Machine, nil })
	}).Output(t, args...)
	if failure == "" && (status != 0 || errs != "") || failure != "" && (status == 0 || !strings.Contains(errs, failure) || strings.Count(errs, "\n") != 2) {
		t.Fatalf("%s: exit status %d, want the failure %q:\n%s", args, status, failure, errs)
	}
	return out
}

func TestCredentialsCountOnAllServers(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for three members")
	}
	t.Parallel()
	network, dir := hosttest.NewNetwork(), t.TempDir()
	h1, h2, h3 := newHost(t, network, 1), newHost(t, network, 2), newHost(t, network, 3)
	join := func(h *host) {
		h.cluster.Must(t, append([]string{"cluster", "join", h1.cluster.Must(t, "cluster", "add", h.Hostname)}, h.flags...)...)
	}
	// problem returns "" if the server accepts the credentials.
	problem := func(server int, credentials []string) string {
		api := machine.URLs([]netip.Addr{network.Address(server)}, h1.Ports.API)
		_, errs, _ := cmdtest.Command(clustercmd.NewDaemon).Output(t, append([]string{"daemon", "ls", "--api", api, "--tls-ca", h1.Path(machine.CAFile)}, credentials...)...)
		return errs
	}
	token := []string{"--token-file", filepath.Join(dir, "token")}
	alice := []string{"--tls-cert", filepath.Join(dir, "alice.crt"), "--tls-key", filepath.Join(dir, "alice.key")}

	h1.cluster.Must(t, append([]string{"cluster", "init"}, h1.flags...)...)
	if err := os.WriteFile(token[1], []byte(h1.auth(t, "", "token", "new", "me", "--role", "admin")), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := problem(1, token); got != "" {
		t.Errorf("a new token: %s", got)
	}
	join(h2)
	h2.auth(t, "has an authority", "ca", "init")
	h2.auth(t, "not a member", "ca", "issue", "admin", "alice", "--out", dir)
	h1.auth(t, "", "ca", "issue", "admin", "alice", "--out", dir)
	h1.auth(t, "your own admin", "ca", "revoke", "root@h1", "--config", h1.Path(machine.AdminFile))
	h2.auth(t, "h1 needs", "ca", "revoke", h1.Path(machine.AdminPair+".crt"))
	h2.auth(t, "another authority", "ca", "revoke", h1.Path(machine.EtcdClientPair+".crt"))
	h2.auth(t, "no token", "token", "rm", "you")
	var tokens []struct{ Name string }
	if err := json.Unmarshal([]byte(h2.auth(t, "", "token", "ls", "-o", "json")), &tokens); err != nil || len(tokens) != 1 {
		t.Errorf("the tokens are %v, %v", tokens, err)
	}
	join(h3)
	for server := 1; server <= 3; server++ {
		await.Until(t, "the server accepts both", func() bool { return problem(server, token)+problem(server, alice) == "" })
	}

	for range 2 {
		h3.auth(t, "", "token", "rm", "me")
		h2.auth(t, "", "ca", "revoke", "alice", "--force", "--dir", h2.Path(machine.AuthorityDir))
	}
	for server := 1; server <= 3; server++ {
		if got := problem(server, token) + problem(server, alice); strings.Count(got, "was revoked") != 2 {
			t.Errorf("server %d says: %s", server, got)
		}
	}
	h3.auth(t, "", "ca", "issue", "admin", "alice", "--out", dir, "--renew")
	if got := problem(1, alice); got != "" {
		t.Errorf("a new certificate of a revoked name: %s", got)
	}
	var revoked struct{ Items []struct{ Name string } }
	if err := json.Unmarshal([]byte(h1.auth(t, "", "ca", "revoked", "-o", "json")), &revoked); err != nil || len(revoked.Items) != 2 {
		t.Errorf("the list has %v, %v", revoked, err)
	}

	for _, step := range []struct {
		flag string
		want []string
	}{{"--certificate-names=127.0.0.9", []string{"127.0.0.9"}}, {"--backup-every=1h", []string{"127.0.0.9"}}, {"--certificate-names=", nil}} {
		var got clusterSettings
		if err := json.Unmarshal([]byte(h2.cluster.Must(t, "cluster", "set", step.flag, "-o", "json")), &got); err != nil || !slices.Equal(got.CertificateNames, step.want) {
			t.Errorf("%s: %+v, %v", step.flag, got, err)
		}
	}
}
