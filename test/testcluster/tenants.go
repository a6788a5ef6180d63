package testcluster

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/test/await"
)

// WithTenants is Restorable for a cluster that authenticates: the admin "admin", the agents, and some clients. The
// agents also do the jobs of stores below Folder. audit gets the API server's audit log.
func WithTenants(t *testing.T, audit *slog.Logger, clients ...string) *Cluster {
	t.Helper()
	roles := map[string]identity.Role{"admin": identity.RoleAdmin}
	for i := range agents {
		roles[fmt.Sprintf("d%d", i+1)] = identity.RoleDaemon
	}
	for _, name := range clients {
		roles[name] = identity.RoleClient
	}

	c, file := &Cluster{Folder: t.TempDir(), tokens: map[string]string{}}, filepath.Join(t.TempDir(), "tokens")
	for name, role := range roles {
		who := identity.Principal{Name: name, Roles: []identity.Role{role}}
		token, entry, err := identity.NewToken(who, time.Now().AddDate(1, 0, 0))
		if err := cmp.Or(err, identity.AddToken(file, entry)); err != nil {
			t.Fatal(err)
		}
		c.tokens[name] = token
	}
	tokens, err := identity.LoadTokens(file, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	c.options.Server.Identities, c.options.Server.Audit = &identity.Authenticator{Tokens: tokens}, audit
	return c.startRestorable(t)
}

// Connect connects as a client or an agent. The name counts only in a cluster with tenants.
func (c *Cluster) Connect(name string) (*graven.Cluster, error) {
	return graven.Connect(graven.Config{API: c.URL, Via: "tcp", Token: c.tokens[name], NoEnvironment: true})
}

// Token returns the token of a client or an agent, for a program.
func (c *Cluster) Token(name string) string { return c.tokens[name] }

// EndRestoreGrace waits until the API server has noticed a restore, and ends the minute in which it refuses locks.
// It also ends the term of the leader that the backup has, whose lease would last for seconds.
func (c *Cluster) EndRestoreGrace(t *testing.T) {
	t.Helper()
	await.Until(t, "the server notices the restore", func() bool {
		gone, err := c.plane.Etcd.Client.Delete(t.Context(), "/graven/restored")
		return err == nil && gone.Deleted > 0
	})
	etcd := c.plane.Etcd.Client
	byAge := clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend)
	candidates, err := etcd.Get(t.Context(), "/graven/election/", clientv3.WithPrefix(), byAge)
	if err == nil && len(candidates.Kvs) > 1 {
		_, err = etcd.Delete(t.Context(), string(candidates.Kvs[0].Key))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// InterruptJobs has an agent give its jobs back, as at a restart.
func (c *Cluster) InterruptJobs(daemonID string) {
	stored, _ := c.takers.Load(daemonID)
	if end, ok := stored.(context.CancelFunc); ok {
		end()
	}
}
