package store

import (
	"fmt"
	"strings"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/volume/hostlist"
)

// A gateway admits its earlier clients only if nobody else can have changed the disk since: see
// hostlist.Tenure. A restored record is no proof of that, so the replicas' epochs decide until the
// log is opened again.

// tenure returns the tenure of a volume's log. After a restore, it fails with ErrSetBehind until
// enough daemons have reported their replicas.
func (v *View) tenure(l *logEntries, generation uint64) (hostlist.Tenure, error) {
	rec, first := &l.rec, generation<<generationShift
	if rec.Epoch >= first || rec.Epoch == 0 && rec.Generation >= generation {
		return rec.Tenure, nil
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	p := v.t.promises(rec, generation)
	if len(p.silent) >= rec.AckQuorum {
		return hostlist.Tenure{}, &messageError{ErrSetBehind, fmt.Sprintf("etcd was restored, and the daemons %s have not reported their replicas of log %s since: "+
			"start them, or if they are lost, run `graven volume recover`", strings.Join(p.silent, ", "), rec.Name)}
	}
	if newer, err := v.t.newerSet(l.id, rec, generation); newer != nil || err != nil {
		return hostlist.Tenure{}, fmt.Errorf("log %s: %w", rec.Name, ErrSetBehind)
	}
	return rec.Tenure.AfterRestore(rec.Epoch, p.epoch), nil
}

// checkTenure finds the tenure before an open, and refuses a gateway that has not seen it.
func (s *Store) checkTenure(o *opening, l *logEntries, v *volumeEntries) (err error) {
	if v == nil || o.mayRewrite() || o.host != nil && o.req.Holder == "" && o.req.Name == gatewayName {
		return nil
	}
	if o.tenure, err = s.view.tenure(l, o.ident.generation); err != nil {
		return err
	}
	if !o.tenure.Admits(o.req.Holder, o.req.TenureEpoch) {
		return &messageError{ErrOtherHost, fmt.Sprintf("volume %s has had another writer since this gateway read its hosts", v.rec.Name)}
	}
	return nil
}

// rewrites reports whether a command opens the log to change the volume's disk.
func (o *opening) rewrites() bool {
	return o.host == nil && o.req.Volume && o.req.Rewrites && !o.req.Recovering
}

// mayRewrite also counts the writers that are neither gateway nor command, and so don't announce a change.
func (o *opening) mayRewrite() bool {
	return o.rewrites() || o.host == nil && o.req.Volume && !o.req.Recovering && o.req.Name != commandName
}

// beginTenure records the new writer of rec there and in the list of hosts, if it may change the disk.
func (o *opening) beginTenure(l *logEntries, rec *schema.LogRecord) {
	h, entry := o.host, ""
	switch {
	case h != nil && o.req.Name == gatewayName:
		rec.Tenure, entry = hostlist.Tenure{Holder: o.req.Holder, Epoch: rec.Epoch}, o.req.HostEntry
	case o.mayRewrite(), h != nil && h.before.Last != "" && h.before.Last != h.next.Last: // or it fences another host's guests
		rec.Tenure = hostlist.Tenure{Holder: rec.Writer.WriterID, Epoch: rec.Epoch}
	default:
		rec.Tenure = o.tenure
	}
	if h != nil {
		h.next = h.next.Begin(entry, rec.Tenure, l.rec.RewrittenIn(o.ident.generation))
	}
}
