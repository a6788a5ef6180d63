package grant

import (
	"errors"
	"fmt"
	"slices"

	"github.com/golang-jwt/jwt/v5"
)

// MaxCopies is the maximum number of copies in a store grant.
const MaxCopies = 64

// StoreClaims are the contents of a store grant: which copies of volumes, on the daemons' disks, a client may use.
type StoreClaims struct {
	Cluster string `json:"cluster"`
	// VolumeID is the volume for which the client has asked.
	VolumeID string `json:"volume_id"`
	// LogID is that volume's log, of which a daemon may take what the client wants to be stored; "" for none.
	LogID string `json:"log_id,omitempty"`
	// Write lists the copies that the client may create, read and change, and Read those that it may only read.
	Write []string `json:"write,omitempty"`
	Read  []string `json:"read,omitempty"`
	// Snapshots is empty, or has an element for each of Read: the ID of the snapshot to whose objects reading is limited, or "" for no limit.
	Snapshots []string `json:"snapshots,omitempty"`
	// Owners are those of the volume.
	Owners Owners `json:"owners,omitzero"`
	// Period, ClientKey and Holder are as in Claims.
	Period    uint64 `json:"period"`
	ClientKey string `json:"client_key,omitempty"`
	Holder    string `json:"holder,omitempty"`
}

// Check returns an error that wraps ErrMalformed if a claim is missing or out of range.
func (c StoreClaims) Check() error {
	bad := func(field, rule string) error {
		return fmt.Errorf("%w: %s: %s", ErrMalformed, field, rule)
	}
	switch n := len(c.Write) + len(c.Read); {
	case c.Cluster == "":
		return bad("cluster", "missing")
	case c.VolumeID == "":
		return bad("volume_id", "missing")
	case n == 0 || n > MaxCopies:
		return bad("write", fmt.Sprintf("must list 1 to %d copies, together with read", MaxCopies))
	case slices.Contains(c.Write, "") || slices.Contains(c.Read, ""):
		return bad("write", "each copy needs an ID")
	case len(c.Snapshots) > 0 && len(c.Snapshots) != len(c.Read):
		return bad("snapshots", "must have an element for each copy in read")
	case c.ClientKey != "" && !IsClientKey(c.ClientKey):
		return bad("client_key", "must be 64 lower-case hexadecimal digits")
	}
	return nil
}

// Allows reports whether the grant names a copy, for writing if that is wanted.
func (c StoreClaims) Allows(copyID string, write bool) bool {
	return slices.Contains(c.Write, copyID) || !write && slices.Contains(c.Read, copyID)
}

// Snapshot returns the ID of the snapshot to whose objects the reading of a copy is limited, or "" if there is no limit.
func (c StoreClaims) Snapshot(copyID string) string {
	if i := slices.Index(c.Read, copyID); i >= 0 && i < len(c.Snapshots) {
		return c.Snapshots[i]
	}
	return ""
}

// CheckFresh is described at Claims.
func (c StoreClaims) CheckFresh(present uint64) error {
	return Claims{Period: c.Period}.CheckFresh(present)
}

// SignStore returns the token for the claims of a store grant.
func SignStore(k Key, c StoreClaims) (string, error) {
	if err := c.Check(); err != nil {
		return "", err
	}
	return sign(k, storeClaims{StoreClaims: c})
}

// VerifyStore is Verify for a store grant. A grant for a log is malformed here, and a store grant there.
func (r Ring) VerifyStore(token string) (c StoreClaims, retired bool, err error) {
	c, err = verifyStore(token, r.Keys)
	if errors.Is(err, ErrUnknownKey) {
		if c, rerr := verifyStore(token, r.Retired); !errors.Is(rerr, ErrUnknownKey) {
			return c, true, rerr
		}
	}
	return c, false, err
}

func verifyStore(token string, keys Keys) (StoreClaims, error) {
	var c storeClaims
	if err := verify(token, keys, &c); err != nil {
		return StoreClaims{}, err
	}
	if err := c.Check(); err != nil {
		return StoreClaims{}, err
	}
	return c.StoreClaims, nil
}

// storeClaims implements jwt.Claims, as tokenClaims does.
type storeClaims struct{ StoreClaims }

func (storeClaims) GetExpirationTime() (*jwt.NumericDate, error) { return nil, nil }
func (storeClaims) GetIssuedAt() (*jwt.NumericDate, error)       { return nil, nil }
func (storeClaims) GetNotBefore() (*jwt.NumericDate, error)      { return nil, nil }
func (storeClaims) GetIssuer() (string, error)                   { return "", nil }
func (storeClaims) GetSubject() (string, error)                  { return "", nil }
func (storeClaims) GetAudience() (jwt.ClaimStrings, error)       { return nil, nil }
