package life

import "github.com/gravenio/graven/openapi"

// reconfigure moves the primary to a new log between two backups, the second of which is incremental.
func (l *life) reconfigure() {
	l.newest(l.primary, l.main)
	capacity := logSize + 4096*(1+l.random.Int64N(256))
	l.run(openapi.JobRequest{Kind: openapi.JobReconfigure, Volume: l.primary.id, LogCapacityBytes: capacity})
	l.write(l.primary)
	l.intact(l.main)
}
