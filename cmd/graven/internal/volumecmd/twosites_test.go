package volumecmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/jobclient"
)

// clusterID returns as much of the ID as lists and errors show.
func (s *site) clusterID() string {
	status, err := apicall.Answer[openapi.Status](s.api.GetStatusWithResponse(s.t.Context()))
	s.ok(nil, err)
	return status.ClusterID[:8]
}

func TestRestoreAfterAFailoverTakesNoStaleDisk(t *testing.T) {
	t.Parallel()
	former := newSite(t, nil)
	second, fresh := newSite(t, former), newSite(t, former)
	former.create("v", "a", "")
	former.run("backup create v")
	second.run("backup restore v --to v --standby")
	second.run("volume promote v --force")
	second.write("v", "b")
	second.run("backup create v")
	nextSecond(t)
	former.run("backup create v") // its site has returned, without a guest

	fresh.restores("backup restore --all", "[{v failed}]")
	fresh.fails("backup restore v --to copy", "several sites have written it")
	fresh.fails("backup restore --all --dry-run", "cluster "+second.clusterID())
	fresh.restores("backup restore --all --of-cluster "+second.clusterID(), "[{v restored}]")
	fresh.holds("v", "b")
	fresh.run("backup restore " + second.find("v").VolumeID + " --to copy")
	fresh.holds("copy", "b")
}

func TestFailoverKeepsNoForgottenDrill(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.create("v", "a", "")
	first.run("backup create v")
	second.run("backup restore v --to v --standby")
	second.run("volume promote v --force")
	second.write("v", "x")
	first.write("v", "b")
	first.run("backup create v")

	for _, choice := range []string{"--all --force", "v --force", "--all", "v"} {
		second.fails("volume promote "+choice, "--of-cluster this")
	}
	r := openapi.JobRequest{Kind: openapi.JobPromote, Volume: "v", Force: true}
	job, err := apiclient.NewJobs(second.api).Start(t.Context(), r, "")
	if err == nil {
		_, err = jobclient.Follower{API: second.api, Run: second.m.RunJob}.Follow(t.Context(), job.JobID, job)
	}
	if !strings.Contains(fmt.Sprint(err), "--of-cluster this") {
		t.Errorf("a job without a plan has ended with %v", err)
	}
	for _, choice := range []string{"--all --force", "v --force", "--all", "v"} {
		second.run("volume promote " + choice + " --of-cluster this")
	}
	second.holds("v", "x")

	second.run("volume demote v --discard")
	second.fails("volume promote v", "--force") // it imports the newest backup
	second.run("volume promote --all --force")
	second.holds("v", "b")
}

func TestCopyOfABackupMakesNoBackups(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.run("policy set nightly --every 7d --keep-last 3 --backup offsite --default")
	s.create("v", "a", "--policy nightly")
	s.awaitBackup("v")
	for _, name := range []string{"test", "chosen", "successor"} {
		if said := s.run("backup restore v --to " + name); strings.Contains(said, "does not have its former") {
			t.Errorf("the restore warns of the policies that it withholds: %s", said)
		}
	}
	if got := s.find("test").Spec; len(got.Policies) > 0 || got.DefaultPolicy == nil || *got.DefaultPolicy {
		t.Errorf("the copy has the policies %v, or gets the default policy", got.Policies)
	}
	s.run("backup restore v --to wanted --policy nightly")
	s.awaitBackup("wanted")

	s.run("volume rename v former")
	s.run("backup restore v --to v")
	s.awaitBackup("v")

	patch := openapi.UpdateVolumeRequest{Name: "plain", Policies: &[]string{}}
	s.ok(apicall.Checked(s.api.UpdateVolumeWithResponse(t.Context(), "chosen", nil, patch)))
	if got := s.find("plain").Spec.Policies; len(got) > 0 {
		t.Errorf("a copy that was to have no policy has %v", got)
	}
	s.run("volume rename test kept")
	if got := s.find("kept").Spec; len(got.Policies) != 1 || got.DefaultPolicy != nil {
		t.Errorf("after its rename, the copy has the policies %v, or no default policy", got.Policies)
	}

	if got := s.find("successor").Spec.Policies; len(got) > 0 {
		t.Errorf("beside its original, the copy has got the policies %v", got)
	}
	s.run("volume rm former --yes --snapshots")
	s.awaitBackup("successor")
}
