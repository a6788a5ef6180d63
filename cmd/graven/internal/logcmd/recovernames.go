package logcmd

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog/logopen"
)

// names maps replica IDs to daemons, for the notes and the result of a recovery, which also name
// replicas that have left the set. It is safe for concurrent use.
type names struct {
	mu     sync.Mutex
	daemon map[string]string // by replica ID; a log has few
}

func (n *names) add(replica, daemon string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.daemon == nil {
		n.daemon = map[string]string{}
	}
	if daemon != "" {
		n.daemon[replica] = daemon
	}
}

func (n *names) addLog(l *openapi.Log) {
	for _, r := range l.Replicas {
		n.add(r.ReplicaID, r.DaemonID)
	}
}

// of returns the daemon of a replica, or the replica's ID if that is not known.
func (n *names) of(replica string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if d, ok := n.daemon[replica]; ok {
		return d
	}
	return replica
}

// explain adds the daemon to each replica ID in a text that lacks it.
func (n *names) explain(text string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var pairs []string
	for _, id := range slices.Sorted(maps.Keys(n.daemon)) {
		named := id + " on " + n.daemon[id]
		pairs = append(pairs, named, named, id, named)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// namesBound is how long the API may take to return the daemons of replicas.
const namesBound = 2 * time.Second

// lookUp adds the log's replicas from the API. It ignores errors: the names only make messages
// clearer.
func (n *names) lookUp(ctx context.Context, api *openapi.ClientWithResponses, log string) {
	ctx, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), namesBound, logopen.ErrSlowAPI)
	defer cancel()
	if rsp, err := apicall.Checked(api.GetLogWithResponse(ctx, log)); err == nil && rsp.JSON200 != nil {
		n.addLog(rsp.JSON200)
	}
}
