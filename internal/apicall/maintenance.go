package apicall

import "github.com/gravenio/graven/openapi"

// ObstacleIn returns why the host of a daemon may not go down, or "".
func ObstacleIn(s *openapi.Status, daemonID string) string {
	for _, other := range s.InMaintenance {
		if other.DaemonID != daemonID {
			return "daemon " + other.DaemonID + " is in maintenance"
		}
	}
	if s.Maintenance == nil {
		return "the API server does not tell"
	}
	return s.Maintenance.Reason
}
