package identity

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"

	"github.com/gravenio/graven/internal/files/textfile"
)

const minRSABits = 2048

// jwtKey is a public key and the one algorithm that it is used with.
type jwtKey struct {
	id, alg string
	public  any
}

// errOtherUse marks a key that is not for signatures. It is skipped without a warning.
var errOtherUse = errors.New("is not for signatures")

// parseKeys returns the public keys of a JSON Web Key Set that can verify tokens. It calls
// skip with the reason for each key that can't be used, because issuers may add keys of
// unknown types (RFC 7517, section 5).
func parseKeys(text []byte, skip func(error)) ([]jwtKey, error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	text, err := textfile.Decode(text)
	if err := cmp.Or(err, json.Unmarshal(text, &set)); err != nil {
		return nil, fmt.Errorf("is not a JSON Web Key Set: %w", err)
	}
	var keys []jwtKey
	var skipped []error
	for i, raw := range set.Keys {
		k, err := parseKey(raw)
		switch {
		case err == nil:
			keys = append(keys, k)
		case !errors.Is(err, errOtherUse):
			skipped = append(skipped, fmt.Errorf("key %d (%.100q): %w", i+1, k.id, err))
		}
	}
	if len(keys) == 0 {
		return nil, errors.Join(append([]error{errors.New("contains no key that can verify tokens")}, skipped...)...)
	}
	for _, err := range skipped {
		skip(err)
	}
	return keys, nil
}

// parseKey parses one key. With an error, it still returns the key's ID if there is one.
func parseKey(raw json.RawMessage) (jwtKey, error) {
	var about struct {
		ID  string   `json:"kid"`
		Use string   `json:"use"`
		Ops []string `json:"key_ops"`
	}
	if err := json.Unmarshal(raw, &about); err != nil {
		return jwtKey{id: about.ID}, fmt.Errorf("is not a JSON Web Key: %w", err)
	}
	if about.Use == "enc" || len(about.Ops) > 0 && !slices.Contains(about.Ops, "verify") {
		return jwtKey{id: about.ID}, errOtherUse
	}
	var k jose.JSONWebKey
	if err := json.Unmarshal(raw, &k); err != nil {
		return jwtKey{id: about.ID}, fmt.Errorf("has an unsupported type: %w", err)
	}
	alg, err := algOf(k.Key)
	if err == nil && k.Algorithm != "" && k.Algorithm != alg {
		err = fmt.Errorf("is for the algorithm %.20q, but must be for %s", k.Algorithm, alg)
	}
	return jwtKey{k.KeyID, alg, k.Key}, err
}

func algOf(key any) (string, error) {
	switch k := key.(type) {
	case ed25519.PublicKey:
		return jwt.SigningMethodEdDSA.Alg(), nil
	case *ecdsa.PublicKey:
		if k.Curve == elliptic.P256() {
			return jwt.SigningMethodES256.Alg(), nil
		}
	case *rsa.PublicKey:
		if k.N.BitLen() >= minRSABits {
			return jwt.SigningMethodRS256.Alg(), nil
		}
	}
	return "", fmt.Errorf("must be a public key: Ed25519, ECDSA on P-256, or RSA of %d bits or more", minRSABits)
}
