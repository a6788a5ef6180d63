package backupcmd

import (
	"testing"

	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/openapi"
)

func TestOnlyADiskOfTheSameTenantMakesARestoreLone(t *testing.T) {
	t.Parallel()
	diskOf := func(owner string, replacements ...openapi.Job) failedDisk {
		v := recovery.Volume{Owner: owner, Protection: openapi.Protection{Together: "vm"}}
		return failedDisk{volume: v, replacements: replacements}
	}
	restored := diskOf("ann", openapi.Job{Kind: openapi.JobRestoreInPlace})
	for owner, want := range map[string]bool{"ann": true, "bob": false} {
		if job := restored.loneRestore([]failedDisk{restored, diskOf(owner)}); (job != nil) != want {
			t.Errorf("beside an unrestored disk of %s, a rollback is advised: %t", owner, job != nil)
		}
	}
}
