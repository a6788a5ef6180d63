package schema

import "testing"

func TestSavingOfADeletedVolume(t *testing.T) {
	t.Parallel()
	for what, one := range map[string]struct {
		last        Compression // of 100 stored bytes
		left, saved int64
	}{
		"a plain volume":          {Compression{}, 50, 0},
		"all is left":             {Compression{Enabled: true, SavedBytes: 80}, 101, 80},
		"half is left":            {Compression{Enabled: true, SavedBytes: 80}, 50, 40},
		"the clones' data is raw": {Compression{Enabled: true, SavedBytes: 80, HeldBytes: 60}, 60, 0},
		"it could not expand":     {Compression{SavedBytes: 80, HeldBytes: 180}, 100, 80},
	} {
		if got := SavingOf(&VolumeReport{StoredBytes: 100, Compression: one.last}).In(one.left); got != one.saved {
			t.Errorf("%s: %d bytes are saved, want %d", what, got, one.saved)
		}
	}
}
