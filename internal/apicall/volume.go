package apicall

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
)

// ClusterStore is the URL of a store on the disks of the cluster's own daemons.
const ClusterStore = "cluster://"

// InCluster reports whether a volume's objects are on the daemons' disks.
func InCluster(v *openapi.Volume) bool { return len(v.Stores) == 1 && v.Stores[0].URL == ClusterStore }

// FindVolume returns the record of a volume, by its name or ID.
func FindVolume(ctx context.Context, api *openapi.ClientWithResponses, name string) (openapi.Volume, error) {
	if name == "" {
		return openapi.Volume{}, fault.Invalidf("the volume's name is empty")
	}
	got, err := Answer[openapi.Volume](api.GetVolumeWithResponse(ctx, name))
	if err != nil {
		return openapi.Volume{}, VolumeHint(err)
	}
	return got, nil
}

// AwaitCommand is the hint for a volume that another command has open.
const AwaitCommand = "repeat this command when the other command has ended; if it was killed, its lease expires within seconds"

// VolumeHint adds what to do when a volume does not exist or can't be deleted.
func VolumeHint(err error) error {
	switch {
	case openapi.IsProblem(err, openapi.ProblemNotFound):
		return fault.WithHint(err, "`graven volume ls` lists the volumes")
	case IsHeldByAgent(err):
		return fault.WithHint(err, "an agent repairs the volume: repeat the command when it has ended")
	case isHeldByCommand(err):
		return fault.WithHint(err, AwaitCommand)
	case openapi.IsProblem(err, openapi.ProblemLogInUse):
		return fault.WithHint(err, "stop its gateway first")
	}
	return err
}

// NameHint adds what to do when another volume has the name.
func NameHint(err error, name string) error {
	if openapi.IsProblem(err, openapi.ProblemNameTaken) {
		return fault.WithHint(err, "`graven volume show %s` shows that volume; for another one, choose another name", name)
	}
	return err
}

// ImportAdvice says how an unfinished import is ended.
func ImportAdvice(name, rollbackTo string) string {
	if rollbackTo == "" {
		return "repeat the command that was cut off, or delete the volume"
	}
	return fmt.Sprintf("repeat the import, or undo it with `graven volume snapshot rollback %s@%s`", name, rollbackTo)
}

// ImportText describes the unfinished import of a volume.
func ImportText(v *openapi.Volume) string {
	if w := v.Log.Writer; w != nil && w.Name == CommandWriter {
		return "in progress"
	}
	return "unfinished, so the volume is not served; " + ImportAdvice(v.Name, v.UnfinishedImport.RollbackTo)
}
