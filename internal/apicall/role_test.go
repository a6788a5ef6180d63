package apicall

import (
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestFieldsCountBeforeTexts(t *testing.T) {
	t.Parallel()
	command := Process{RoleCommand, "h1", 7}
	for job, want := range map[*openapi.Job]Process{
		{Owner: "agent a", OwnerRole: "command", OwnerHost: "h1", OwnerPID: 7}: command,
		{Owner: "command, process 7 on h1", OwnerRole: "command"}:              command,

		{Owner: command.String()}:                command,
		{Owner: "agent a", OwnerRole: "gateway"}: {Role: RoleGateway},
		{Owner: "agent a"}:                       {Role: RoleAgent},
		{Owner: "command, or so"}:                {},
	} {
		if got := OwnerOf(job); got != want {
			t.Errorf("%q as %q: %#v, want %#v", job.Owner, job.OwnerRole, got, want)
		}
	}
	for w, want := range map[*openapi.Writer]string{
		nil:                                     "",
		{Name: "agent a"}:                       "",
		{Recovering: true, Name: "volume move"}: "",
		{Recovering: true, Name: "agent a"}:     RoleRepair,
		{Recovering: true, Name: "agent a (job)"}:        RoleJob,
		{Recovering: true, Name: "agent a", Role: "job"}: RoleJob,
	} {
		if got := RoleOf(w); got != want {
			t.Errorf("%+v: %q, want %q", w, got, want)
		}
	}
}
