package testcluster

import "testing"

// InZones runs a cluster for one test. Its agents have the label zone by their ID, also those of [Cluster.AddAgent].
func InZones(t *testing.T, zones map[string]string) *Cluster {
	t.Helper()
	return (&Cluster{zones: zones}).startRestorable(t)
}
