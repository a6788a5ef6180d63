package rollback

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"regexp"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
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
//
// The revision alone proves nothing once the rolled back etcd has passed it, and in a quiet cluster the start of the
// servers can suffice for that. The replicas still protect a log then, but only etcd knows which clients have lost a
// published volume. So a watermark also has the *roster revision*: that of the last change of any volume's clients.
// Only another such change raises it. It has a proof of its own, because the watermarks that agents have stored may
// lack it.

// EtcdMark is a revision watermark: a revision that etcd had reached in a cluster generation. The
// zero value is none.
type EtcdMark struct {
	// Life is the cluster generation, counted from 0.
	Life uint64 `json:"life"`
	// Revision is etcd's revision, from 1.
	Revision int64 `json:"revision"`
	// Proof is the servers' signature, 64 hexadecimal digits.
	Proof string `json:"proof"`
	// RosterProof is "", or has the same form, and ends with the roster revision.
	RosterProof string `json:"roster_proof,omitempty"`
}

// MaxLife is the last cluster generation that has epochs of its own.
const MaxLife = view.MaxEpoch >> view.GenerationShift

const (
	markKeyBytes = 32              // the length of the secret
	rosterOffset = sha256.Size - 8 // of the roster revision in a proof
)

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
	case m.RosterProof != "" && !proofPattern.MatchString(m.RosterProof):
		return refuse.Invalid("etcd_mark.roster_proof", "must be as in the server's answer")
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
	m.Proof = hex.EncodeToString(id.Proof(&m, 0))
	if roster := s.rosterRevision(id); roster != 0 {
		m.RosterProof = hex.EncodeToString(id.Proof(&m, roster))
	}
	return m
}

// rosterRevision returns the view's roster revision. It returns 0 while the view still shows a lost history.
func (s *Detector) rosterRevision(id *Identity) int64 {
	s.view.RLock()
	defer s.view.RUnlock()
	t := s.view.Tables
	if t.Generation != id.Generation {
		return 0
	}
	return t.RosterAt
}

// Proof returns the signature of a watermark with a roster revision, which may be 0.
func (i *Identity) Proof(m *EtcdMark, roster int64) []byte {
	h := hmac.New(sha256.New, i.WatermarkKey)
	fmt.Fprintf(h, "graven etcd mark\n%s\n%d\n%d\n", i.ClusterID, m.Life, m.Revision)
	if roster == 0 {
		return h.Sum(nil)
	}
	fmt.Fprintf(h, "%d\n", roster)
	return binary.BigEndian.AppendUint64(h.Sum(nil)[:rosterOffset], uint64(roster))
}

// precedes says whether a watermark is above etcd's generation and revision. The revision must have
// been read after the watermark was received.
func (i *Identity) precedes(m *EtcdMark, revision int64) bool {
	return m.Life > i.Generation || m.Life == i.Generation && m.Revision > revision
}

// Verifies says whether the watermark's signature is valid.
func (i *Identity) Verifies(m *EtcdMark) bool {
	_, isValid := i.open(m)
	return isValid
}

// open returns the roster revision of a watermark, or 0 if it has none or its signature is invalid.
func (i *Identity) open(m *EtcdMark) (roster int64, isValid bool) {
	proof, err := hex.DecodeString(m.Proof)
	if err != nil || !hmac.Equal(proof, i.Proof(m, 0)) {
		return 0, false
	}
	proof, err = hex.DecodeString(m.RosterProof)
	if err != nil || len(proof) != sha256.Size {
		return 0, true
	}
	if roster = int64(binary.BigEndian.Uint64(proof[rosterOffset:])); !hmac.Equal(proof, i.Proof(m, roster)) {
		return 0, true
	}
	return roster, true
}

// IsAhead reports whether a valid watermark is above what this server knows. Only then can it prove a rollback.
func (s *Detector) IsAhead(id *Identity, m *EtcdMark) bool {
	roster, isValid := id.open(m)
	return isValid && (id.precedes(m, id.HighestRevision.Load()) || s.lacksRoster(id, m.Life, roster))
}

// lacksRoster reports whether a roster revision of the present generation is above the view's.
func (s *Detector) lacksRoster(id *Identity, generation uint64, roster int64) bool {
	return generation == id.Generation && roster > s.rosterRevision(id)
}

// DetectRollback reports whether a daemon's watermark proves that etcd was rolled back, and starts
// a new cluster generation if so. id and revision must have been read after the watermark was
// received, and the caller must have checked that the daemon may use its ID.
func (s *Detector) DetectRollback(
	ctx context.Context, daemonID string, m EtcdMark, id *Identity, revision int64,
) (bool, error) {
	how, err := s.evidence(ctx, daemonID, m, id, revision)
	if how == "" {
		return false, err
	}
	_, err = s.ReloadIdentity(ctx, NewGeneration{Least: m.Life + 1, daemonID: daemonID, proof: how})
	return err == nil, err
}

// evidence says how a watermark proves a rollback, or returns "".
func (s *Detector) evidence(
	ctx context.Context, daemonID string, m EtcdMark, id *Identity, revision int64,
) (string, error) {
	roster, isValid := id.open(&m)
	switch isAbove := id.precedes(&m, revision); {
	case isAbove && !isValid:
		s.log.Warn("ignoring a revision watermark with an invalid signature",
			"daemon", daemonID, "generation", m.Life, "revision", m.Revision)
		return "", nil
	case isAbove:
		return fmt.Sprintf("daemon %s has a watermark of etcd %s at revision %d in generation %d, "+
			"but etcd is at %d in generation %d: it was rolled back",
			daemonID, EtcdName(id.EtcdID), m.Revision, m.Life, revision, id.Generation), nil
	case !s.lacksRoster(id, m.Life, roster):
		return "", nil
	}

	last := txn.Raw(schema.KeyLastRoster) // the view may only lag
	if _, err := s.db.Load(ctx, last); err != nil || last.ModRevision >= roster {
		return "", err
	}
	return fmt.Sprintf("daemon %s has a watermark with a change of a volume's clients at revision %d, which etcd %s "+
		"lacks: it was rolled back", daemonID, roster, EtcdName(id.EtcdID)), nil
}
