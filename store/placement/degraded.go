package placement

import (
	"cmp"
	"errors"
	"slices"
)

// maxDownHosts is how many hosts NoPlacementError.DownHosts names at most.
const maxDownHosts = 16

// PlaceDegraded is like Place, but may complete a placement with daemons that are down or unreachable. It chooses
// as few of those as possible, and at least minUp others. All other rules apply to both lists.
func (x *Index) PlaceDegraded(r Request, minUp int, seed uint64) (up, down []string, _ error) {
	up, refusal := x.Place(r, seed)
	short, ok := errors.AsType[*NoPlacementError](refusal)
	if !ok || len(short.DownHosts) == 0 || short.Domains < max(1, minUp) {
		return up, nil, refusal
	}

	lacking := r.Replicas - short.Domains
	r.Replicas = short.Domains
	up, err := x.Place(r, seed)
	if err != nil {
		return nil, nil, refusal
	}

	// Each failure domain with an eligible daemon that is up is taken now.
	r.Replicas, r.Beside = lacking, slices.Concat(r.Beside, up)
	if down, err = x.withAllUp().Place(r, seed); err != nil {
		return nil, nil, refusal
	}
	return up, down, nil
}

// FitsWithAllUp reports whether a request could be placed if no daemon were down.
func (x *Index) FitsWithAllUp(r Request) bool {
	_, err := x.withAllUp().Place(r, 0)
	return err == nil
}

// withAllUp returns a copy of the index in which each daemon is up.
func (x *Index) withAllUp() *Index {
	x.mu.RLock()
	defer x.mu.RUnlock()
	all := NewIndex()
	for _, d := range x.daemons {
		if d.ID != "" {
			d.Up, d.Unreachable = true, false
			all.Put(d)
		}
	}
	return all
}

// downHosts returns the hosts of the daemons that are down or unreachable.
func (x *Index) downHosts() (hosts []string) {
	for i := range x.daemons {
		if d := &x.daemons[i]; d.ID != "" && (!d.Up || d.Unreachable) {
			hosts = append(hosts, cmp.Or(d.Labels[string(Host)], d.Owner, d.ID))
		}
	}
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	return hosts[:min(len(hosts), maxDownHosts)]
}
