package hostlist

import "github.com/gravenio/graven/volume/hostlist"

// Sight is [hostlist.Sight]. No release has the names in this file: delete the file when
// cmd/graven imports volume/hostlist.
type Sight = hostlist.Sight

// Use is [hostlist.Use].
type Use = hostlist.Use

// The constants of Use and Sight.
const (
	Unused    = hostlist.Unused
	Migrating = hostlist.Migrating
	Waiting   = hostlist.Waiting
	Unknown   = hostlist.Unknown
	Unseen    = hostlist.Unseen
	Ended     = hostlist.Ended
	Running   = hostlist.Running
)
