package etcd

import (
	"cmp"
	"context"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// MemberState says whether a member counts for etcd's majority.
type MemberState string

// The states.
const (
	MemberUp      MemberState = "up"
	MemberDown    MemberState = "down"
	MemberLearner MemberState = "learner" // it has no vote yet
	MemberUnknown MemberState = "unknown" // no endpoint of the client names it
)

// Member is a member of etcd.
type Member struct {
	Name  string // or its peer URL, if it has never started
	URL   string // for clients; "" if it has never started
	State MemberState
}

// Members returns etcd's members by name, as any member knows them, also without a majority. It
// returns nil for an embedded etcd, and if no member responds.
func (c *Client) Members(ctx context.Context) []Member {
	endpoints := c.client.Endpoints()
	if len(endpoints) == 0 {
		return nil
	}
	ctx, cancel := c.CallContext(ctx)
	defer cancel()
	list, err := c.client.MemberList(ctx, clientv3.WithSerializable())
	if err != nil {
		return nil
	}
	members := make([]Member, len(list.Members))
	var wg sync.WaitGroup
	for i, m := range list.Members {
		wg.Go(func() { members[i] = c.member(ctx, m, endpoints) })
	}
	wg.Wait()
	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return members
}

// member asks a member for its status, if an endpoint names it.
func (c *Client) member(ctx context.Context, m *pb.Member, endpoints []string) Member {
	out := Member{Name: cmp.Or(m.Name, cmp.Or(m.PeerURLs...)), URL: cmp.Or(m.ClientURLs...), State: MemberUnknown}
	i := slices.IndexFunc(m.ClientURLs, func(u string) bool { return slices.Contains(endpoints, u) })
	switch {
	case m.IsLearner:
		out.State = MemberLearner
	case i >= 0:
		out.State = MemberDown
		if status, err := c.client.Status(ctx, m.ClientURLs[i]); err == nil && status.Leader != 0 {
			out.State = MemberUp
		}
	}
	return out
}
