package csi

import "testing"

// A snapshot can be restored into a claim like that of its volume, and into one of the size that it reports.
func TestRestoreSize(t *testing.T) {
	t.Parallel()

	rounded := func(n int64) int64 { return (n + blockSize - 1) / blockSize * blockSize }
	for _, unit := range []int64{1e6, 1e9, 1 << 20, 1 << 30} {
		for claim := unit; claim <= min(20000*unit, 16<<40); claim += unit {
			if got := restoreSize(rounded(claim)); got > claim || rounded(got) != rounded(claim) {
				t.Fatalf("a snapshot of a claim of %d bytes reports %d", claim, got)
			}
		}
	}
	if got := restoreSize(1 << 30); got != 1<<30 {
		t.Errorf("a snapshot of 1Gi reports %d bytes", got)
	}
}
