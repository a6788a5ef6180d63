package hostlist

// Use is the reason why a guest or a kernel block device may be using a volume on a host, although
// no gateway has the volume's log open.
type Use int

// The uses.
const (
	Unused    Use = iota
	Migrating     // the host is the target of a live migration, whose guest needs no log until it writes
	Waiting       // clients wait for the host's gateway
	Unknown       // the host's gateway has crashed, and may have had clients
)

// Sight is the state of a host's clients, as far as a command can observe it.
type Sight int

// The states of a host's clients.
const (
	Unseen  Sight = iota // the host is remote, or the gateway's record of its clients can't be read
	Ended                // all clients have ended
	Running              // a client still runs
)

// User returns a host on which the volume may be in use, while no gateway has its log open. A
// command must not change the disk then, because the guest has cached parts of it. crashed is the
// host of the last gateway if that gateway did not close the log, or "".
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
