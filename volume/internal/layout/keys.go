package layout

import (
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// FirstKeys returns the keys of a new disk whose own segments come after a number. inherited is nil unless the disk
// is a clone of an encrypted disk. Merges and flattens keep references, so a reference always selects its key.
func FirstKeys(wrapped format.WrappedKeys, inherited *format.Keys, lastSegment uint64) *format.Keys {
	k := &format.Keys{WrappedKeys: wrapped}
	if inherited != nil {
		k.Firsts = slices.Clone(inherited.Firsts)
	}
	k.Firsts = append(k.Firsts, lastSegment+1)
	return k
}

// RewrapMerge returns a checkpoint that has the same data keys in another wrapping, or nil while a checkpoint is
// being made.
func (l *Layout) RewrapMerge(wrapped format.WrappedKeys) *Merge {
	if l.merging {
		return nil
	}
	m := l.startMerge()
	m.keys = &format.Keys{WrappedKeys: wrapped, Firsts: l.top.Keys.Firsts}
	return m
}

// Encrypted gives the last entry with plain blocks an object of kind m, in which those have the oldest data key.
func (m *Merge) Encrypted(first format.Ref, number uint64) {
	e := findEntry(m.Top.Objects, first)
	e.Number, e.Author, e.Merged = number, m.author, true
	m.noteEncrypted(e)
}

// noteEncrypted lets the oldest data key begin with an entry. Its new object is not compressed.
func (m *Merge) noteEncrypted(e *format.Object) {
	e.Version, e.Pages, e.Examined = format.Version2, 0, false
	firsts := slices.Clone(m.Top.Keys.Firsts) // the last checkpoint has them, too
	firsts[0] = min(firsts[0], e.First.Number())
	m.Top.Keys = &format.Keys{WrappedKeys: m.Top.Keys.WrappedKeys, Firsts: firsts}
}
