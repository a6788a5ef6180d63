package grant

import (
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func storeGrant() StoreClaims {
	return StoreClaims{Cluster: "c", VolumeID: "v", LogID: "l", Write: []string{"a"}, Read: []string{"b"}, Snapshots: []string{"s"}, Owners: Owners{"d", 1, 2}, Period: 7}
}

func TestStoreGrants(t *testing.T) {
	t.Parallel()
	k, old := key(t, 1), key(t, 2)
	ring := Ring{Keys: keysOf(t, k), Retired: keysOf(t, old)}
	for _, signer := range []Key{k, old} {
		token, err := SignStore(signer, storeGrant())
		if err != nil {
			t.Fatal(err)
		}
		got, retired, err := ring.VerifyStore(token)
		if err != nil || !reflect.DeepEqual(got, storeGrant()) || retired != (signer.ID() == old.ID()) {
			t.Errorf("VerifyStore = %+v, %v, %v", got, retired, err)
		}
		if _, err := Verify(token, ring.Keys); signer.ID() == k.ID() && !errors.Is(err, ErrMalformed) {
			t.Errorf("a store grant is accepted for a log: %v", err)
		}
	}
	token, err := Sign(k, claims())
	if _, _, verr := ring.VerifyStore(token); err != nil || !errors.Is(verr, ErrMalformed) {
		t.Errorf("a grant for a log is accepted for a store: %v, %v", err, verr)
	}
	c := storeGrant()
	for _, tc := range []struct {
		copyID      string
		write, want bool
	}{{"a", true, true}, {"a", false, true}, {"b", false, true}, {"b", true, false}, {"c", false, false}} {
		if got := c.Allows(tc.copyID, tc.write); got != tc.want {
			t.Errorf("copy %s, write %v: %v", tc.copyID, tc.write, got)
		}
	}
	if c.Snapshot("b") != "s" || c.Snapshot("a") != "" {
		t.Errorf("reading is limited to %q and %q", c.Snapshot("b"), c.Snapshot("a"))
	}
	if err := c.CheckFresh(9); !errors.Is(err, ErrExpired) {
		t.Errorf("an old grant: %v", err)
	}
	for name, spoil := range map[string]func(*StoreClaims){
		"cluster":   func(c *StoreClaims) { c.Cluster = "" },
		"volume_id": func(c *StoreClaims) { c.VolumeID = "" },
		"copies":    func(c *StoreClaims) { c.Write, c.Read = nil, nil },
		"many":      func(c *StoreClaims) { c.Read = make([]string, MaxCopies+1) },
		"no ID":     func(c *StoreClaims) { c.Read = []string{""} },
		"snapshots": func(c *StoreClaims) { c.Snapshots = []string{"s", "t"} },
		"key":       func(c *StoreClaims) { c.ClientKey = "x" },
	} {
		c := storeGrant()
		spoil(&c)
		if _, err := SignStore(k, c); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The largest grant that a server can issue fits into a token.
func TestLargestStoreGrant(t *testing.T) {
	t.Parallel()
	id := strings.Repeat("0", 36)
	ids := slices.Repeat([]string{id}, MaxCopies)
	_, err := SignStore(key(t, 1), StoreClaims{
		Cluster: id, VolumeID: id, LogID: id, Read: ids, Snapshots: ids, Period: math.MaxUint64, ClientKey: strings.Repeat("a", 64),
		Owners: Owners{OwnersDigest("alice", nil), math.MaxUint64, math.MaxInt64},
	})
	if err != nil {
		t.Error(err)
	}
}
