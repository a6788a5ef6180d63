package manage

import (
	"slices"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
)

// warnDegraded warns if replicas or copies of a volume were placed on daemons that are down.
func warnDegraded(c *gateway.Cluster, v *openapi.Volume) {
	var lacking []string
	for _, r := range apicall.Members(&v.Log) {
		if apicall.IsUnavailable(&r) {
			lacking = append(lacking, "the log's replica on "+r.DaemonID)
		}
	}
	for _, one := range v.Copies {
		text := "the copy on " + one.DaemonID
		if one.State != openapi.CopyOK && one.State != openapi.CopyDraining && !slices.Contains(lacking, text) {
			lacking = append(lacking, text)
		}
	}
	if len(lacking) > 0 {
		c.Feedback.Warnf("volume %s is degraded: it lacks %s, and may not survive another failure. "+
			"It completes itself when each host that is down is back or replaced", v.Name, words.List(lacking))
	}
}

// warnHostRisk warns if one failed host would stop a volume, unless a job's result has told that.
func warnHostRisk(c *gateway.Cluster, v *openapi.Volume) {
	if text := hostRisk(v); text != "" && !slices.Contains(c.Feedback.Warnings(), text) {
		c.Feedback.Warnf("%s", text)
	}
}

// hostRisk returns the warning of warnHostRisk, or "".
func hostRisk(v *openapi.Volume) string {
	if v.HostRisk != "" {
		return "volume " + v.Name + ": " + v.HostRisk
	}
	return ""
}
