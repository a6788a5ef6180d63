package rollback

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// A server that starts after etcd was rolled back does not know which revisions were lost. Daemons
// do: each answer to a daemon contains a revision watermark, and the daemon sends the highest one
// with its next request. A watermark above etcd's present revision proves a rollback, because etcd
// never loses a revision that it has answered.
//
// Watermarks are signed with a secret of the servers. Otherwise a faulty daemon could start one
// cluster generation after the other until none is left. A valid watermark starts one at most, as
// it says nothing about later generations.

// EtcdMark is a revision watermark: a revision that etcd had reached in a cluster generation. The
// zero value is none.
type EtcdMark struct {
	// Life is the cluster generation, counted from 0.
	Life uint64 `json:"life"`
	// Revision is etcd's revision, from 1.
	Revision int64 `json:"revision"`
	// Proof is the servers' signature, 64 hexadecimal digits.
	Proof string `json:"proof"`
}

// MaxLife is the last cluster generation that has epochs of its own.
const MaxLife = view.MaxEpoch >> view.GenerationShift

// markKeyBytes is the length of the secret.
const markKeyBytes = 32

func freshMarkKey() schema.WatermarkKeyRecord {
	secret := make([]byte, markKeyBytes)
	rand.Read(secret) // never fails
	return schema.WatermarkKeyRecord{Header: schema.NewHeader(), Secret: secret}
}

var proofPattern = regexp.MustCompile(`^[0-9a-f]{64}$`)

// CheckMark checks the form of a watermark, but not its signature.
func CheckMark(m EtcdMark) error {
	switch {
	case m == EtcdMark{}:
		return nil
	case m.Life > MaxLife:
		return refuse.Invalid("etcd_mark.life", "must be 0 to %d, not %d", MaxLife, m.Life)
	case m.Revision < 1 || uint64(m.Revision) > view.MaxEpoch:
		return refuse.Invalid("etcd_mark.revision", "must be 1 to %d, not %d", view.MaxEpoch, m.Revision)
	case !proofPattern.MatchString(m.Proof):
		return refuse.Invalid("etcd_mark.proof", "must be 64 lower-case hexadecimal digits, as in the server's answer")
	}
	return nil
}

// Watermark returns the watermark for answers to daemons, or none if no answer of etcd is known in
// this generation. A server that does not know of a new generation yet returns a watermark of the
// old one, which proves nothing any more.
func (s *Detector) Watermark() EtcdMark {
	id := s.Known()
	if id == nil {
		return EtcdMark{}
	}
	m := EtcdMark{Life: id.Generation, Revision: id.HighestRevision.Load()}
	if m.Revision < 1 {
		return EtcdMark{}
	}
	m.Proof = hex.EncodeToString(id.Proof(&m))
	return m
}

// Proof returns the signature of a watermark.
func (i *Identity) Proof(m *EtcdMark) []byte {
	h := hmac.New(sha256.New, i.WatermarkKey)
	fmt.Fprintf(h, "graven etcd mark\n%s\n%d\n%d\n", i.ClusterID, m.Life, m.Revision)
	return h.Sum(nil)
}

// Precedes says whether a watermark is above etcd's generation and revision. The revision must have
// been read after the watermark was received.
func (i *Identity) Precedes(m *EtcdMark, revision int64) bool {
	return m.Life > i.Generation || m.Life == i.Generation && m.Revision > revision
}

// Verifies says whether the watermark's signature is valid.
func (i *Identity) Verifies(m *EtcdMark) bool {
	proof, err := hex.DecodeString(m.Proof)
	return err == nil && hmac.Equal(proof, i.Proof(m))
}

// DetectRollback reports whether a daemon's watermark proves that etcd was rolled back, and starts
// a new cluster generation if so. id and revision must have been read after the watermark was
// received, and the caller must have checked that the daemon may use its ID.
func (s *Detector) DetectRollback(
	ctx context.Context, daemonID string, m EtcdMark, id *Identity, revision int64,
) (bool, error) {
	switch {
	case !id.Precedes(&m, revision):
		return false, nil
	case !id.Verifies(&m):
		s.log.Warn("ignoring a revision watermark with an invalid signature",
			"daemon", daemonID, "generation", m.Life, "revision", m.Revision)
		return false, nil
	}
	how := fmt.Sprintf("daemon %s has a watermark of etcd %s at revision %d in generation %d, but etcd is at %d in generation %d: it was rolled back",
		daemonID, EtcdName(id.EtcdID), m.Revision, m.Life, revision, id.Generation)
	_, err := s.ReloadIdentity(ctx, NewGeneration{Least: m.Life + 1, daemonID: daemonID, proof: how})
	return err == nil, err
}
