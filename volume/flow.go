package volume

import logformat "github.com/gravenio/graven/pmemlog/format"

// Flow is a sample of the write path. Two samples show whether writes make progress.
type Flow struct {
	// Commit is the log's commit LSN. Pending means that the log has uncommitted records.
	Commit  uint64
	Pending bool
	// Full means that the log has no space for a large write. Refusing means that writes have
	// failed with [ErrFull] since the log became full.
	Full, Refusing bool
}

// Flow returns the current sample.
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
