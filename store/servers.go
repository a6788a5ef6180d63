package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// serverLevel rises with each release whose servers protect something that older ones don't. An upgrade should not leave those for
// long: for those before level 1, which write no serverRecord, the log of a volume is a log like any other; those before level 2 delete a volume
// whose clones need its data, give a volume's new log epochs that the old one has had, leave the copies of a deleted volume on the daemons' disks, and let a
// host open a volume that is on another one.
const serverLevel = 2

// serverRecord stands beside a server's key in the election.
type serverRecord struct {
	version
	Level int `json:"level"`
}

// announce says which level this server has, as long as the lease lives.
func (s *Store) announce(ctx context.Context, lease clientv3.LeaseID) error {
	rec := serverRecord{version{schema}, serverLevel}
	_, err := s.client.Do(ctx, put(fmt.Sprintf("%s%x", prefixServers, int64(lease)), rec, clientv3.WithLease(lease)))
	return err
}

// OlderServers returns the names of the API servers that run a release before this one's level.
func (v *View) OlderServers() []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var names []string
	for key, c := range v.t.candidates {
		if v.t.servers[strings.TrimPrefix(key, keyElection+"/")] < serverLevel {
			names = append(names, c.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// noOlderServers returns an error that names the API servers of a release before this one's level, if there are any.
func (v *View) noOlderServers() error {
	if older := v.OlderServers(); len(older) > 0 {
		return fmt.Errorf("%w: %s; upgrade them first", ErrOlderServers, strings.Join(older, ", "))
	}
	return nil
}

// warnOfOlderServers logs each set of older servers once.
func (s *Store) warnOfOlderServers(before string) (now string) {
	now = strings.Join(s.view.OlderServers(), ", ")
	if now != "" && now != before {
		s.log.Warn("API servers of an older release are running: upgrade them soon; one from before volumes lets commands for logs destroy them, and while one from before clones runs, no volume can be cloned, or created on the cluster's own disks", "servers", now)
	}
	return now
}
