package headroom

// Of returns the reserve of a store, in bytes: 48 MiB, or a quarter of a small store.
func Of[Bytes int64 | uint64](size Bytes) Bytes { return min(48<<20, size/4) }
