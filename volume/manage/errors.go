package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/logopen"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/gateway/socket"
	"github.com/gravenio/graven/volume/manage/internal/backup"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

// The kinds of errors; test with errors.Is. If a context ends an operation, errors.Is reports the
// context's error and its cause.
var (
	// ErrInvalid: an argument or an option is wrong, or names a file or a folder that can't be used.
	ErrInvalid = fault.ErrInvalid
	// ErrNotFound: there is no such volume or snapshot, or the volume is being deleted.
	ErrNotFound = errors.New("no such volume or snapshot")
	// ErrExists: another volume or snapshot has the name.
	ErrExists = errors.New("the name is taken")
	// ErrInUse: a gateway, an operation, a guest or another host has the volume.
	ErrInUse = replog.ErrInUse
	// ErrLosesData: the operation would lose data, and the options don't allow that. Or etcd was
	// restored, and the volume's store contradicts its record; see [Manager.Reconcile].
	ErrLosesData = errors.New("the operation would lose data")
	// ErrUnfinished: the disk has only a part of an import.
	ErrUnfinished = gateway.ErrUnfinished
	// ErrUnavailable: the control plane, the volume's gateway, its store or too many replicas don't
	// answer, or too few daemons qualify for a new volume.
	ErrUnavailable = errors.New("the cluster is unavailable")
	// ErrFull: the store, the pools or a quota have no room.
	ErrFull = replog.ErrFull
	// ErrDamaged: objects of the volume are damaged or missing, or an export or image is damaged.
	ErrDamaged = volume.ErrDamaged
	// ErrKeys: the master key of an encrypted volume is missing or wrong, or its wrapped keys are damaged.
	ErrKeys = volume.ErrKeys
	// ErrFenced: another gateway has taken the volume over. All acknowledged writes are on its disk.
	ErrFenced = replog.ErrFenced
	// ErrClosed: the Volume or the Snapshot was closed.
	ErrClosed = replog.ErrClosed
	// ErrRange: a request is not within the disk.
	ErrRange = volume.ErrRange
	// ErrUnaligned: the offset or the length of a discard is not a multiple of [BlockSize].
	ErrUnaligned = errors.New("the request is not aligned")
)

// classify adds its kinds to the error of an operation.
func classify(ctx context.Context, failed *error) {
	err := *failed
	if err == nil {
		return
	}
	is := func(causes ...error) bool {
		return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
	}
	problem := func(types ...openapi.ProblemType) bool {
		return slices.ContainsFunc(types, func(t openapi.ProblemType) bool { return openapi.IsProblem(err, t) })
	}
	mark := func(kind error, applies bool) {
		if applies {
			*failed = fault.Mark(*failed, kind)
		}
	}
	mark(ErrInvalid, problem(openapi.ProblemInvalidRequest))
	mark(ErrNotFound, problem(openapi.ProblemNotFound) || is(volume.ErrNoSnapshot, gateway.ErrDeleting) ||
		(is(serving.ErrGone) && !is(ErrUnfinished, gateway.ErrInUse)))
	mark(ErrExists, problem(openapi.ProblemNameTaken) || is(volume.ErrSnapshotExists))
	mark(ErrInUse, problem(openapi.ProblemLogInUse, openapi.ProblemOtherHost) || is(gateway.ErrInUse, socket.ErrInUse, serving.ErrElsewhere))
	mark(ErrUnavailable, gateway.IsUnreachable(err) || logopen.LacksReplicas(err) || is(replog.ErrNoQuorum))
	mark(ErrLosesData, is(gateway.ErrOutdated, backup.ErrSplit))
	mark(ErrNotFound, is(backup.ErrNoBackup))
	mark(ErrDamaged, is(backup.ErrDamaged))
	mark(ErrKeys, problem(openapi.ProblemKeyUnusable))
	mark(ErrFull, is(volume.ErrFull, image.ErrNoRoom))
	mark(ErrFenced, is(serving.ErrFenced, replog.ErrSuperseded))
	if kind := kindByCause(*failed); kind != nil && ctx.Err() == nil {
		*failed = fault.Infer(*failed, kind)
	}
	mark(context.Cause(ctx), ctx.Err() != nil)
	mark(ctx.Err(), ctx.Err() != nil)
}

// losesDataf returns an error of the kind [ErrLosesData].
func losesDataf(layout string, args ...any) error {
	return fault.Mark(fmt.Errorf(layout, args...), ErrLosesData)
}
