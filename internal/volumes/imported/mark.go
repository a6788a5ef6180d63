package imported

// Kind says what a mark has of the disk, and what its identity means.
type Kind byte

// Kinds of marks.
const (
	// Replaces: the mark is the disk as it was before the import.
	Replaces Kind = marks + iota
	// Changes: the same, and the import applies an increment to the snapshot with the mark's identity.
	Changes
	// Creates: the volume was created for the import. The identity is how far a restore has come, or zero.
	Creates
	// Overwrites: the former disk was given up for room. The identity is its size.
	Overwrites
)

// Mark returns the ID for a mark of the kinds Replaces and Creates.
func Mark(k Kind) ID { return newID(byte(k), 0) }

// MarkChanges returns the ID for the mark of an increment.
func MarkChanges(base ID) ID { return newID(byte(Changes), identity(base)) }

// MarkOverwrites returns the ID for a mark that does not keep the former disk, which had this size.
func MarkOverwrites(size uint64) ID { return newID(byte(Overwrites), size) }

// MarkPosition returns the ID for a mark of the kind Creates that has a part of a backup.
func MarkPosition(position uint64) ID { return newID(byte(Creates), position) }

// IsMark reports whether a snapshot is a mark.
func IsMark(id ID) bool { return id[6]>>4 == version && id[kindAt] >= marks }

// Snapshot is an entry of a volume's list.
type Snapshot struct {
	ID   ID
	Name string
	Size uint64
}

// Unfinished is an import that has begun to change a disk, and has not ended.
type Unfinished struct {
	Mark Snapshot
	Kind Kind
	// RollbackTo names the snapshot that undoes the import, or is "" if none does.
	RollbackTo string
	// Size is that of the disk before the import.
	Size uint64
}

// HasPosition reports whether the mark is one of [MarkPosition].
func (u *Unfinished) HasPosition() bool { return u.Kind == Creates && identity(u.Mark.ID) != 0 }

// Find returns the unfinished import of a volume with these snapshots, the oldest first, or nil. A mark before an imported snapshot is only left over.
func Find(all []Snapshot) *Unfinished {
	for i := len(all) - 1; i >= 0 && !Is(all[i].ID); i-- {
		if IsMark(all[i].ID) {
			return unfinished(all[i], all[:i])
		}
	}
	return nil
}

func unfinished(mark Snapshot, older []Snapshot) *Unfinished {
	u := &Unfinished{Mark: mark, Kind: Kind(mark.ID[kindAt]), RollbackTo: mark.Name, Size: mark.Size}
	switch u.Kind {
	case Replaces:
	case Changes:
		for _, s := range older {
			if !IsMark(s.ID) && identity(s.ID) == identity(mark.ID) {
				u.RollbackTo = s.Name
			}
		}
	case Creates:
		u.RollbackTo = ""
	case Overwrites:
		u.RollbackTo, u.Size = "", identity(mark.ID)
	}
	return u
}

// CleanupKind is what an agent names among its kinds of jobs if it frees the data of an upload whose
// owner has stopped.
const CleanupKind = "import_cleanup"
