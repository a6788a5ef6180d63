package manage

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

// cleanUpUpload frees what an earlier owner of an upload has received, and fails the job. The job's lock
// has kept all other writers out since.
func (j *job) cleanUpUpload(ctx context.Context) error {
	failed := fmt.Errorf("the job's first owner has stopped, so the disk of volume %s may be incomplete: repeat the upload", j.volume.Name)
	switch fate, err := j.discardUpload(ctx); {
	case err != nil:
		failed = fmt.Errorf("%w; the store may keep the received data, and `graven volume show %s` says how to free them: %w", failed, j.volume.Name, err)
	case fate != "":
		failed = fault.AddHint(failed, fate)
	}
	return owner.Fail(openapi.ProblemJobFailed, failed)
}

// discardUpload says what has become of the volume. It leaves a volume without a mark alone: the upload
// may have been complete.
func (j *job) discardUpload(ctx context.Context) (fate string, _ error) {
	const gone = "the volume was not created"
	c, err := findTarget(ctx, j.begin(), j.volume.VolumeID)
	if errors.Is(err, ErrNotFound) {
		return gone, nil
	} else if err != nil {
		return "", err
	}
	i := importer{target: c}
	if c.rewrites = true; c.volume.State != openapi.VolumeDeleting { // else the first owner had begun to delete it
		err = c.open(ctx, "", func(v *volume.Volume) error {
			i.mark = gateway.UnfinishedImport(v)
			return nil
		})
		if err != nil || i.mark == nil {
			return "", err
		}
	}
	if i.mark == nil || j.request.Upload.Create && i.mark.Kind == imported.Creates {
		return gone, deleteVolume(ctx, c.Cluster, &c.volume, false)
	}
	if err := i.free(ctx); err != nil {
		return "", err
	}
	return "the received data were discarded, and the volume is not served: " + apicall.ImportAdvice(c.volume.Name, i.mark.RollbackTo), nil
}
