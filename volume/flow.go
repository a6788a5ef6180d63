package volume

import logformat "github.com/gravenio/graven/pmemlog/format"

// Flow is what an observer needs in order to see, by looking twice, whether writes go on.
type Flow struct {
	// Commit is the log's commit LSN, and Pending says that it has records which are not committed.
	Commit  uint64
	Pending bool
	// Full says that the log has no space for a large write, and Refusing that writes have failed with [ErrFull] since it had.
	Full, Refusing bool
}

// Flow returns that of now.
func (v *Volume) Flow() Flow {
	f := Flow{Commit: v.log.Commit()}
	f.Pending = v.log.Tail() > f.Commit
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	f.Full = !v.hasSpace(logformat.RecordSize(v.maxWrite))
	v.refusing = v.refusing && f.Full
	f.Refusing = v.refusing
	return f
}
