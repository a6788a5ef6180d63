package hostlist

// Gateway is a gateway's own state.
type Gateway struct {
	Host     string
	Entry    string // the ID of the host's entry, as last seen on this socket; "" if the last open had no entry
	Alone    bool   // that was the only entry
	Starting bool   // the gateway has not yet reported that it is ready
	Open     bool   // the gateway has the log open, as far as it knows
	Used     bool   // a client that was served on this socket is still running, and is not stale
	Asked    bool   // a new client waits
	Reads    bool   // a read waits
	Writes   bool   // a write waits
	Released bool   // the host has been listed since the last restore of etcd
	Joined   bool   // the host was a migration's target when etcd was restored
	// Rewritten says that a command has changed the disk since a gateway last opened the log.
	Rewritten bool
}

// Step is what a gateway has to do.
type Step int

// The steps.
const (
	Wait       Step = iota // keep requests waiting
	Serve                  // serve all requests
	ServeReads             // serve each read after the replicas have confirmed that no other gateway has the log
	Relay                  // pass reads on to the gateway that has the log; never writes, which could arrive late and undo newer ones
	OpenLog                // open the log
	MoveHere               // open the log for a write, even if it is already open
	CloseLog               // close the log
	Enter                  // ask to be the only host
	JoinAgain              // ask to be the migration's target
)

// Next returns what the gateway has to do. writer is the host of the gateway that has the log's
// lease, or "".
func (g Gateway) Next(l List, writer string) Step {
	switch i := l.Index(g.Host); {
	case i < 0:
		return g.unlisted(l, writer)
	case i == 0 && g.Open:
		return Serve
	case i == 0:
		return OpenLog
	case g.Writes:
		return MoveHere
	case g.Open:
		return ServeReads
	case writer != "" && writer != g.Host:
		return Relay
	case g.Reads: // the host remains the target: the guest may still run on the source, whose gateway then reopens the log
		return OpenLog
	}
	return Wait
}

func (g Gateway) unlisted(l List, writer string) Step {
	free := len(l.Entries) == 0 && (l.Last == "" || l.Last == g.Host) // after a release, or a restore of etcd
	switch {
	case g.Open && !g.Joined && (free && (g.Used || !g.Released) || g.isNewer(writer)):
		return Enter
	case g.Open:
		return CloseLog
	case g.Used && g.Joined && len(l.Entries) == 1:
		return JoinAgain
	case g.Used && g.Joined: // the guest may still run on the source, which must be listed first
		return Wait
	case g.Used, g.Asked, g.Starting:
		return Enter
	}
	return Wait
}

// isNewer reports whether the gateway has opened the log after the list's last change, because it has no entry.
func (g Gateway) isNewer(writer string) bool {
	return g.Entry == "" && (writer == "" || writer == g.Host)
}

// LeftBehind estimates [Gateway.Stale] from the last host's name, for stored records and notes without tenures. It
// misses another host's stay if the volume has returned since.
func (g Gateway) LeftBehind(l List, writer string) bool {
	switch {
	case g.Rewritten && !g.Open:
		return true
	case l.Last == "", l.Last == g.Host, l.IndexOfID(g.Entry) >= 0, g.Joined, g.isNewer(writer):
		return false
	case l.Index(g.Host) >= 0: // a command has listed the host again; in a migration, its guest may have connected before
		return g.Alone
	}
	return true
}
