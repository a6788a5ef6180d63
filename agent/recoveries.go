package agent

import (
	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/pmemlog/format"
)

// recoveries recovers logs, one at a time: this limits the memory to one mirror, and the
// load on medium and network.
type recoveries struct {
	*retryQueue[task, format.ID]
	a   *Agent
	api *apiclient.Client
}

func newRecoveries(a *Agent) *recoveries {
	return &recoveries{retryQueue: newRecoveryQueue(), a: a, api: a.api.Apart()}
}

// newRecoveryQueue keeps backoffs by learner, which takes part in one replacement only.
func newRecoveryQueue() *retryQueue[task, format.ID] {
	return newRetryQueue(func(s task) format.ID { return s.replica }, func(s task) format.ID { return s.log })
}
