package hostlist

import "slices"

// Tenure names the last writer that was allowed to change a volume's disk. Each open of the log by
// a gateway, or by a command that rewrites the disk, begins a tenure. The zero value is unknown: a stored record may
// lack it.
type Tenure struct {
	// Holder is the name that the gateways on one socket share; a stored record may lack it.
	Holder string `json:"holder,omitempty"`
	Epoch  uint64 `json:"epoch,omitempty"` // of the open
	// Restored says that a restore of etcd has lost the holder. Epoch is the last epoch that the
	// log's replicas have seen before.
	Restored bool `json:"restored,omitempty"`
}

// IsZero reports whether the tenure is unknown.
func (t Tenure) IsZero() bool { return t == Tenure{} }

// AfterRestore returns the tenure of a log whose restored record has the epoch recorded, and whose
// replicas have the epoch fenced.
func (t Tenure) AfterRestore(recorded, fenced uint64) Tenure {
	if fenced > recorded {
		return Tenure{Epoch: fenced, Restored: true}
	}
	return t
}

// Admits reports whether a gateway may open the log after it has judged its clients by the tenure
// of the epoch seen. If another writer has come between, the gateway has to judge them again.
func (t Tenure) Admits(holder string, seen uint64) bool {
	return holder == "" || holder == t.Holder || seen == t.Epoch
}

// Begin returns the list after the gateway of an entry has begun a tenure. rewritten says that a
// command has changed the disk before, which outdates the clients of all entries.
func (l List) Begin(id string, t Tenure, rewritten bool) List {
	l.Entries = slices.Clone(l.Entries)
	for i, e := range l.Entries {
		if e.ID == id {
			l.Entries[i].Tenure = t
		} else if rewritten {
			l.Entries[i].Tenure = Tenure{Holder: e.ID, Epoch: t.Epoch}
		}
	}
	return l
}

// Claim says under which tenure the clients of a socket were served. Each gateway on the socket
// leaves it to the next one.
type Claim struct {
	Holder string `json:"holder,omitempty"` // chosen at random before the first open
	Epoch  uint64 `json:"epoch,omitempty"`  // of the last open
	// Target and Source are the tenures of the host's entry and of the volume, as last seen on the
	// target of a live migration.
	Target Tenure `json:"target,omitzero"`
	Source Tenure `json:"source,omitzero"`
}

// Holds reports whether a gateway on the socket has begun the tenure.
func (c Claim) Holds(t Tenure) bool {
	return !t.IsZero() && Tenure{Holder: c.Holder, Epoch: c.Epoch}.covers(t)
}

// covers reports whether nobody but this writer can have changed the disk until the tenure now.
func (t Tenure) covers(now Tenure) bool {
	switch {
	case now.Restored:
		return now.Epoch <= t.Epoch
	case now.Holder == "":
		return now.Epoch == t.Epoch
	}
	return now.Holder == t.Holder
}

// Stale reports whether the disk may have changed since the gateway's clients were served. Stale
// clients have cached outdated data, and must never use the disk again. now is the volume's tenure.
//
// The two hosts of a live migration serve one guest. So the other host's opens don't count for as
// long as this host stays in the list.
func (g Gateway) Stale(c Claim, now Tenure, l List, writer string) bool {
	switch i := l.Index(g.Host); {
	case g.Rewritten && (!g.Open || now.Epoch > c.Epoch):
		return true
	case now.IsZero():
		return g.LeftBehind(l, writer)
	case c.Holds(now), g.Open && now.Epoch <= c.Epoch:
		return false
	case c.Epoch == 0 && c.Target.IsZero(): // their stored notes have no tenure
		return g.LeftBehind(l, writer)
	case g.Joined: // the restore has emptied the list
		return !c.Source.covers(now)
	case i < 0:
		return true
	case l.Entries[i].Tenure.IsZero(): // a stored list may have none
		return g.LeftBehind(l, writer)
	default:
		return !c.Holds(l.Entries[i].Tenure) && l.Entries[i].Tenure != c.Target
	}
}
