package manage

import (
	"context"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// RenameResult is the result of [Manager.Rename].
type RenameResult struct {
	Result
	FormerName string
}

// Rename gives a volume another name. No gateway may serve the volume, because its socket and its
// export carry the name, unless the rename repeats one that a restored etcd has forgotten.
func (m *Manager) Rename(ctx context.Context, name, to string) (_ *RenameResult, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := findAfterKilled(ctx, c, name)
	if err == nil {
		reconcileIfPossible(ctx, c, &v)
	}
	if err == nil && to != v.Name && !isStored(&v, openapi.DifferenceName, to) {
		err = c.Unused(&v)
	}
	if err != nil {
		return nil, err
	}
	_, err = apicall.Checked(c.API.RenameVolumeWithResponse(ctx, v.VolumeID, nil,
		openapi.RenameVolumeRequest{Name: to}))
	if err != nil {
		return nil, apicall.NameHint(apicall.VolumeHint(err), to)
	}
	former := v.Name
	if to != former {
		socket.RemoveLockFile(&v, true)
	}
	v.Name = to
	settled(&v, openapi.DifferenceName)
	c.Describe(ctx, &v)
	return &RenameResult{resultOf(c, &v), former}, nil
}
