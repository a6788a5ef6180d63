package etcd

import (
	"cmp"
	"context"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
)

// MemberState says whether a member counts for etcd's majority.
type MemberState string

// The states.
const (
	MemberUp      MemberState = "up"
	MemberDown    MemberState = "down"
	MemberLearner MemberState = "learner" // it has no vote yet
	MemberUnknown MemberState = "unknown" // no endpoint of the client names it
	// MemberLeaderless runs, but reaches no majority.
	MemberLeaderless MemberState = "leaderless"
)

// Member is a member of etcd.
type Member struct {
	Name  string // or its peer URL, if it has never started
	URL   string // for clients, preferably an endpoint of this client; "" if it has never started
	State MemberState
}

// Members returns etcd's members by name, as any member knows them, also without a majority. It
// returns nil for an embedded etcd, and if no member responds.
func (c *Client) Members(ctx context.Context) []Member {
	endpoints := c.client.Endpoints()
	if len(endpoints) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(metadata.NewOutgoingContext(ctx, nil), c.opts.CallTimeout) // the metadata may require a leader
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
		out.URL, out.State = m.ClientURLs[i], c.stateAt(ctx, m.ClientURLs[i])
	}
	return out
}

// Confirm returns the members after it has asked again those that were up.
func (c *Client) Confirm(ctx context.Context, members []Member) []Member {
	members = slices.Clone(members)
	var wg sync.WaitGroup
	for i, m := range members {
		if m.State == MemberUp {
			wg.Go(func() { members[i].State = c.stateAt(ctx, m.URL) })
		}
	}
	wg.Wait()
	return members
}

// stateAt returns MemberUp if a member answers and has a leader.
func (c *Client) stateAt(ctx context.Context, url string) MemberState {
	switch status, err := c.client.Status(ctx, url); {
	case err != nil:
		return MemberDown
	case status.Leader == 0:
		return MemberLeaderless
	}
	return MemberUp
}
