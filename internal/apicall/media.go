package apicall

import (
	"context"

	"github.com/gravenio/graven/openapi"
)

// FormerBlockSize is the logical block size of a disk whose stored record names none.
const FormerBlockSize = 4096

// VolatileWarning is for a new log in memory that the user has not asked for.
const VolatileWarning = "all pools of this cluster are in memory: what they hold is lost when their machines restart. `graven status` names them"

// IsVolatile reports whether a log's replicas are known to be in memory.
func IsVolatile(ctx context.Context, api *openapi.ClientWithResponses, replicas []openapi.Replica) bool {
	if len(replicas) == 0 {
		return false
	}
	rsp, err := Checked(api.GetDaemonWithResponse(ctx, replicas[0].DaemonID))
	return err == nil && rsp.JSON200 != nil && rsp.JSON200.Media == openapi.MediaVolatile
}
