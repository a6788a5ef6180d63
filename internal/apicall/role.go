package apicall

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/gravenio/graven/openapi"
)

// Jobs and logs name their owners twice: in fields for programs, and in a text for users. Stored records may have only
// the text, and only this file reads it.

// The roles of a job's owner.
const (
	RoleAgent   = "agent"
	RoleGateway = "gateway"
	RoleCommand = "command"
)

// The roles of a writer that any gateway takes over.
const (
	RoleJob    = "job"    // a job's owner, which closes the log in a moment
	RoleRepair = "repair" // an agent that repairs the volume
)

// JobWriterSuffix ends the name of a writer with [RoleJob].
const JobWriterSuffix = " (job)"

// Process is the owner of a job. Host and PID are known for a command.
type Process struct {
	Role, Host string
	PID        int
}

// String returns the text for users of a command or a gateway.
func (p Process) String() string { return fmt.Sprintf("%s, process %d on %s", p.Role, p.PID, p.Host) }

// OwnerOf returns a job's present or last owner, as far as it is known.
func OwnerOf(job *openapi.Job) Process {
	if job.OwnerPID != 0 {
		return Process{job.OwnerRole, job.OwnerHost, int(job.OwnerPID)}
	}
	p := parseProcess(job.Owner)
	p.Role = cmp.Or(job.OwnerRole, p.Role)
	return p
}

func parseProcess(text string) (p Process) {
	if strings.HasPrefix(text, RoleAgent+" ") {
		return Process{Role: RoleAgent}
	}
	role, rest, _ := strings.Cut(text, ", ")
	if _, err := fmt.Sscanf(rest, "process %d on ", &p.PID); err != nil {
		return Process{}
	}
	p.Role = role
	_, p.Host, _ = strings.Cut(rest, " on ")
	return p
}

// RoleOf returns why a writer, which may be nil, has a log open: [RoleJob], [RoleRepair] or neither.
func RoleOf(w *openapi.Writer) string {
	switch {
	case w == nil || !w.Recovering:
		return ""
	case w.Role != "":
		return w.Role
	case strings.HasSuffix(w.Name, JobWriterSuffix):
		return RoleJob
	case parseProcess(w.Name).Role == RoleAgent:
		return RoleRepair
	}
	return ""
}
