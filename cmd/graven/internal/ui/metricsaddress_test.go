package ui

import "testing"

func TestMetricsAddress(t *testing.T) {
	t.Parallel()
	for _, bad := range []string{"7000", "0.0.0.0:7000", ":7000", "h1:7000"} {
		if CheckMetricsAddress(bad) == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}
