package manage

import (
	"errors"
	"io/fs"
	"net"
	"slices"
	"syscall"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/image"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
	"github.com/gravenio/graven/volume/objects"
)

// kindByCause returns the kind for an error that has none, or nil.
func kindByCause(err error) error {
	is := func(causes ...error) bool {
		return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
	}
	problem, _ := errors.AsType[*openapi.ProblemError](err)
	unplaced := openapi.IsProblem(err, openapi.ProblemNoPlacement)
	switch {
	case is(ErrInvalid, ErrNotFound, ErrExists, ErrInUse, ErrLosesData, ErrUnavailable, ErrFull, ErrDamaged, ErrFenced, ErrClosed):
		return nil
	case is(rdmaio.ErrNoSpace, objects.ErrFull, syscall.ENOSPC), openapi.IsProblem(err, openapi.ProblemStoreFull),
		isOverQuota(err),
		unplaced && problem.Problem.Placement != nil && problem.Problem.Placement.Rule == "space":
		return ErrFull
	case errors.As(err, new(*rbddiff.Error)), is(image.ErrDamaged):
		return ErrDamaged
	case unplaced, is(gateway.ErrStalled, gateway.ErrStoreUnusable, volume.ErrStoreDown), openapi.IsProblem(err, openapi.ProblemGatewaySilent), errors.As(err, new(*net.OpError)):
		return ErrUnavailable
	case is(image.ErrNoDisk, image.ErrTooLarge, objects.ErrNoStore, objects.ErrForeign, fs.ErrNotExist, fs.ErrPermission, syscall.ENOTDIR):
		return ErrInvalid
	}
	return nil
}
