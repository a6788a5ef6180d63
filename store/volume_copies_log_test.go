package store

import "testing"

// Only the gateway's grant names a log, and that is the volume's own: daemons store what they find there.
func TestGrantNamesTheVolumesLog(t *testing.T) {
	t.Parallel()
	s := shared.store
	v, r := diskVolume(t, s, withDisks(t, s, 2)...)
	if c := claims(t, s, changed(t, s, v, r)); c.LogID != v.Log.LogID || c.LogID == "" {
		t.Errorf("the gateway's grant names log %q, not %q", c.LogID, v.Log.LogID)
	}
	if c := claims(t, s, changed(t, s, v, ChangeCopiesRequest{})); c.LogID != "" {
		t.Errorf("the grant of a reader names log %q", c.LogID)
	}
}
