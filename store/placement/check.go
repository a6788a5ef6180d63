package placement

import (
	"fmt"
	"slices"
)

// RefusedError says which rule excludes a daemon that the caller has chosen.
type RefusedError struct {
	DaemonID string
	Rule     Rule
	// Shares is, for RuleFailureDomain, the daemon that is in the same failure domain and
	// holds another replica.
	Shares string
}

func (e *RefusedError) Error() string {
	s := fmt.Sprintf("placement: daemon %s cannot take the replica: rule %s", e.DaemonID, e.Rule)
	switch e.Shares {
	case "":
		return s
	case e.DaemonID:
		return s + " (it holds another replica)"
	}
	return s + fmt.Sprintf(" (it is in the same one as %s, which holds another replica)", e.Shares)
}

// Check reports whether Place could choose this daemon for the request. The error is a
// *RequestError or a *RefusedError.
func (x *Index) Check(r Request, id string) error {
	x.mu.RLock()
	defer x.mu.RUnlock()
	r = x.complete(r)
	if err := r.validate(); err != nil {
		return err
	}
	s, known := x.slot[id]
	if !known {
		return &RefusedError{DaemonID: id, Rule: RuleUnknown}
	}
	d := &x.daemons[s]
	if rule := removedBy(d, &r); rule != "" {
		return &RefusedError{DaemonID: id, Rule: rule}
	}
	if other := x.sharing(d, &r); other != "" {
		return &RefusedError{DaemonID: id, Rule: RuleFailureDomain, Shares: other}
	}
	return nil
}

// sharing returns the first daemon in Beside that is in the same failure domain as d, or "".
func (x *Index) sharing(d *Daemon, r *Request) string {
	dom, _ := domainOf(d, r.FailureDomain)
	i := slices.IndexFunc(r.Beside, func(id string) bool {
		s, known := x.slot[id]
		if !known {
			return false
		}
		other, ok := domainOf(&x.daemons[s], r.FailureDomain)
		return ok && other == dom
	})
	if i < 0 {
		return ""
	}
	return r.Beside[i]
}
