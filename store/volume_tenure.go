package store

import (
	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// A gateway admits its earlier clients only if nobody else can have changed the disk since: see
// hostlist.Tenure. A restored record is no proof of that, so the replicas' epochs decide until the
// log is opened again.

// checkTenure finds the tenure before an open, and refuses a gateway that has not seen it.
func (s *Store) checkTenure(o *opening, l *records.Log, v *records.Volume) (err error) {
	if v == nil || o.mayRewrite() || o.host != nil && o.req.Holder == "" && o.req.Name == view.GatewayName {
		return nil
	}
	if o.tenure, err = s.view.restores.Tenure(l, o.ident.Generation); err != nil {
		return err
	}
	if !o.tenure.Admits(o.req.Holder, o.req.TenureEpoch) {
		return refuse.As(ErrOtherHost, "volume %s has had another writer since this gateway read its hosts", v.Rec.Name)
	}
	return nil
}

// rewrites reports whether a command opens the log to change the volume's disk.
func (o *opening) rewrites() bool {
	return o.host == nil && o.req.Volume && o.req.Rewrites && !o.req.Recovering
}

// mayRewrite also counts the writers that are neither gateway nor command, and so don't announce a change.
func (o *opening) mayRewrite() bool {
	return o.rewrites() || o.host == nil && o.req.Volume && !o.req.Recovering && o.req.Name != view.CommandName
}

// beginTenure records the new writer of rec there and in the list of hosts, if it may change the disk.
func (o *opening) beginTenure(l *records.Log, rec *schema.LogRecord) {
	h, entry := o.host, ""
	switch {
	case h != nil && o.req.Name == view.GatewayName:
		rec.Tenure, entry = hostlist.Tenure{Holder: o.req.Holder, Epoch: rec.Epoch}, o.req.HostEntry
	case o.mayRewrite(), h != nil && h.before.Last != "" && h.before.Last != h.next.Last: // or it fences another host's guests
		rec.Tenure = hostlist.Tenure{Holder: rec.Writer.WriterID, Epoch: rec.Epoch}
	default:
		rec.Tenure = o.tenure
	}
	if h != nil {
		h.next = h.next.Begin(entry, rec.Tenure, l.Rec.RewrittenIn(o.ident.Generation))
	}
}

// changesDisk reports whether the writer is a gateway, or may rewrite the disk.
func (o *opening) changesDisk() bool {
	return o.mayRewrite() || (!o.req.Recovering && o.req.HostEntry != "")
}
