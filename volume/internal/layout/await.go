package layout

import "slices"

// AnySnapshot stands for whatever the next checkpoints bring; see [Layout.BeginAwaiting].
const AnySnapshot = ""

// BeginAwaiting says that a caller waits for the checkpoint of the snapshot of this name.
func (l *Layout) BeginAwaiting(snapshot string) { l.awaiting[snapshot]++ }

// EndAwaiting ends what BeginAwaiting has begun.
func (l *Layout) EndAwaiting(snapshot string) {
	if l.awaiting[snapshot]--; l.awaiting[snapshot] == 0 {
		delete(l.awaiting, snapshot)
	}
}

// Awaited reports whether a caller or a clone waits for the checkpoint that is being made, or for one that follows at once.
func (l *Layout) Awaited() bool {
	for _, y := range l.layers {
		if s := y.snapshot; s != nil && (l.awaiting[s.Name] > 0 || slices.ContainsFunc(l.holds, func(h hold) bool { return h.needs && h.snapshot == s.ID })) {
			return true
		}
	}
	return l.awaiting[AnySnapshot] > 0 || slices.ContainsFunc(l.holds, func(h hold) bool { return h.needs && h.find(l.top) != nil })
}

// mustCatchUp reports whether it is time to free what the last checkpoint has put off.
func (l *Layout) mustCatchUp() bool { return l.putOff && l.awaiting[AnySnapshot] == 0 }

// IsForRoom reports whether the checkpoint is made because the store is full.
func (m *Merge) IsForRoom() bool { return m.below == fullBelow }
