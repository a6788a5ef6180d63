package volume

import (
	"time"
)

// Stats is the state of a volume.
type Stats struct {
	// Used is how many bytes of the disk hold data. Blocks that were overwritten since the last
	// checkpoint may count twice.
	Used uint64
	// Stored is the size of the volume's objects in the store; 0 while they are being counted.
	Stored uint64
	// Freeing estimates the part of Stored that is garbage and about to be deleted.
	Freeing uint64
	// Garbage estimates the part of Stored that would be deleted if the store were tight. Tight says that it is; see
	// [Options.Tight].
	Garbage uint64
	Tight   bool
	// Checkpoint is the name of the newest checkpoint, or "" before the first; see
	// [Volume.Reported].
	Checkpoint string
	// Segment is the name of the newest segment that a head names, without volume and kind. Its
	// number is 0 before the first.
	Segment string
	// PartlyPlain says that an encrypted volume or its snapshots may have plain blocks; see [Volume.Flatten].
	PartlyPlain bool
	// Unstored is the number of bytes in the log and in stages that no segment has yet. UnstoredSince is when
	// their oldest change was acknowledged, or when the volume was opened.
	Unstored      uint64
	UnstoredSince time.Time
	// Staged is how many written bytes have gone straight to the store since the open.
	Staged uint64
	// Fill is how full the log is, from 0 to 1. Above one half, writes are throttled.
	Fill float64
	// Rate is how fast packing frees the log, in bytes a second; 0 before the first measurement.
	Rate float64
	// StoreError is why requests to the store have been failing for a while, or nil.
	StoreError error
	// Damaged names up to 100 objects that are damaged or missing, and ranges of the disk whose map
	// is lost, each with the reason.
	Damaged map[string]string
	// Memory is the volume's memory use.
	Memory Memory
	// ReadCache is zero unless the gateway has a read cache.
	ReadCache ReadCacheStats
	// Compression says how much is compressed.
	Compression CompressionStats
	// Examined says that some data is compressed, or was found not to compress.
	Examined bool
}

// Stats returns the current state of the volume.
func (v *Volume) Stats() Stats {
	s := Stats{Fill: v.fill(), Stored: uint64(max(0, v.upload.storedBytes.Load())), Memory: v.memory()}
	s.Freeing = v.deleter.pendingBytes()
	v.state.mu.Lock()
	s.Used = min(v.state.layout.Used()*block, v.Size())
	s.Garbage = s.Freeing + v.state.layout.Garbage() + v.checkpoints.superseded()
	s.Tight = v.state.layout.IsTight()
	s.Freeing += v.state.layout.Freeing()
	s.PartlyPlain = hasPlain(v.state.layout.Top())
	head := v.state.layout.Head()
	s.Compression = compressionOf(v.state.layout, head.LastSegment)
	s.Examined = v.state.layout.Top().HasForms()
	if head.Checkpoint.Number > 0 {
		s.Checkpoint = head.Checkpoint.String()
	}
	s.Segment = v.state.layout.LastSegment().String()
	if from, since, some := v.state.layout.Unstored(); some {
		s.Unstored, s.UnstoredSince = v.log.Commit()-from, v.life.opened.Add(time.Duration(since))
		if since == 0 {
			s.UnstoredSince = time.Now() // it is not in a segment yet
		}
	}
	v.state.mu.Unlock()
	s.Staged, s.Unstored = v.stages.written.Load(), s.Unstored+v.stages.unstored()
	s.ReadCache = v.reader.host.stats()
	s.Rate = v.throttle.currentRate()
	s.Damaged, s.StoreError = v.store.health.report()
	return s
}
