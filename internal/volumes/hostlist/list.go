package hostlist

import (
	"errors"
	"fmt"
	"slices"
)

// Entry is a host in a volume's list.
type Entry struct {
	// ID is new each time that a command lists the host, so that a late release does not remove the
	// next entry.
	ID     string `json:"entry_id"`
	Host   string `json:"host"`
	Pinned bool   `json:"pinned,omitempty"`
	Kept   bool   `json:"kept,omitempty"` // clients on the host wait for a gateway, for example after their gateway has stopped
	// Socket is the path at which the entry's last gateway has served the volume; "" if that is not
	// known.
	Socket string `json:"socket,omitempty"`
	// Tenure is the last tenure that has begun on the host since the host was listed. Before the
	// first one, its holder is the ID of the host's first entry.
	Tenure Tenure `json:"tenure,omitzero"`
}

// List has the hosts that may serve a volume.
type List struct {
	Entries []Entry `json:"hosts,omitempty"`
	// Last is the host whose gateway has opened the log last; "" if that is not known.
	Last string `json:"last_host,omitempty"`
}

// Now describes the current users of a volume.
type Now struct {
	Writer  string // the host of the process that has the log's lease; "" if none has
	Gateway bool   // that process is a gateway, and not a command
	Former  List   // the list from before a restore of etcd, as long as the new list is empty
	Second  bool   // the target has joined, or its gateway has announced itself, within the last minute
}

// Errors; test with errors.Is.
var (
	// ErrOtherHost: the list does not allow the request from this host.
	ErrOtherHost = errors.New("another host has the volume")
	// ErrNoSource: there is no gateway that a host could join.
	ErrNoSource = errors.New("there is no gateway to join")
)

// refusal is an error that matches a sentinel but has its own message.
type refusal struct {
	kind error
	text string
}

func (r *refusal) Error() string { return r.text }
func (r *refusal) Unwrap() error { return r.kind }

func refuse(kind error, format string, args ...any) error {
	return &refusal{kind, fmt.Sprintf(format, args...)}
}

func elsewhere(host string) error { return refuse(ErrOtherHost, "it is on host %s", host) }

// Index returns the index of a host, or -1.
func (l List) Index(host string) int {
	return slices.IndexFunc(l.Entries, func(e Entry) bool { return e.Host == host })
}

// IndexOfID returns the index of an entry, or -1.
func (l List) IndexOfID(id string) int {
	return slices.IndexFunc(l.Entries, func(e Entry) bool { return e.ID == id })
}

// Equal reports whether two lists are equal.
func (l List) Equal(o List) bool { return l.Last == o.Last && slices.Equal(l.Entries, o.Entries) }

// with returns a list of these entries. A host that stays listed keeps its socket and its tenure.
func (l List) with(entries ...Entry) List {
	for n, e := range entries {
		if i := l.Index(e.Host); i >= 0 {
			entries[n].Socket, entries[n].Tenure = l.Entries[i].Socket, l.Entries[i].Tenure
		}
	}
	return List{entries, l.Last}
}

// Join appends the target of a live migration.
func (l List) Join(e Entry, now Now) (List, error) {
	i := l.Index(e.Host)
	switch {
	case l.IndexOfID(e.ID) >= 0: // the request was repeated
		return l, nil
	case !now.Gateway:
		return l, refuse(ErrNoSource, "no gateway serves it")
	case l.Index(now.Writer) < 0:
		return l, refuse(ErrNoSource, "its gateway on host %s has just lost the volume", now.Writer)
	case i == 0 && len(l.Entries) == 1:
		return l, refuse(ErrNoSource, "it is on host %s already", e.Host)
	case i == 0: // the guest migrates back, so it runs on the other host and has only read there
		return l.with(l.Entries[1], e), nil
	case i < 0 && len(l.Entries) > 1 && (now.Second || now.Writer == l.Entries[1].Host):
		return l, refuse(ErrOtherHost, "it is being migrated from host %s to %s", l.Entries[0].Host, l.Entries[1].Host)
	}
	return l.with(l.Entries[0], e), nil
}

// TakeOver makes a host the only listed host.
func (l List) TakeOver(e Entry) List {
	if i := l.Index(e.Host); i >= 0 && l.Entries[i].Pinned {
		if !e.Pinned || e.ID == l.Entries[i].ID {
			e = l.Entries[i]
		}
	}
	return l.with(e)
}

// Enter makes a host the only listed host, unless another host uses the volume. wanted says that a
// client is waiting on the host. replaces is the ID of the entry of the previous gateway on the
// same socket, or "". If that entry is listed, the host was renamed, and keeps the entry.
func (l List) Enter(e Entry, now Now, wanted bool, replaces string) (List, error) {
	i := l.Index(e.Host)
	switch {
	case i >= 0 && !e.Pinned, l.IndexOfID(e.ID) >= 0:
		return l, nil
	case i < 0 && l.IndexOfID(replaces) >= 0:
		return l.rename(l.IndexOfID(replaces), e.Host), nil
	case i == 0 && len(l.Entries) == 1 && l.Entries[0].Pinned: // after a takeover, the previous host may still have the lease
		return l.with(e), nil
	case now.Writer != "" && now.Writer != e.Host && !now.Gateway:
		return l, refuse(ErrOtherHost, "a command on host %s has it open, until that ends", now.Writer)
	case now.Writer != "" && now.Writer != e.Host:
		return l, elsewhere(now.Writer)
	case !wanted && len(now.Former.Entries) > 0 && now.Former.Index(e.Host) != 0: // the gateway there may have yet to start
		return l, elsewhere(now.Former.Entries[0].Host)
	case i == 0 && len(l.Entries) > 1 && now.Second:
		return l, elsewhere(l.Entries[1].Host)
	case i == 0, len(l.Entries) == 0:
		return l.with(e), nil
	}
	if first := l.Entries[0]; len(l.Entries) > 1 || first.Pinned || first.Kept || !wanted {
		return l, elsewhere(first.Host)
	}
	return l.with(e), nil
}

// rename gives the host of an entry another name.
func (l List) rename(i int, host string) List {
	l.Entries = slices.Clone(l.Entries)
	if l.Last == l.Entries[i].Host {
		l.Last = host
	}
	l.Entries[i].Host = host
	return l
}

// Release removes an entry, if it is still listed. If the entry is the source of a migration, the
// guest may be waiting on the target.
func (l List) Release(id string) List {
	if len(l.Entries) > 1 && l.Entries[0].ID == id && l.Entries[1].Pinned && l.Entries[1].Host != l.Last {
		l = l.Keep(l.Entries[1].ID)
	}
	return l.with(slices.DeleteFunc(slices.Clone(l.Entries), func(e Entry) bool { return e.ID == id })...)
}

// Keep records that the gateway of an entry is stopping while it still has clients.
func (l List) Keep(id string) List {
	l.Entries = slices.Clone(l.Entries)
	if i := l.IndexOfID(id); i >= 0 {
		l.Entries[i].Kept = true
	}
	return l
}

// Open returns the list after the gateway of an entry has opened the log, and whether the gateway
// may fence the current writer. writes says that the gateway's guest is waiting for a write.
func (l List) Open(id string, writes bool, now Now) (next List, fences bool, err error) {
	i := l.IndexOfID(id)
	switch {
	case i < 0 && len(l.Entries) == 0:
		return l, false, refuse(ErrOtherHost, "this host has released it")
	case i < 0:
		return l, false, elsewhere(l.Entries[0].Host)
	}
	next = List{slices.Clone(l.Entries), l.Entries[i].Host}
	next.Entries[i].Kept = false
	if writes {
		next.Entries = next.Entries[i:]
	}
	return next, (i == 0 || writes) && now.Gateway && now.Writer != next.Last, nil
}

// OpenUnlisted is Open for a gateway that has no entry. Such a gateway must still respect pinned entries.
func (l List) OpenUnlisted(host string, takeover bool) (List, error) {
	i := l.Index(host)
	switch {
	case i == 0 && l.Entries[0].Pinned:
		return List{l.Entries[:1], host}, nil
	case i != 0 && len(l.Entries) > 0 && !takeover && (len(l.Entries) > 1 || l.Entries[0].Pinned || l.Entries[0].Kept):
		return l, elsewhere(l.Entries[0].Host)
	}
	return List{Last: host}, nil
}
