package format

// Report is a replica's answer to a fence: what it holds, and the evidence of what it once
// held. All that it reports is persistent.
type Report struct {
	Fenced   Term
	Trim     TrimPoint
	Tail     uint64   // LSN after the last valid record
	Durable  uint64   // LSN up to which the log is persistent; the tail, after a fence
	Last     Position // (epoch, tail)
	Pairs    []Pair   // ordered by First
	Evidence Position // if it is after Last, the replica has lost records
	Commit   uint64   // the highest commit LSN that a valid record carries
	Records  uint64   // valid data records in [trim, tail)
	Set      []ID     // the replica set of the newest seal
	Seals    []Seal   // ordered by T
	Capacity uint64   // of the ring, in bytes
}

// Suspect reports whether the replica has lost records that it, or an ack quorum, once had.
func (r *Report) Suspect() bool { return r.Evidence.After(r.Last) }

// NewestSeal returns the seal of the highest epoch, or false if there is none.
func (r *Report) NewestSeal() (Seal, bool) {
	var newest Seal
	for _, s := range r.Seals {
		if s.Epoch >= newest.Epoch {
			newest = s
		}
	}
	return newest, len(r.Seals) > 0
}
