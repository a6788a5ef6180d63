package life

import (
	"net/http"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
)

func (l *life) rollBackByRoute() {
	v := l.primary
	body := openapi.RollbackVolumeRequest{Snapshot: l.snapshot(l.newName(), v)}
	l.write(v)
	params := &openapi.RollbackVolumeParams{IdempotencyKey: new(l.newName())}
	await.Until(l, "the rollback", func() (isDone bool) {
		l.ok(nil, l.unhindered(func() error {
			api := l.owner.api
			rsp, err := apicall.Checked(api.RollbackVolumeWithResponse(l.Context(), v.id, params, body))
			isDone = err == nil && rsp.StatusCode() == http.StatusNoContent
			return err
		}))
		return isDone
	})
	l.becomes(v, v.snapshots[body.Snapshot])
}
