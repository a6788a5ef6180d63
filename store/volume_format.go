package store

import (
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Releases before 0.10.0 can't read volumes of format 3. A volume gets that format in the transaction that
// opens its log, so that no such release ever fences its gateway. The version of the volume's record stops their
// servers, and this release's servers refuse their gateways and the disks of their agents.

// stagedLevel is the first level whose servers read schema.StagedVersion.
const stagedLevel = 5

// raiseFormat returns the change that gives a volume format 3, if this open is that of the volume's first gateway, or of an
// upgrade. A volume that an older gateway serves first keeps format 2, also after newer commands have opened it.
func (s *Store) raiseFormat(o *opening, l *logEntries, v *volumeEntries) []clientv3.Op {
	if v == nil || !o.req.Volume || v.rec.IsStaged() || !v.rec.UsesStoreDisks() || o.req.ClientLevel < schema.StagedLevel {
		return nil
	}
	if isFirst := l.rec.Unserved && o.host != nil; !isFirst && !o.req.Upgrades || !s.view.allReadStaged() {
		return nil
	}
	rec := v.rec
	rec.SetFormat(schema.StagedFormat)
	return []clientv3.Op{txn.Put(v.volume.Key, rec)}
}

// allReadStaged reports whether all servers and agents can use volumes of format 3.
func (v *View) allReadStaged() bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, d := range v.t.daemons {
		if d.rec != nil && release.IsEarlier(d.rec.Version) {
			return false
		}
	}
	for _, d := range v.t.disks {
		if d.rec.ClientLevel < schema.StagedLevel {
			return false
		}
	}
	return !v.downgrade && len(v.t.serversBelow(stagedLevel)) == 0
}

// checkFormatLevel refuses a client that can't read a volume of this format.
func checkFormatLevel(level int, name string, format int) error {
	if level >= schema.StagedLevel || format < schema.StagedFormat {
		return nil
	}
	return &messageError{ErrInvalid, fmt.Sprintf("volume %s has format %d, which this program can't read: upgrade it to 0.10.0 or later", name, format)}
}

// checkAgentLevel refuses the disk of an agent that would take the objects of some volume for damaged.
func (v *View) checkAgentLevel(level int) error {
	if level >= schema.StagedLevel {
		return nil
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	var staged []string
	for _, row := range v.t.volumes {
		if row.rec != nil && row.rec.IsStaged() {
			staged = append(staged, row.rec.Name)
		}
	}
	if len(staged) == 0 {
		return nil
	}
	return checkFormatLevel(level, slices.Min(staged), schema.StagedFormat)
}
