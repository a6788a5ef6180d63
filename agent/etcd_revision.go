package agent

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"sync"
	"time"

	"github.com/gravenio/graven/openapi"
)

// A server that was started after etcd was rolled back can't know what etcd has lost. The
// daemons do: each stores the highest revision watermark that it has received, and sends
// it with every registration and heartbeat.

const (
	markName    = "etcd-mark.json"
	markFormat  = 0
	maxMarkFile = 4 << 10 // bytes

	// keepMarkEvery is how often a higher watermark of the same cluster generation is
	// stored. A slightly older one still detects a rollback to any earlier state. One with a
	// change of clients is stored at once, because an evicted client must stay out.
	keepMarkEvery = time.Minute
)

// markFile is the content of the file of the revision watermark.
type markFile struct {
	Version   int              `json:"version"`
	ClusterID string           `json:"cluster_id"`
	Mark      openapi.EtcdMark `json:"etcd_mark"`
}

// watermarks hold the highest revision watermark of the daemon's cluster. The lock is never held
// during I/O.
type watermarks struct {
	now func() time.Time

	mu     sync.Mutex
	newest openapi.EtcdMark // zero for none
	kept   openapi.EtcdMark // what is on disk
	tried  openapi.EtcdMark // the last one to be written, and
	at     time.Time        // when
}

func newWatermarks(now func() time.Time) *watermarks { return &watermarks{now: now} }

// load reads the watermark stored in the folder, if it is of this cluster.
func (m *watermarks) load(dir, cluster string) error {
	if dir == "" {
		return nil
	}
	b, err := readBounded(dir, markName, maxMarkFile)
	if b == nil || err != nil {
		return err
	}
	f, err := decodeMark(b)
	if err != nil {
		return fmt.Errorf("%s: %w", filepath.Join(dir, markName), err)
	}
	if f.ClusterID != cluster {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.newest, m.kept, m.tried, m.at = f.Mark, f.Mark, f.Mark, m.now()
	return nil
}

func decodeMark(b []byte) (f markFile, err error) {
	if len(b) > maxMarkFile {
		return f, fmt.Errorf("%d bytes, at most %d", len(b), maxMarkFile)
	}
	if err := json.Unmarshal(b, &f); err != nil {
		return f, err
	}
	if f.Version != markFormat {
		return f, fmt.Errorf("version %d, this program reads version %d", f.Version, markFormat)
	}
	if m := f.Mark; m.Life < 0 || m.Life > maxLife || m.Revision < 1 || m.Revision > maxRevision || !proofPattern.MatchString(m.Proof) {
		return f, fmt.Errorf("%+v is not a valid watermark", m)
	}
	if proof := f.Mark.RosterProof; proof != "" && !proofPattern.MatchString(proof) {
		return f, fmt.Errorf("%q is not a valid proof", proof)
	}
	return f, nil
}

// Bounds of the API contract. A server would reject a registration with any other watermark.
const (
	maxLife     = 8191
	maxRevision = 1<<53 - 1
)

var proofPattern = regexp.MustCompile(`^[0-9a-f]{64}$`)

// take takes a watermark that a server has sent, and reports whether to store it now. The
// answer to a registration replaces any other: the server has compared the daemon's
// watermark with etcd. The answer to a heartbeat may come from a server that lags.
func (m *watermarks) take(told openapi.EtcdMark, registered bool) (keep bool) {
	if told.Revision < 1 {
		return false // the server has not read etcd yet
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if registered || higher(told, m.newest) {
		m.newest = told
	}
	// A quiet etcd sends the same watermark for hours, so one that has come too early must be stored later.
	news := m.tried.Revision == 0 || m.newest.Life != m.tried.Life || rosterOf(m.newest) > rosterOf(m.tried)
	return m.newest != m.kept && (news || m.now().Sub(m.at) >= keepMarkEvery)
}

// higher also compares the changes of clients, which a server may see after it has seen their revision.
func higher(a, b openapi.EtcdMark) bool {
	byRoster := cmp.Compare(rosterOf(a), rosterOf(b))
	return cmp.Or(cmp.Compare(a.Life, b.Life), cmp.Compare(a.Revision, b.Revision), byRoster) > 0
}

// rosterOf returns the revision of the last change of any volume's clients as 16 hexadecimal digits, or "".
func rosterOf(m openapi.EtcdMark) string { return m.RosterProof[max(0, len(m.RosterProof)-16):] }

// highest returns the watermark to send.
func (m *watermarks) highest() openapi.EtcdMark {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.newest
}

// save stores the watermark, unless it is stored already. After an error it is stored when
// the next one is due.
func (m *watermarks) save(dir, cluster string) error {
	m.mu.Lock()
	mark, done := m.newest, m.newest == m.kept
	m.tried, m.at = m.newest, m.now()
	m.mu.Unlock()
	if dir == "" || done {
		return nil
	}
	b, err := json.Marshal(markFile{Version: markFormat, ClusterID: cluster, Mark: mark})
	if err != nil {
		return err
	}
	if err := replaceFile(dir, markName, b); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.kept = mark
	return nil
}

// keepWatermark stores the watermark for the next start.
func (a *Agent) keepWatermark() {
	cluster := a.pool.Identity().Cluster
	if cluster.IsZero() {
		return // the pool is not bound
	}
	if err := a.watermarks.save(a.opts.Dir, cluster.String()); err != nil {
		a.log.Warn("can't store the revision watermark; a rollback of etcd while this daemon is stopped would not be detected", "err", err)
	}
}
