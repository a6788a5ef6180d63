package release

// Oldest is the oldest release whose programs may run in a cluster with this source. The data of every release opens.
const Oldest = "0.12.0"

// Raising is the release whose features raise the version of the cluster's record, and so end the way back to [Oldest].
const Raising = "0.13.0"

// firstNumbered is the first release whose programs report its number. The releases before it report their commit.
const firstNumbered = "0.7.0"

// IsTooOldAgent reports whether a daemon's version is one that agents before [Oldest] report. A user's own daemon
// has numbers of its own, such as v0.1.0, so this accepts each text that Graven has never reported.
func IsTooOldAgent(reported string) bool {
	if Number(reported) != reported {
		return IsBefore(reported, Oldest)
	}
	return IsBefore(reported, Oldest) && !IsBefore(reported, firstNumbered) && reported[0] != 'v'
}

// IsTooOldServer reports whether an API server that has announced a level may be older than [Oldest]. With
// --allow-downgrade, a server of that release announces the level of much older ones.
func IsTooOldServer(level int) bool { return level < PredecessorLevel }
