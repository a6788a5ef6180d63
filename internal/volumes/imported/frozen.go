package imported

// A snapshot's ID says whether the guest was frozen. So that fact is wherever the snapshot goes. These are the values
// of the byte with the UUID's version; no random UUID has them.
const (
	frozen     = 0x91
	frozenCopy = version<<4 | 1
)

// Frozen returns the ID that a snapshot has in place of id if its guest is frozen.
func Frozen(id ID) ID {
	id[6] = frozen
	return id
}

// IsFrozen reports whether the guest was frozen for a snapshot, or for its original.
func IsFrozen(id ID) bool { return id[6] == frozen || id[6] == frozenCopy }
