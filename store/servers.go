package store

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// The server level rises with each release that protects data that older servers don't protect.
// Servers below level 1 write no schema.ServerRecord, and treat a volume's log like any other log.
const (
	// clonesLevel is the first level whose servers handle all records correctly; see needsGuard.
	clonesLevel = 2
	// jobsLevel is the first level whose servers know jobs, and read schema.LockedVersion. Level 3
	// is the first that reads schema.GuardedVersion.
	jobsLevel = 4
	// spreadLevel is the first level whose servers know moves of copies, and read schema.SpreadVersion.
	spreadLevel = 4
	// domainsLevel is the first level whose servers count copies by their failure domains.
	domainsLevel = 5
	// limitsLevel is the first level whose servers pass limits on to gateways, and enforce quotas.
	limitsLevel = 5
	// serverLevel is the level of this release.
	serverLevel = 5
)

// announce publishes this server's level for the duration of the lease.
func (s *Store) announce(ctx context.Context, lease clientv3.LeaseID) error {
	rec := schema.ServerRecord{Header: schema.Header{V: schema.Version}, Level: serverLevel}
	if s.opts.AllowDowngrade { // so that the other servers keep etcd readable, too
		rec.Level = clonesLevel
	}
	_, err := s.client.Do(ctx, txn.Put(fmt.Sprintf("%s%x", schema.PrefixServers, int64(lease)), rec, clientv3.WithLease(lease)))
	return err
}

// OlderServers returns the names of the API servers that run a release without clones.
func (v *View) OlderServers() []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.olderServers()
}

func (t *tables) olderServers() []string { return t.serversBelow(clonesLevel) }

// lowestLevel returns the lowest level that a server has announced.
func (t *tables) lowestLevel() int {
	return slices.Min(slices.AppendSeq([]int{serverLevel}, maps.Values(t.servers)))
}

func (t *tables) serversBelow(level int) []string {
	var names []string
	for key, c := range t.candidates {
		if t.servers[strings.TrimPrefix(key, schema.KeyElection+"/")] < level {
			names = append(names, c.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// noOlderServers returns an error that names the API servers of a release without clones, if there
// are any.
func (v *View) noOlderServers() error {
	if older := v.OlderServers(); len(older) > 0 {
		return fmt.Errorf("%w: %s; upgrade them first, to 0.4.0 or later", ErrOlderServers, strings.Join(older, ", "))
	}
	return nil
}

// requireLevel returns an error that names the API servers below a level of release 0.10.0, if there are any.
func (v *View) requireLevel(level int) error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if older := v.t.serversBelow(level); len(older) > 0 {
		return fmt.Errorf("%w, or with --allow-downgrade: %s; upgrade them first, to 0.10.0 or later",
			ErrOlderServers, strings.Join(older, ", "))
	}
	return nil
}

// warnOfOlderServers logs each set of older servers once.
func (s *Store) warnOfOlderServers(before string) (now string) {
	now = strings.Join(s.view.OlderServers(), ", ")
	if now != "" && now != before {
		s.log.Warn("API servers older than 0.4.0 are running: upgrade them soon; a server of 0.1.0 lets commands for logs destroy volumes, and until the upgrade no volume can be cloned, or created on the cluster's own disks", "servers", now)
	}
	return now
}
