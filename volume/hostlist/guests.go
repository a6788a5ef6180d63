package hostlist

// Use is why a guest, or a disk of the kernel, may use a volume on a host although no gateway has the volume's log.
type Use int

// The uses.
const (
	Unused    Use = iota
	Migrating     // the host is the target of a live migration, whose guest needs no log until it writes
	Waiting       // clients wait for the host's gateway
	Unknown       // its gateway has ended without a word about its clients
)

// Sight is what a command sees of the clients on a host.
type Sight int

// The sights.
const (
	Unseen  Sight = iota // it is another host, or the gateway's notes can't be read
	Ended                // all clients have ended
	Running              // a client still runs
)

// User returns a host on which the volume may be in use, while no gateway has its log. A command must not change the disk then, since the guest has
// parts of it in memory. crashed is the host of the last gateway if that has not closed the log, or "".
func (l List) User(crashed string, see func(Entry) Sight) (host string, use Use) {
	if len(l.Entries) == 0 {
		return "", Unused
	}
	if len(l.Entries) > 1 {
		return l.Entries[1].Host, Migrating
	}
	e := l.Entries[0]
	switch seen := see(e); {
	case seen == Ended:
	case seen == Running, e.Kept:
		return e.Host, Waiting
	case e.Host == crashed:
		return e.Host, Unknown
	}
	return "", Unused
}
