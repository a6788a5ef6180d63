package hostreport

// Key is the record's key in etcd.
const Key = "/graven-cluster/report"

// Report has an entry for each host with a problem.
type Report struct {
	Problems []Problem `json:"problems,omitempty"`
	// KitLacks names what the cluster has got since its newest recovery kit was made.
	KitLacks []string `json:"kit_lacks,omitempty"`
	// Unshared is what the next report assumes of a host that is down.
	Unshared []Unshared `json:"unshared,omitempty"`
	// Targets names the backup targets of which any manager has a file. A stored report may lack it.
	Targets []string `json:"targets"`
}

// Unshared is a secret file of one host that was never handed to the others.
type Unshared struct {
	Host   string `json:"host,omitempty"`
	Secret string `json:"secret"` // KIND/NAME
	Mark   string `json:"mark"`   // a short hash of the name and the content
}

// Problem is what a host's manager fails to do.
type Problem struct {
	Host   string `json:"host"`
	Daemon string `json:"daemon_id"`
	Down   bool   `json:"down,omitempty"` // the manager does not answer
	Text   string `json:"text,omitempty"` // such as "can't save etcd: …"; empty if Down
	// Reports counts the reports in a row in which the host has had a problem.
	Reports int `json:"reports"`
}

// Lasts reports whether the problem has outlasted a restart or an election, and needs an operator.
func (p Problem) Lasts() bool { return p.Reports > 3 }
