package e2e

import "time"

// The leases of daemons and writers in a test's cluster.
const (
	// LongLease is the product's default, and right for most tests.
	LongLease = 10 * time.Second
	// ShortLease is for a test that waits for leases to expire. A busy machine can let it expire by
	// chance, and it hides what a command does while a dead process still has its lease.
	ShortLease = 2 * time.Second
)
