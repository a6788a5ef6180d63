package life

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
)

// These actions run the commands for many volumes. Their plans are in the program, and they need a second cluster, so
// they take no part under -short. That cluster has a copy of the life's target, with all that has happened there.

// site is a second cluster, and its copy of a life's target.
type site struct {
	*life
	home *life
}

// newSite gives the life a group with a common moment, whose disks it returns, and then copies the target.
func (l *life) newSite() (*site, map[string]disk) {
	s := &site{home: l, life: &life{T: l.T, world: newWorld(l.T), disks: map[string][]disk{}}}
	if l.partner == nil {
		l.partner = l.create()
	}
	l.setPolicy(3)
	l.intact(l.main)
	disks := s.tickAtHome()
	s.main = l.copyOf(l.main, s.Targets())
	s.awaitTarget(s.main)
	return s, disks
}

// tickAtHome changes the group's disks, backs them up, and returns them by the volumes' names.
func (s *site) tickAtHome() map[string]disk {
	l := s.home
	l.write(l.partner)
	l.tick()
	return map[string]disk{l.primary.name: l.primary.disk, l.partner.name: l.partner.disk}
}

// loseHome has the copy get the group's next moment only of one member.
func (s *site) loseHome() {
	l, group := s.home, s.home.group()
	s.tickAtHome()
	l.random.Shuffle(len(group), func(i, j int) { group[i], group[j] = group[j], group[i] })
	l.mirror(l.main, s.main, l.newest(group[1], l.main).Object+".done")
	l.setPolicy(l.keeps)
}

// item is a volume in the output of a command that restores many.
type item struct {
	Volume, State, Error string
	Backup               openapi.Backup
}

// graven runs the program as the admin. It must fail exactly if it lists a volume with an error.
func (s *site) graven(args ...string) (items []item) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 2*await.Patience)
	defer cancel()
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, s.home.program, append(args, "--targets", s.Targets(), "-o", "json")...)
	cmd.Env, cmd.Stderr = []string{"GRAVEN_API=" + s.URL, "GRAVEN_TOKEN=" + s.Token("admin")}, &said
	out, err := cmd.Output()
	s.Logf("graven %s: %v\n%s", strings.Join(args, " "), err, &said)

	var result struct{ Items []item }
	s.ok(nil, json.Unmarshal(out, &result))
	hasFailed := slices.ContainsFunc(result.Items, func(it item) bool { return it.Error != "" })
	s.want((err != nil) == hasFailed, "the command has ended with %v, and printed %s", err, out)
	return result.Items
}

// wantItems wants each volume in a state, unless the checker can't restore its backup either. It returns the volumes
// with the disks that the checker has read.
func (s *site) wantItems(items []item, state string, all []stored) map[string]disk {
	s.Helper()
	disks := map[string]disk{}
	for _, it := range items {
		i := slices.IndexFunc(all, func(b stored) bool {
			return b.id() == it.Backup.BackupID || (b.Snapshot == "" && strings.Contains(b.Object, it.Volume))
		})
		if i >= 0 && all[i].restores {
			s.want(it.State == state, "%s is %s, want %s: %s", it.Volume, it.State, state, it.Error)
			disks[it.Volume] = all[i].disk
		} else {
			s.want(i >= 0 && it.State == "failed", "%+v has no backup that can be restored", it)
		}
	}
	return disks
}

// wantAll wants an item for each series that can be restored. That includes deleted volumes.
func (s *site) wantAll(items []item, all []stored) {
	s.Helper()
	for _, b := range where(all, func(b stored) bool { return b.restores }) {
		isOf := func(it item) bool { return it.Backup.Series == strings.Split(b.Object, "/")[1] }
		s.want(slices.ContainsFunc(items, isOf), "the volume of %s is left out", b.Object)
	}
}

func (s *site) wantDisks(disks map[string]disk) {
	s.Helper()
	for name, d := range disks {
		s.Log("reading", name)
		s.ok(nil, s.open(s.known(name, d)).Close())
	}
}

// wantGroup wants the group's volumes with their former settings, and in a role.
func (s *site) wantGroup(areStandbys bool) {
	s.Helper()
	for _, v := range s.home.group() {
		was, is := s.home.record(v), get(s.admin.Find(s.Context(), v.name))(s)
		p := is.Protection
		s.want(p.Standby == areStandbys && p.Together == s.home.policy &&
			slices.Equal(p.Policies, was.Protection.Policies), "%s has the protection %+v", v.name, p)
		s.want(is.Log.Owner == was.Log.Owner && is.SizeBytes == was.SizeBytes && is.Limits == was.Limits &&
			(is.Encryption == nil) == (was.Encryption == nil), "%s is %+v, and was %+v", v.name, is, was)
	}
}

// restoreSite restores the group in a new cluster, and then all volumes.
func (l *life) restoreSite() {
	if l.program == "" {
		return
	}
	s, common := l.newSite()
	s.loseHome()
	all := s.main.backups()

	first := s.graven("backup", "restore", "--of-together", l.policy)
	s.want(len(first) == len(common), "the group has the volumes %+v", first)
	s.wantDisks(common)
	s.wantGroup(false)
	p := get(apicall.Checked(s.admin.api.GetPolicyWithResponse(s.Context(), l.policy)))(s).JSON200
	s.want(p.KeepLast == 3 && p.Backup == l.main.name, "the policy has come back as %+v", p)

	// What the group's guest writes now must outlast the repetition.
	s.serial = l.serial
	v := s.known(l.primary.name, common[l.primary.name])
	s.write(v)
	common[v.name] = v.disk
	isOfGroup := func(it item) bool { _, is := common[it.Volume]; return is }
	items := s.graven("backup", "restore", "--all")
	for _, it := range where(items, isOfGroup) {
		s.want(it.State == "exists", "%s is %s at the repetition: %s", it.Volume, it.State, it.Error)
	}
	s.wantAll(slices.Concat(first, items), all)
	s.wantDisks(s.wantItems(slices.DeleteFunc(items, isOfGroup), "restored", all))
	s.wantDisks(common)
}

// followSite gives all volumes standbys in a new cluster, and promotes these after the loss of the life's cluster.
func (l *life) followSite() {
	if l.program == "" {
		return
	}
	s, common := l.newSite()
	all, api := s.main.backups(), s.admin.api
	settings := openapi.SetPolicyRequest{EverySeconds: 86400, KeepLast: 3, Backup: l.main.name}
	s.putPolicy(l.policy, settings)
	items := s.graven("backup", "follow", l.policy, "--all")
	s.wantAll(items, all)
	disks := s.wantItems(items, "restored", all)
	s.wantGroup(true)

	// The command has taken the backups of three days. From now on the cluster looks at the target every few seconds.
	settings.Follow = get(apicall.Checked(api.GetPolicyWithResponse(s.Context(), l.policy)))(s).JSON200.Follow
	s.want(settings.Follow == "all", "the policy follows %q", settings.Follow)
	settings.EverySeconds = 5
	s.putPolicy(l.policy, settings)
	late := s.addAtHome()
	disks[late.name] = late.disk

	s.loseHome() // neither the policy nor the failover may import half a moment
	settings.EverySeconds = 86400
	s.putPolicy(l.policy, settings)
	s.graven("volume", "promote", "--all", "--force")
	s.wantGroup(false)
	maps.Copy(disks, common)
	s.wantDisks(disks)
	l.delete(late)
}

// addAtHome returns a new volume that has got a standby. Only a backup counts that the server has seen coming.
func (s *site) addAtHome() *volume {
	l, v := s.home, s.home.create()
	l.write(v)
	await.Until(s, "the standby of a new volume", func() bool {
		l.backUp(v, l.main)
		l.mirror(l.main, s.main, "")
		time.Sleep(time.Second)
		return errorOf(s.admin.Find(s.Context(), v.name)) == nil
	})
	s.known(v.name, v.disk)
	s.settle()
	p := get(s.admin.Find(s.Context(), v.name))(s).Protection
	s.want(p != nil && p.Standby && slices.Equal(p.Policies, []string{l.policy}), "the new standby has %+v", p)
	return v
}
