package spec

import (
	"fmt"
	"strings"

	"github.com/gravenio/graven/openapi"
)

// stops is part of each text about the risk of a failed host.
const stops = ", so one failed host "

// NamesHostRisk reports whether a text says that one failed host would stop a volume.
func NamesHostRisk(text string) bool { return strings.Contains(text, stops) }

// HostRisk says why one failed host would stop a volume with this present specification, and what prevents that. It
// returns "" if the volume would go on.
func HostRisk(s *Spec) string {
	switch {
	case s.Replicas == 1:
		return "its log has only one replica" + stops + "stops it; give it 3 replicas on three hosts"
	case s.Replicas == 2:
		return "each write needs both replicas of its log" + stops + "stops it; give it 3 replicas on three hosts"
	case s.Replicas > 0 && s.AckQuorum == s.Replicas:
		return fmt.Sprintf("each write needs all %d replicas of its log%sstops it; lower its ack quorum to %d",
			s.Replicas, stops, s.Replicas-1)
	case s.Placement.FailureDomain == openapi.DomainDaemon:
		return "its replicas may share a host" + stops + "can stop it; give it the failure domain host"
	}
	return ""
}
