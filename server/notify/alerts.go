package notify

import "slices"

// Alertmanager keeps its alerts only in memory, and passes an end on only at its next group_interval. So its API asks
// clients to repeat the open alerts, and each end for five minutes. Otherwise a restart leaves a page unresolved.

// endRepeats is how often Alertmanager gets an end again.
const endRepeats = 5

// repeatedEnd is the end of an alert, and how often it is still to be repeated.
type repeatedEnd struct {
	message
	Left int `json:"left"`
}

// isOfAlert reports whether two messages give an alert the same labels.
func (m *message) isOfAlert(o *message) bool {
	return m.ID == o.ID && m.Kind == o.Kind && m.Severity == o.Severity
}

// noteEnds adds the alerts that some new messages end, and drops those that they open again. It leaves out the alerts
// about etcd, which another server may still hold open.
func (b *outbox) noteEnds(due []message) {
	for _, m := range due {
		b.Ends = slices.DeleteFunc(b.Ends, func(e repeatedEnd) bool { return e.isOfAlert(&m) })
		end := message{Event: ended, ID: m.ID, Kind: m.Kind, Severity: m.Severity, Summary: m.Summary, Began: m.Began}
		if m.Event == updated {
			end.Kind, end.Severity = m.FormerKind, m.FormerSeverity
		}
		if (m.Event == ended || !end.isOfAlert(&m)) && !isKindOfEtcd(end.Kind) {
			b.Ends = append(b.Ends, repeatedEnd{end, endRepeats})
		}
	}
	b.Ends = b.Ends[max(0, len(b.Ends)-maxNotices):]
}

// countEnd notes that a message has been repeated.
func (b *outbox) countEnd(m *message) {
	for i := range b.Ends {
		if b.Ends[i].isOfAlert(m) {
			b.Ends[i].Left--
		}
	}
	b.Ends = slices.DeleteFunc(b.Ends, func(e repeatedEnd) bool { return e.Left <= 0 })
}

// alerts returns the messages that Alertmanager gets again.
func (b *outbox) alerts() (all []message) {
	for _, n := range told(b.notices) {
		m := *n.Told
		m.Event = begun
		all = append(all, m)
	}
	for i := range b.Ends {
		all = append(all, b.Ends[i].message)
	}
	return all
}
