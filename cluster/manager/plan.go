package manager

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"time"
)

const (
	// maxPeers bounds the hosts that a manager asks in each round.
	maxPeers = 8
	// backupHosts is how many hosts keep backups at least, if the cluster has that many.
	backupHosts = 3
)

// plan tells a host what it should be like.
func (s *service) plan(r *http.Request, asked planRequest) (plan, error) {
	p, err := s.caller(r)
	if err != nil {
		return plan{}, err
	}
	etcd, st, err := s.registry()
	if err != nil {
		return plan{}, err
	}
	if asked.Generation != st.Generation {
		return plan{}, errors.New("etcd has been restored meanwhile")
	}
	v, err := etcd.view(r.Context())
	if err != nil {
		return plan{}, err
	}
	one := v.byName[p.name]
	if one.Status == removed && bytes.Equal(one.Key, p.key()) || s.isRemoved(p, v.records) {
		return plan{Removed: true, Generation: st.Generation}, nil
	}
	if !v.knows(p) {
		if v.records, err = etcd.update(r.Context(), func(all *records) (change, error) { return all.readmit(p, asked.Self, st.Generation) }); err != nil {
			return plan{}, err
		}
		one = v.byName[p.name]
		s.Logger.Info("recorded a host that the restored etcd lacked", "host", p.name)
	}
	own, seated := memberAt(v.members, one.Self.Address)
	if seated && own.Started && own.ID != asked.Seat {
		return plan{}, s.dropMember(r.Context(), etcd, v, own)
	}
	answer := plan{Generation: st.Generation, Policy: v.policy, Members: v.members, Peers: v.peers(), Settled: v.settled()}
	answer.KeepBackups = seated || slices.Contains(answer.Peers[:min(len(answer.Peers), backupHosts)], one.Self.Address)
	if key := asked.Keys[adminCertificate.kind]; key != nil && !bytes.Equal(key, one.Key) {
		return plan{}, refuse("", "a host can't change its key")
	}
	if answer.Certificates, err = s.certify(hostCertificates, asked.Keys, one, v.policy); err != nil || !seated || !asked.WantAuthority {
		return answer, err
	}
	both, err := s.readAuthorities()
	answer.Authorities = &both
	return answer, err
}

// readmit records a host that had joined after the backup from which etcd was restored.
func (r *records) readmit(p peer, claimed self, generation int64) (change, error) {
	one := r.byName[p.name]
	other, taken := r.at(claimed.Address)
	if p.expired || claimed.Name != p.name || p.leaf.VerifyHostname(claimed.Address.String()) != nil ||
		!claimed.Joined.Before(time.Unix(0, generation)) || !one.Self.Joined.Before(claimed.Joined) {
		return change{}, refuse(returnHint(p.name), "the cluster has no host %s with this key", p.name)
	}
	var c change
	if taken && other.isHost() && other.Self.Name != p.name { // it was removed before this host took its address
		if !other.Self.Joined.Before(claimed.Joined) {
			return c, refuse("", "%s is now the address of the host %s", claimed.Address, other.Self.Name)
		}
		other.Status = removed
		c.put = append(c.put, other)
	}
	c.put = append(c.put, record{Self: claimed, Status: present, Key: p.key(), Joins: one.Joins + 1})
	return c, nil
}

// dropMember removes a member whose host has lost its data. The host can then get a new seat.
func (s *service) dropMember(ctx context.Context, etcd *registry, v view, m member) error {
	if !m.Learner && len(votersOf(v.members)) == 1 {
		return errors.New("the only member of etcd has lost its data")
	}
	if _, err := etcd.MemberRemove(ctx, m.ID); err != nil {
		return fmt.Errorf("remove the member %s, which has lost its data: %w", m.Name, err)
	}
	s.Logger.Warn("removed a member of etcd that has lost its data", "host", m.Name)
	return fmt.Errorf("the member %s had lost its data, and is being replaced", m.Name)
}

// peers returns the members, and then the oldest other hosts.
func (v view) peers() []netip.Addr {
	var all []netip.Addr
	for _, m := range v.members {
		all = append(all, m.Address)
	}
	for _, one := range v.hosts() {
		if len(all) < maxPeers && !slices.Contains(all, one.Self.Address) {
			all = append(all, one.Self.Address)
		}
	}
	return all
}
