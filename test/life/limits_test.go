package life

import (
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func TestRestoreKeepsLockedLimits(t *testing.T) {
	l := alone(t)
	b := l.backUp(l.primary, l.main)
	lock := manage.LimitsChange{IOPS: new(int64(500)), Locked: new(true)}
	l.ok(l.admin.Set(t.Context(), l.primary.id, manage.SetOptions{Limits: lock}))

	raised, removed, plain := l.restoring(b), l.restoring(b), l.restoring(b)
	raised.Limits.IOPS, removed.Without = 9000, []string{"iops"}
	for _, r := range []openapi.JobRequest{raised, removed} {
		_, err := l.try(l.owner, r)
		l.want(openapi.IsProblem(err, openapi.ProblemInvalidRequest), "%+v without %q: %v", r.Limits, r.Without, err)
	}
	l.run(plain)
	got := l.record(l.known(plain.Volume, b.disk)).Limits
	l.want(got == openapi.VolumeLimits{IOPS: 500, Locked: true}, "the restored volume has the limits %+v", got)
}
