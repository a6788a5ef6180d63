package hostreport

// HostKeys begins the keys of the managers' records of hosts.
const HostKeys = "/graven-hosts/host/"

// Host is the part of such a record that the API servers read.
type Host struct {
	Self struct {
		Name   string `json:"name"`
		Daemon string `json:"daemon_id"`
	} `json:"self"`
	Status string `json:"status"`
}

// HasDaemon is false for a host that was removed, or has only been invited.
func (h Host) HasDaemon(id string) bool {
	return h.Self.Daemon == id && (h.Status == "present" || h.Status == "departing")
}
