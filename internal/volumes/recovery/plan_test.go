package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

// script builds the cases that the random histories lack.
type script struct{ Facts }

// backUp adds a backup from a line "SERIES SNAPSHOT MINUTE OPTION=VALUE...". The series is also the volume's name.
func (s *script) backUp(lines ...string) *script {
	for _, line := range lines {
		var b openapi.Backup
		var minute int
		_, _ = fmt.Sscan(line, &b.Series, &b.Snapshot, &minute) // a wrong line fails its case
		b.Volume, b.VolumeID, b.BackupID, b.ClusterID = b.Series, b.Series, b.Snapshot, "aaaa"
		b.TakenAt, b.Identity = night(1).Add(time.Duration(minute)*time.Minute), b.Series+b.Snapshot
		b.Final, b.Snapshot = strings.HasPrefix(b.Snapshot, Demoted), strings.TrimSuffix(b.Snapshot, "unreadable")
		for _, option := range strings.Fields(line)[3:] {
			key, value, _ := strings.Cut(option, "=")
			list := strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
			switch key {
			case "partners":
				b.Together, b.Members, b.Partners = "vm", &list, &list
			case "members":
				b.Together, b.Members = "vm", &list
			case "damaged":
				b.Damaged = true
			case "forced":
				b.Followed, b.PromotedAt = value, b.TakenAt.Add(-time.Second)
			case "discarded":
				b.Discarded = true
			default:
				*map[string]*string{
					"name": &b.Volume, "cluster": &b.ClusterID, "writer": &b.VolumeID, "origin": &b.Origin,
					"together": &b.Together, "followed": &b.Followed,
				}[key] = value
			}
		}
		b.Spec = &openapi.VolumeSpec{Together: b.Together, Owner: "ann"}
		s.Backups = append(s.Backups, b)
	}
	return s
}

func (s *script) has(volumes ...Volume) *script {
	s.Volumes = append(s.Volumes, volumes...)
	return s
}

func history(lines ...string) *script {
	return (&script{Facts{Now: night(2), ClusterID: "cccc"}}).backUp(lines...)
}

func local(name string) Volume { return Volume{ID: name, Name: name} }

func grouped(name string, wantsNoPolicy bool) Volume {
	return Volume{ID: name, Name: name, Protection: openapi.Protection{Together: "vm"}, WantsNoPolicy: wantsNoPolicy}
}

// summary has "SERIES@SNAPSHOT" for a planned volume, with a "!" for each warning, and else "SERIES:REASON".
func summary(t *testing.T, r Request, f *Facts) string {
	t.Helper()
	plan, err := Plan(&r, f)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, v := range plan.Items {
		if v.State == openapi.VerdictPlanned {
			all = append(all, v.Series+"@"+v.Snapshot+strings.Repeat("!", len(v.Warnings)))
		} else {
			all = append(all, v.Series+":"+v.Reason+strings.Repeat("!", len(v.Warnings)))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestRestorePlans(t *testing.T) {
	t.Parallel()
	inPlace := Request{InPlace: true, At: night(1).Add(30 * time.Minute)}
	const later = "9000"
	for name, c := range map[string]struct {
		*script
		request Request
		want    string
	}{
		"an age counts from now if the time is in the future": {
			history("a s 0"), Request{At: night(9), NewerThanSeconds: 2 * 86400}, "a@s",
		},
		"disks that a user backs up one after the other": {
			history("a s 0 members=b", "a x 5 members=b", "b s 0 members=a", "b y 6 members=a"), Request{}, "a@x! b@y!",
		},
		"such disks on different days": {
			history("a x 0 members=b", "b y "+later+" members=a"), Request{}, "a:no-common-moment b:no-common-moment",
		},
		"the same with consent": {
			history("a x 0 members=b", "b y "+later+" members=a"), Request{Apart: true}, "a@x! b@y!",
		},
		"a snapshot's name that was used again": {
			history("a x 0 partners=b", "b x "+later+" partners=a"), Request{}, "a:no-common-moment b:no-common-moment",
		},
		"a disk behind a user's snapshot of the group": {
			history("a s 0 members=b", "a t 5 members=b", "b s 0 members=a"), Request{}, "a@s b@s",
		},
		"a group of 0.10.0": {
			history("a s 0 together=vm cluster=", "a t 5 together=vm cluster=", "b s 0 together=vm cluster="),
			Request{},
			"a@s b@s",
		},
		"a whole switch of sites": {
			history("a s 0 partners=b", "a demoted:1 5 partners=b", "b s 0 partners=a", "b demoted:2 6 members=a"),
			Request{},
			"a@demoted:1 b@demoted:2",
		},
		"half a switch": {
			history("a s 0 partners=b", "a demoted:1 5 partners=b", "b s 0 partners=a"), Request{}, "a@s b@s",
		},
		"a late disk is not taken for a deleted one": {
			history("a s 0 partners=b", "a t 1430 partners=b", "b s 0 partners=a", "c s 0"),
			Request{NewerThanSeconds: 3600, MaxStepBackSeconds: 86400},
			"a@s b@s c:too-old",
		},
		"a damaged manifest": {history("a s 0", "a unreadable 5"), Request{}, "a:damaged-backup"},
		"a damaged backup spares its guest": {
			history("a s 0 partners=b damaged", "b s 0 partners=a").has(local("a"), local("b")),
			inPlace, "a:damaged-backup b:group-blocked",
		},
		"a guest's disk without any backup": {
			history("a s 0").has(grouped("a", false), grouped("b", false)), inPlace, "a:group-blocked b:no-backup",
		},
		"a guest's disk that wants no backups": {
			history("a s 0").has(grouped("a", false), grouped("b", true)), inPlace, "a@s b:no-backup",
		},
		"a drill that has written to the series": {
			history("a s 0", "a t 5 writer=drill cluster=bbbb").has(local("a")), inPlace, "a@s",
		},
		"a drill that was ended": {
			history("a s 0", "a t 5 writer=drill", "a demoted:1 6 writer=drill discarded"), Request{}, "a@s!",
		},
		"a drill that nobody has ended": {
			history("a s 0", "a t 5 writer=drill cluster=bbbb forced=as"), Request{}, "a:two-sites",
		},
		"a time in a drill": {
			history("a s 0", "a t 5 writer=drill", "a u 50"), Request{At: inPlace.At}, "a:two-sites",
		},
		"a new standby after a drill in this cluster": {
			history("a s 0", "a t 5 writer=drill cluster=cccc forced=as"), Request{Standby: true}, "a@s",
		},
		"a namesake in the cluster of a drill": {
			history("a s 0 name=v", "a t 5 writer=drill cluster=bbbb name=v-a forced=as", "a u 6 name=v",
				"b s 9 name=v cluster=bbbb"), Request{}, "a:ambiguous b:ambiguous",
		},
		"a site that has given way before the other's first backup": {
			history("a s 0", "a demoted:1 6 discarded"), Request{}, "a@s!",
		},
		"a drill that 0.11.0 has ended": {
			history("a s 0", "a demoted:1 6 writer=drill").has(local("a")), inPlace, "a@s",
		},
		"the site that has given way after a split": {
			history("a s 0", "a t 5 writer=b followed=as", "a u 6", "a demoted:1 7 discarded"), Request{}, "a@t!",
		},
		"a time at the other site, before a forced failback": {
			history("a demoted:1 0", "a t 5 writer=b", "a u 50 followed=at").has(local("a")), inPlace, "a@t",
		},
		"a time at the other site, after a forced failover": {
			history("a s 0", "a t 5 writer=b", "a demoted:2 40 writer=b", "a u 50 followed=x").has(local("a")),
			inPlace, "a@t",
		},
		"the old site beside a volume that was promoted by force": {
			history("a s 0", "a t 9").has(Volume{
				ID: "x", Name: "a", Protection: openapi.Protection{Series: "a", Followed: "as"},
			}), inPlace, "a@s",
		},
		"a drill whose primary's earlier backups have expired": {
			history("a demoted:1 6 writer=drill discarded followed=x", "a u 50"), inPlace, "a:too-young",
		},
		"the same drill of 0.11.0": {
			history("a demoted:1 6 writer=drill", "a u 50").has(local("a")), inPlace, "a:too-young",
		},
		"a time long before a second failover": {
			history("a s 0", "a t 5 writer=b followed=as", "a u 40 writer=c followed=at",
				"a demoted:1 41 writer=b discarded followed=as"), inPlace, "a@t",
		},
		"a deleted claim whose snapshots are kept": {
			history("a s 0").has(Volume{ID: "a", Name: schedule.DeletedClaimPrefix + "a"}), Request{}, "a@s",
		},
		"a volume whose deletion is unfinished": {
			history("a s 0").has(Volume{ID: "a", Name: "a", IsDeleting: true}), Request{}, "a:unfinished",
		},
		"such a volume under another name": {
			history("a s 0").has(Volume{ID: "a", Name: "deleted.a", IsDeleting: true}), Request{}, "a@s",
		},
		"such a volume in a guest": {
			history("a s 0").has(grouped("a", false), Volume{
				ID: "b", Name: "b", IsDeleting: true, Protection: openapi.Protection{Together: "vm"},
			}), inPlace, "a@s",
		},
		"a disk that was taken out of its guest": {
			history("a s 0 partners=b", "a t 5 members=", "b s 0 partners=a").has(grouped("a", false), local("b")),
			Request{InPlace: true, At: inPlace.At, Of: "group:vm"},
			"a@t b:not-chosen",
		},
		"a deleted disk whose name is used outside its guest": {
			history("a s 0 partners=b", "a t 5 members=", "b s 0 partners=a name=v", "c u 9 name=v"),
			Request{Of: "group:vm"},
			"a@t b:namesake c:not-chosen",
		},
		"a volume whose predecessor was restored": {
			history("a s 0 name=v", "b t 5 name=v", "x u 9 name=v origin=as cluster=cccc").has(
				Volume{ID: "x", Name: "v"}),
			Request{},
			"a:namesake b:name-taken x:present",
		},
		"a retired disk that is still in its group": {
			history("a s 0 partners=old", "a t 5 members=old", "old s 0 name=v partners=a", "new u 5 name=v"),
			Request{},
			"a:group-blocked new@u old:name-taken",
		},
		"a guest here without backups": {
			history("a s 0 members=").has(Volume{
				ID: "x", Name: "x", Owner: "ann", Protection: openapi.Protection{Together: "vm"},
			}), Request{}, "a:ambiguous",
		},
		"two clusters' guests of one name": {
			history("a s 0 members=", "b s 0 members= cluster=bbbb"), Request{}, "a:ambiguous b:ambiguous",
		},
		"a drill after a switch whose backups were deleted": {
			history("a s 0", "a t 5 writer=b followed=1", "a u 40 followed=2",
				"a demoted:1 41 writer=b discarded followed=au"), inPlace, "a@t",
		},
		"half of the way back": {
			history("a demoted:1 0 partners=b", "a promoted:1 2 members=b writer=x cluster=bbbb",
				"a demoted:2 9 partners=b writer=x cluster=bbbb",
				"b demoted:3 1 members=a", "b promoted:3 3 members=a writer=y cluster=bbbb"),
			Request{},
			"a@promoted:1 b@promoted:3",
		},
		"a disk that has moved to another guest": {
			history("a s 0 partners=b", "b s 0 partners=a", "c s 0").has(grouped("a", false),
				Volume{ID: "b", Name: "b", Protection: openapi.Protection{Together: "vm2"}},
				Volume{ID: "c", Name: "c", Protection: openapi.Protection{Together: "vm2"}}),
			Request{InPlace: true, At: inPlace.At, Of: "group:vm"},
			"a:group-blocked b:group-blocked c:not-chosen",
		},
		"the standby of another cluster's guest of the same name": {
			history("a s 0 members=", "b s 0 members= cluster=bbbb").has(grouped("a", false),
				Volume{ID: "b", Name: "b", Protection: openapi.Protection{Standby: true, Together: "vm-bbbb"}}),
			Request{InPlace: true, At: inPlace.At, Of: "group:vm"},
			"a@s b:not-chosen",
		},
		"a volume with a new owner": {
			history("a s 0").has(Volume{ID: "a", Name: "a", Owner: "bob"}),
			Request{InPlace: true, At: inPlace.At, Of: "owner:ann"},
			"a:not-chosen",
		},
		"a backup that is known to be damaged": {history("a s 0 damaged"), Request{}, "a:damaged-backup"},
		"a rehearsal whose first backups have expired": {
			history("a s 0 name=v", "a u 6 name=v", "b w 7 name=v cluster=bbbb origin=as"),
			Request{},
			"a:ambiguous b:ambiguous",
		},
		"a backup of 0.11.0 in a shared target": {
			history("a s 0 name=v cluster=", "b t 5 name=v cluster=bbbb", "c s 0"),
			Request{},
			"a:ambiguous b:ambiguous c@s",
		},
		"a deleted volume whose copy has its former name": {
			history("a s 0 name=v cluster=cccc", "a t 5 cluster=cccc", "b u 6 name=v origin=as cluster=cccc").has(
				Volume{ID: "b", Name: "v"}), Request{}, "a@t b:present",
		},
		"a restored volume that was renamed": {
			history("a s 0", "b t 5 name=a cluster=cccc origin=as", "b u 6 cluster=cccc").has(local("b")),
			Request{},
			"a:namesake b:present",
		},
		"a guest that only in part has new backups": {
			history("a s 0 partners=b", "b s 0 partners=a", "x t 5 name=a partners=y origin=as cluster=cccc",
				"y u 50 name=b partners=x origin=bs cluster=cccc").has(
				Volume{ID: "x", Name: "a", Protection: openapi.Protection{Together: "vm"}},
				Volume{ID: "y", Name: "b", Protection: openapi.Protection{Together: "vm"}}),
			inPlace, "a:namesake b:group-blocked x:group-blocked y:namesake",
		},
		"a group from one of two sites": {
			history("a s 0 partners=b", "a s 0 partners=b writer=x cluster=bbbb",
				"b s 0 partners=a writer=y cluster=bbbb", "b s 0 partners=a"), Request{}, "a:two-sites b:two-sites",
		},
		"two clusters, one after the other": {
			history("a s 0 name=v", "b t 5 name=v cluster=bbbb"), Request{}, "a:ambiguous b:ambiguous",
		},
		"a site that was restored twice": {
			history("a s 0 name=v", "b t 5 name=v cluster=bbbb origin=as", "c u 9 name=v cluster=cccc origin=bt"),
			Request{},
			"a:namesake b:namesake c@u",
		},
		"a rehearsal beside the site": {
			history("a s 0 name=v", "a u 6 name=v", "b t 5 name=v cluster=bbbb origin=as", "b w 7 name=v cluster=bbbb"),
			Request{},
			"a:ambiguous b:ambiguous",
		},
		"a restored volume returns to a time before its restore": {
			history("a s 0 name=v", "b t 50 name=v cluster=bbbb origin=as").has(Volume{ID: "b", Name: "v"}),
			inPlace, "a@s b:namesake",
		},
	} {
		c.request.Action, c.request.Of, c.request.Target = openapi.RecoveryRestore, cmp.Or(c.request.Of, "all"), "t"
		if got := summary(t, c.request, &c.Facts); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestPlanIsForTheCallersVolumes(t *testing.T) {
	t.Parallel()
	s := history("a s 0").has(Volume{ID: "a", Name: "a", Owner: "ann"},
		Volume{ID: "b", Name: "b", Owner: "bob", Protection: openapi.Protection{Policies: []string{"nightly"}}})
	s.Policies, s.Owns = []openapi.Policy{nightly()}, func(owner string, _ []string) bool { return owner == "ann" }
	r := Request{Action: openapi.RecoveryRestore, Target: "offsite", Of: "all", InPlace: true, At: night(1)}
	if got := summary(t, r, &s.Facts); got != "a@s b:not-chosen" {
		t.Errorf("a tenant gets %s", got)
	}
}

func TestUnfinishedFirstBackupFails(t *testing.T) {
	t.Parallel()
	s := history("a s 0")
	s.Unfinished = history("b s 0").Backups
	plan, err := Plan(&Request{Action: openapi.RecoveryRestore, Target: "offsite", Of: "all"}, &s.Facts)
	if err != nil || len(plan.Items) != 2 || plan.Items[1].State != openapi.VerdictFailed {
		t.Errorf("got %+v and %v, want b to fail", plan, err)
	}
}

func TestNewStandbysMeetNamesakes(t *testing.T) {
	t.Parallel()
	s := history("old s 1438 name=v", "new t 1439 name=v", "a t 1439 partners=b", "b t 1439 partners=a")
	s.has(Volume{ID: "x", Name: "v", Protection: openapi.Protection{Standby: true, Series: "old"}})
	s.has(grouped("own", false))
	s.Policies = []openapi.Policy{{Name: "mirror", EverySeconds: 60, Backup: "offsite"}}
	plan, err := Plan(&Request{Action: openapi.RecoveryFollow, Of: "all", Policy: "mirror"}, &s.Facts)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, v := range plan.Items {
		got = append(got, fmt.Sprint(v.Volume, " ", v.State, " ", v.Together))
	}
	want := []string{"a planned vm-aaaa", "b planned vm-aaaa", "v exists ", "v-new planned "}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStandbysKeepTheirPolicies(t *testing.T) {
	t.Parallel()
	s := history("a s 1439 name=v", "b t 1439 name=v cluster=bbbb", "old s 0")
	s.Policies = []openapi.Policy{{Name: "mirror", EverySeconds: 60, Backup: "offsite"}}
	s.Backups[0].Spec.Policies = []string{"nightly", "tape"}
	s.Backups[0].Policies = &[]openapi.Policy{nightly(), {Name: "tape", Backup: "vault", Default: true}}
	plan, err := Plan(&Request{Action: openapi.RecoveryFollow, Of: "all", Policy: "mirror"}, &s.Facts)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, v := range plan.Items {
		got = append(got, fmt.Sprint(v.Volume, " ", v.State, v.Policies))
	}
	for _, p := range plan.Policies {
		got = append(got, fmt.Sprint(p.Name, " ", p.Default))
	}
	want := []string{
		"old skipped[]", "v-a planned[mirror nightly]", "v-b planned[mirror]", "nightly false", "tape false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// standby has followed with an agent of 0.11.0, which records nothing of the primary.
func standby(name, together, owner string, nights ...int) Volume {
	v := Volume{ID: name, Name: name, Owner: owner}
	v.Protection = openapi.Protection{Standby: true, Together: together, Policies: []string{"nightly"}}
	for _, n := range nights {
		v.Snapshots = append(v.Snapshots, (&disk{id: name}).snapshot(n))
	}
	return v
}

func TestPromotionWithoutRecordsOfThePrimaries(t *testing.T) {
	t.Parallel()
	written := standby("written", "vm2", "ann", 8, 9)
	written.IsWritten = true
	f := &Facts{Policies: []openapi.Policy{nightly()}, Volumes: []Volume{
		standby("a", "vm", "ann", 1, 8, 9), standby("b", "vm", "ann", 1, 8), standby("gone", "vm", "ann", 1),
		standby("other", "vm", "bob", 9), written, standby("beside", "vm2", "ann", 8), local("plain"),
	}}
	const rest = "other@09 plain:no-backup written@!"
	for want, r := range map[string]Request{
		"a:large-step-back b:large-step-back beside@! gone:large-step-back " + rest: {},
		"a@01 b@01 beside@! gone@01 " + rest:                                        {MaxStepBackSeconds: 8 * 86400},
		"a@08 b@08 beside@! gone:excepted " + rest:                                  {Except: []string{"gone"}},
	} {
		r.Action, r.Of, r.Force = openapi.RecoveryPromote, "all", true
		days := strings.NewReplacer("auto:nightly:202701", "", "T020000Z", "")
		if got := days.Replace(summary(t, r, f)); got != want {
			t.Errorf("%+v:\n got %s\nwant %s", r, got, want)
		}
	}
}

// During a split, both sites take snapshots of the same names, and only one disk of the guest has given way.
func TestPromotionOfDisksFromTwoSites(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		site, want string
		nights     []int
	}{
		{"first", "a@09 b@09", []int{8, 9}},
		{"second", "a:no-common-moment b:no-common-moment", []int{8, 9}},
		{"second", "a:no-common-moment b:no-common-moment", []int{8}},
	} {
		f := &Facts{Volumes: []Volume{standby("a", "vm", "ann", 8, 9), standby("b", "vm", "ann", c.nights...)}}
		f.Policies = []openapi.Policy{nightly()}
		for i, site := range []string{"first", c.site} {
			v := &f.Volumes[i]
			v.Protection.Primary = &openapi.FollowedPrimary{
				Snapshot: v.Snapshots[len(v.Snapshots)-1].Name, Together: "vm", ClusterID: site,
			}
		}
		r := Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}
		got := strings.NewReplacer("auto:nightly:202701", "", "T020000Z", "").Replace(summary(t, r, f))
		if got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// switched is a standby with snapshots "NAME:MINUTE"; those that begin with a + are imported. A spare name is for a
// second copy of one snapshot, unless it ends with an f.
func switched(name string, snapshots ...string) Volume {
	v := standby(name, "vm", "ann")
	for _, text := range snapshots {
		s, minute := Snapshot{ID: uuid.New()}, 0
		rest, isImported := strings.CutPrefix(text, "+")
		if s.Name = rest; isImported {
			s.ID = imported.CopyOf(s.ID)
		}
		isCopy := func(o Snapshot) bool { return o.Name == originalName(rest) && !strings.HasSuffix(rest, "f") }
		if i := slices.IndexFunc(v.Snapshots, isCopy); i >= 0 {
			s.ID = v.Snapshots[i].ID
		}
		_, _ = fmt.Sscan(rest[strings.LastIndex(rest, ":")+1:], &minute) // a wrong text fails its case
		s.Time = night(1).Add(time.Duration(minute) * time.Minute)
		v.Snapshots = append(v.Snapshots, s)
	}
	v.Protection.Primary = &openapi.FollowedPrimary{
		Followed: identityOf(v.Snapshots[0]), Snapshot: v.Snapshots[len(v.Snapshots)-1].Name, Together: "vm",
	}
	return v
}

func TestForcedFailback(t *testing.T) {
	t.Parallel()
	for want, volumes := range map[string][]Volume{
		"a@demoted:0 b@demoted:1": {switched("a", "demoted:0", "+s:9"), switched("b", "demoted:1")},
		"a@promoted:2 b@promoted:3": {
			switched("a", "demoted:0", "+promoted:2", "+demoted:9"), switched("b", "demoted:1", "+promoted:3"),
		},
		"a:no-common-moment b:no-common-moment": { // a would lose writes of its own
			switched("a", "+s:0", "promoted:1", "demoted:9"), switched("b", "+s:0"),
		},
		"a@s:1:0123abcd b@s:1:4567abcd": { // both have given a drill up, and imported the snapshot again
			switched("a", "+s:1", "promoted:2", "demoted:3", "+s:1:0123abcd"),
			switched("b", "+s:1", "promoted:2", "demoted:3", "+s:1:4567abcd"),
		},
		"a@s:1 b@s:1:4567abcd": {
			switched("a", "+s:1", "promoted:2", "demoted:3", "+t:5"),
			switched("b", "+s:1", "promoted:2", "demoted:3", "+s:1:4567abcd"),
		},
		"a@s:0 b@s:0": {switched("a", "+s:0", "+s:0:0000000f"), switched("b", "+s:0")}, // the name was used again
		"a@! b@!":     {switched("a", "+s:0", "+t:1", "promoted:2"), switched("b", "+s:0", "+t:1")},
	} {
		r := Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}
		if got := summary(t, r, &Facts{Volumes: volumes}); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		r.Force = false
		if plan, _ := Plan(&r, &Facts{Volumes: volumes}); plan.Items[0].Group != plan.Items[1].Group {
			t.Errorf("%s: a planned switch has one job for each disk", want)
		}
	}
}

// The guest has gone on to a third site, so the standbys' primary has not followed their own demotion.
func TestForcedFailbackAfterTwoSwitches(t *testing.T) {
	t.Parallel()
	for followed, want := range map[string]string{
		"":                "a@s:0 b@s:0", // the standbys have ended a drill
		"the second site": "a:no-common-moment b:no-common-moment",
	} {
		volumes := []Volume{
			switched("a", "+s:0", "promoted:1", "demoted:2", "+t:8"),
			switched("b", "+s:0", "promoted:1", "demoted:3", "+u:9"),
		}
		for i := range volumes {
			volumes[i].Protection.Primary.Followed = followed
		}
		r := Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}
		if got := summary(t, r, &Facts{Volumes: volumes}); got != want {
			t.Errorf("the primary has followed %q: got %s, want %s", followed, got, want)
		}
	}
}

// An agent of 0.11.0 records nothing of a primary, and a restored etcd may have the record of the demotion.
func TestForcedFailbackWithoutACurrentRecord(t *testing.T) {
	t.Parallel()
	for _, isMissing := range []bool{true, false} {
		volumes := []Volume{
			switched("a", "+s:0", "promoted:1", "demoted:2", "+t:8"),
			switched("b", "+s:0", "promoted:1", "demoted:3", "+u:9"),
		}
		for i := range volumes {
			has := &volumes[i].Protection
			has.Primary = &openapi.FollowedPrimary{Snapshot: volumes[i].Snapshots[2].Name, Together: "vm"}
			if isMissing {
				has.Primary = nil
			}
		}
		r := Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}
		if got, want := summary(t, r, &Facts{Volumes: volumes}), "a:no-common-moment b:no-common-moment"; got != want {
			t.Errorf("the record is missing %v: got %s, want %s", isMissing, got, want)
		}
	}
}

func TestFormerTargetOfSwitchesIsNotChosen(t *testing.T) {
	t.Parallel()
	policies := []openapi.Policy{{Backup: "offsite"}, {Backup: "vault"}}
	for last, want := range map[string]string{"vault": "vault", "former": ""} {
		if got, _ := TargetOfSites(policies, &openapi.Protection{Target: last}); got != want {
			t.Errorf("after a switch through %s: got %q, want %q", last, got, want)
		}
	}
	if got, _ := TargetOfSites(nil, &openapi.Protection{Backups: []openapi.NewestBackup{{Target: "t"}}}); got != "t" {
		t.Errorf("without a policy: got %q, want the target of its backups", got)
	}
}

func TestLongNamesOfSnapshotsDifferAtTheirEnds(t *testing.T) {
	t.Parallel()
	long := "+" + strings.Repeat("p", 58)
	f := &Facts{Volumes: []Volume{switched("a", long+":1", long+":2"), switched("b", long+":1")}}
	f.Volumes[1].Snapshots[0].Name = SpareSnapshot(long[1:] + ":1")
	plan, err := Plan(&Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}, f)
	if err != nil || plan.Items[0].Snapshot != long[1:]+":1" {
		t.Errorf("got %+v, %v; want the snapshot that both have", plan, err)
	}
}

func TestGroupOfOneSiteIsPromotedAlone(t *testing.T) {
	t.Parallel()
	f := &Facts{Volumes: []Volume{standby("a", "vm", "ann", 1), standby("c", SpareName("vm", "cccc"), "ann", 1)}}
	for i, cluster := range []string{"aaaa", "cccc"} {
		f.Volumes[i].Protection.Primary = &openapi.FollowedPrimary{Together: "vm", ClusterID: cluster}
	}
	r := Request{Action: openapi.RecoveryPromote, Of: string(schedule.OfGroup("vm"))}
	if got := summary(t, r, f); got != "a@ c:"+NotChosen {
		t.Errorf("got %s", got)
	}
}

func TestStandbyThatIsBeingImportedTakesNoGroup(t *testing.T) {
	t.Parallel()
	primary := &openapi.FollowedPrimary{Together: "vm", ClusterID: "aaaa", Members: &[]string{"x"}}
	job := openapi.Job{Kind: openapi.JobRestore, Volume: "a", Request: openapi.JobRequest{Standby: true}}
	others := []Volume{grouped("a", false)}
	importing, other := GroupOf(primary, others, []openapi.Job{job}), GroupOf(primary, others, nil)
	if importing != "vm" || other != "vm-aaaa" {
		t.Errorf("got %s beside a standby, and %s beside another guest", importing, other)
	}
}

func TestNewStandbyJoinsItsGuestUnderAnyName(t *testing.T) {
	t.Parallel()
	in := func(together, cluster string) *openapi.FollowedPrimary {
		return &openapi.FollowedPrimary{Together: together, ClusterID: cluster, Members: &[]string{"system"}}
	}
	stranger := grouped("system", false)
	stranger.Protection.Standby = true
	if got := GroupOf(in("other", "aaaa"), []Volume{stranger}, nil); got != "other" {
		t.Errorf("beside a mate that has yet to follow from another guest: got the group %s", got)
	}
	for name, c := range map[string]struct {
		followed *openapi.FollowedPrimary
		want     string
	}{
		"a guest that has switched":    {in("vm-cccccccc", "aaaa"), "vm"},
		"one that has yet to follow":   {nil, "vm"},
		"one that has yet to be moved": {in("vm", "aaaa"), "vm-cccccccc"},
	} {
		mate := grouped("system", false)
		mate.Protection.Standby, mate.Protection.Primary = true, c.followed
		s := history("system s 0 members=new together=vm-cccccccc",
			"new s 0 members=system together=vm-cccccccc").has(mate)
		s.Policies = []openapi.Policy{{Name: "p", Backup: "t", EverySeconds: 86400}}
		plan, err := Plan(&Request{Action: openapi.RecoveryFollow, Policy: "p", Of: "all"}, &s.Facts)
		if err != nil {
			t.Fatal(err)
		}
		if got := plan.Items[0]; got.State != openapi.VerdictPlanned || cmp.Or(got.Together, "vm-cccccccc") != c.want {
			t.Errorf("%s: got %+v, want the group %s", name, got, c.want)
		}
	}
}

func TestStandbyFollowsOnlyAMoveOfItsPrimary(t *testing.T) {
	t.Parallel()
	in := func(together, cluster string, members ...string) *openapi.FollowedPrimary {
		return &openapi.FollowedPrimary{Together: together, ClusterID: cluster, Members: &members}
	}
	pending := in("new", "aaaa")
	pending.MovedFrom = new("vm")
	promotedIn := func(together string) *openapi.FollowedPrimary {
		now := in("new", "bbbb", "x")
		now.PromotedIn = &together
		return now
	}
	for name, c := range map[string]struct {
		before, now *openapi.FollowedPrimary
		together    string
		moves       bool
	}{
		"a move":                     {in("vm", "aaaa"), in("new", "aaaa"), "vm", true},
		"a group of the user":        {in("vm", "aaaa"), in("new", "aaaa"), "own", false},
		"a move that has failed":     {pending, in("new", "aaaa"), "vm", true},
		"a move that has succeeded":  {pending, in("new", "aaaa"), "new", false},
		"the next move":              {pending, in("third", "aaaa"), "new", true},
		"the move back":              {pending, in("vm", "aaaa"), "new", true},
		"the other site's name":      {in("vm", "", "x"), in("vm-12345678", "bbbb", "x"), "vm", false},
		"a choice of the other site": {in("vm", "", "x"), promotedIn("new"), "vm", false},
		"a move with a former mate":  {in("vm", "", "x"), promotedIn("vm"), "vm", true},
		"a move after a switch":      {in("vm", "", "x"), in("new", "bbbb"), "vm", true},
		"a move from the spare name": {in("vm-12345678", "bbbb"), in("new", "bbbb"), "vm", true},
	} {
		if from := MovedFrom(c.before, c.now, c.together); (from != nil) != c.moves {
			t.Errorf("%s: the standby moves: %t", name, from != nil)
		}
	}
}

func TestDeletedDisksTakeNoPlacesOfPresentOnes(t *testing.T) {
	t.Parallel()
	s := history("root last 50 members=")
	for i := range maxGroup {
		s.backUp(fmt.Sprintf("old%d s %[1]d members=root", i))
	}
	plan, err := Plan(&Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range plan.Items {
		if v.WithoutGroup == (v.Series == "root") {
			t.Errorf("%s: without a group: %t; %s", v.Series, v.WithoutGroup, v.Detail)
		}
	}

	s.Backups[1].Spec.Owner = "bob"
	plan, err = Plan(&Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if err != nil || slices.ContainsFunc(plan.Items, func(v openapi.Verdict) bool { return v.WithoutGroup }) {
		t.Errorf("another owner's disk takes a place in the group: %v", err)
	}
}

func TestStandbyOfAFormerVolumeIsNotPromotedUnderItsName(t *testing.T) {
	t.Parallel()
	// follower has followed a backup of night n, in which its primary at the site had the name.
	follower := func(series, here, there, site string, n int) Volume {
		v := standby(here, "", "ann", n)
		v.Protection.Series = series
		v.Protection.Primary = &openapi.FollowedPrimary{Name: there, ClusterID: site}
		v.Protection.Backups = []openapi.NewestBackup{{TakenAt: new(night(n))}}
		return v
	}
	promoted := func(v Volume) Volume {
		v.Protection.Standby, v.Protection.Backups = false, []openapi.NewestBackup{{Snapshot: Promoted}}
		return v
	}
	deleted, renamed := follower("old", "v", "v", "A", 1), follower("old", "v", "retired", "A", 2)
	successor := follower("new", "next", "v", "A", 2)
	since := func(n int) Volume { // it was promoted with the backup of night n, and has made its own since
		v := follower("new", "next", "v", "A", 9)
		v.Protection.Standby, v.Protection.Primary.Snapshot = false, schedule.SnapshotName("nightly", night(n))
		return v
	}
	begun := func(n int, origins ...string) Volume {
		v := follower("new", "v-new", "v", "B", 2)
		v.Protection.Primary.RestoredFrom, v.Protection.Primary.FirstBackupAt = origins, night(n)
		return v
	}
	drill, beside := promoted(deleted), follower("old", "v-old", "v", "A", 2)
	drill.Protection.Policies, drill.Protection.Backups = nil, []openapi.NewestBackup{{}}
	putBack := follower("new", "v-new", "v", "A", 0) // it was restored from an older backup in night 2
	putBack.Protection.Primary.FirstBackupAt = night(2)
	unrecorded := deleted // it has followed last with an agent of 0.11.0
	unrecorded.Protection.Primary = nil
	for name, c := range map[string]struct {
		one, other Volume
		want       string
	}{
		"deleted and made again": {deleted, follower("new", "v-new", "v", "A", 2), "new@! old:name-taken"},
		"both renamed":           {renamed, successor, "new@! old:name-taken"},
		"renamed at the last":    {promoted(renamed), promoted(successor), "new:present old:name-taken"},
		"swapped":                {renamed, follower("new", "retired", "v", "A", 2), "new:name-taken old:name-taken"},
		"renamed here, too":      {follower("old", "u", "v", "A", 1), follower("new", "v", "v", "A", 2), "new@ old@!"},
		"only renamed":           {follower("old", "v", "w", "A", 2), follower("x", "x", "x", "A", 2), "old@! x@"},
		"of two sites":           {deleted, follower("new", "v-new", "v", "B", 2), "new@! old@"},
		"of a rebuilt site":      {deleted, begun(2, "old"), "new@! old:name-taken"},
		"rebuilt from elsewhere": {deleted, begun(2), "new@! old:name-taken"},
		"of a site of 0.11.0":    {follower("old", "v", "v", "", 1), begun(2), "new@! old:name-taken"},
		"without a record":       {unrecorded, begun(2), "new@! old:name-taken"},
		"a drill under the name": {drill, beside, "old:name-taken old@!"},
		"put back":               {deleted, putBack, "new@! old:name-taken"},
		"of two working sites":   {deleted, begun(0), "new@! old@"},
		"of a copy for a test":   {deleted, begun(0, "old"), "new@! old:two-sites"},
		"repeated later":         {deleted, since(2), "new:present old:name-taken"},
		"an older namesake":      {deleted, since(0), "new:present old@"},
		"an old record":          {renamed, since(-9), "new:present old@!"},
		"a second standby":       {deleted, follower("old", "drill", "v", "A", 2), "old:spare old@"},
		"on its way home":        {follower("a", "v", "v-a", "A", 2), follower("b", "v-b", "v", "A", 2), "a@ b@!"},
	} {
		f := &Facts{Volumes: []Volume{c.one, c.other}}
		if got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all"}, f); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestBackupWithoutAClusterMayBeOurs(t *testing.T) {
	t.Parallel()
	f := &history("a s 0 name=v cluster=", "b t 5 name=v cluster=bbbb").Facts
	cases := map[string]time.Time{"a:ambiguous b:ambiguous": night(0), "a:namesake b:two-sites": night(2)}
	for want, createdAt := range cases {
		f.CreatedAt = createdAt
		if got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, f); got != want {
			t.Errorf("a cluster of %v gets %s, want %s", createdAt, got, want)
		}
	}
}

func TestPromotionMeetsAUsersJob(t *testing.T) {
	t.Parallel()
	f := &Facts{
		Volumes: []Volume{switched("a", "+s:0"), switched("b", "+s:0")},
		Jobs:    []openapi.Job{{JobID: "j", Kind: openapi.JobFollow, Volume: "a"}},
	}
	for force, want := range map[bool]string{false: "a:in-use b:group-blocked", true: "a@s:0 b@s:0"} {
		if got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all", Force: force}, f); got != want {
			t.Errorf("with force %t: got %s, want %s", force, got, want)
		}
	}
}

func TestDemotionLeavesAGuestInUseAlone(t *testing.T) {
	t.Parallel()
	f := &Facts{Volumes: []Volume{grouped("a", false), grouped("b", false), local("c")}}
	for i := range f.Volumes {
		f.Volumes[i].Protection.Backups, f.Volumes[i].IsInUse = []openapi.NewestBackup{{Target: "offsite"}}, i == 1
	}
	r := Request{Action: openapi.RecoveryDemote, Of: "all", Target: "offsite"}
	if got := summary(t, r, f); got != "a:group-blocked b:in-use c@" {
		t.Errorf("got %s", got)
	}
}

// The job's lock would refuse the disk, after the other disks had become standbys.
func TestDemotionLeavesAGuestWithALostGatewayAlone(t *testing.T) {
	t.Parallel()
	for want, lost := range map[string]*openapi.LostGateway{"a@ b@": nil, "a:group-blocked b:in-use": {Host: "h1"}} {
		v := openapi.Volume{Hosts: []openapi.VolumeHost{{Host: "h1"}}, LostGateway: lost}
		f := &Facts{Volumes: []Volume{grouped("a", false), grouped("b", false)}}
		f.Volumes[1].GuestHost = VolumeOf(&v).GuestHost
		for i := range f.Volumes {
			f.Volumes[i].Protection.Backups = []openapi.NewestBackup{{Target: "offsite"}}
		}
		if got := summary(t, Request{Action: openapi.RecoveryDemote, Of: "all", Target: "offsite"}, f); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRestoreToATimeTakesNoLateSnapshot(t *testing.T) {
	t.Parallel()
	f := &history("a s 0", "a t 10").Facts
	f.Backups[1].SnapshotAt = night(1).Add(12 * time.Minute)
	for minute, want := range map[time.Duration]string{9: "a@s", 10: "a@t", 11: "a@s", 12: "a@t"} {
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", At: night(1).Add(minute * time.Minute)}
		if got := summary(t, r, f); got != want {
			t.Errorf("at minute %d: got %s, want %s", minute, got, want)
		}
	}
}

// A script takes its snapshots under one name, and its second run has backed up only one disk.
func TestSnapshotsOfOneNameAreDifferentMoments(t *testing.T) {
	t.Parallel()
	f := &history("a s 0 members=b", "a s 5 members=b", "b s 0 members=a").Facts
	plan, err := Plan(&Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, f)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range plan.Items {
		if v.State != openapi.VerdictPlanned || !v.TakenAt.Equal(night(1)) {
			t.Errorf("%s is %s for %v, want the first moment", v.Volume, v.State, v.TakenAt)
		}
	}
}

// Disk b has stalled right after the nightly backup, although the guest is mirrored each minute.
func TestStepBackIsLimitedByTheGuestsQuickerPolicy(t *testing.T) {
	t.Parallel()
	nightly, mirror := nightly(), openapi.Policy{Name: "mirror", EverySeconds: 60}
	const common, later = "auto:nightly:20270101T020000Z", "auto:mirror:20270101T120000Z"
	for want, ofB := range map[string][]openapi.Policy{
		"a:large-step-back b:large-step-back": {nightly, mirror}, "a@" + common + " b@" + common: {nightly},
	} {
		f := &history("a "+common+" 0 partners=b", "a "+later+" 600 members=b", "b "+common+" 0 partners=a").Facts
		f.Backups[1].Policies, f.Backups[2].Policies = &[]openapi.Policy{nightly, mirror}, &ofB
		if got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, f); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// Disk a has moved to a quicker policy, and b has stayed behind.
func TestFormerPolicyPermitsNoStepBack(t *testing.T) {
	t.Parallel()
	mirror := openapi.Policy{Name: "mirror", EverySeconds: 60}
	const common, later = "auto:nightly:20270101T020000Z", "auto:mirror:20270101T120000Z"
	const want = "a:large-step-back b:large-step-back"
	f := &history("a "+common+" 0 partners=b", "a "+later+" 600 members=b", "b "+common+" 0 partners=a").Facts
	f.Backups[1].Policies, f.Backups[2].Policies = &[]openapi.Policy{mirror}, &[]openapi.Policy{nightly()}
	if got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, f); got != want {
		t.Errorf("the restore: got %s, want %s", got, want)
	}
	f.Backups[1].Snapshot, f.Backups[1].Policies = "by-hand", nil
	if got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, f); got != want {
		t.Errorf("without any policy: got %s, want %s", got, want)
	}

	standby := func(name, member, policy string, snapshots ...string) Volume {
		v := grouped(name, false)
		v.Protection.Standby, v.Protection.Policies = true, []string{"nightly"}
		for _, snapshot := range snapshots {
			v.Snapshots = append(v.Snapshots, Snapshot{ID: imported.CopyOf(uuid.UUID{1}), Name: snapshot})
			v.Protection.Primary = &openapi.FollowedPrimary{
				Snapshot: snapshot, Together: "vm", Members: &[]string{member}, Policies: []string{policy},
			}
		}
		return v
	}
	f = &Facts{Policies: []openapi.Policy{mirror, nightly()}}
	f.Volumes = []Volume{standby("a", "b", "mirror", common, later), standby("b", "a", "nightly", common)}
	if got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}, f); got != want {
		t.Errorf("the failover: got %s, want %s", got, want)
	}
	f.Volumes[0].Protection.Primary.Policies, f.Volumes[1].Protection.Primary.Policies = nil, nil
	got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}, f)
	if strings.Contains(got, "large-step-back") {
		t.Errorf("backups that list no policies: got %s, want the usual lag of the common policy", got)
	}
}

func TestRestoreNamesACopyOfAnotherMoment(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		copied, last int // nights
		want         string
	}{{2, 2, "a:present"}, {1, 1, "a:present"}, {1, 2, "a:other-moment"}, {2, 1, "a:other-moment"}} {
		d, s := &disk{id: "a"}, history()
		for n := 1; n <= 2; n++ {
			s.backUp(fmt.Sprint("a ", d.snapshot(n).Name, " ", (n-1)*24*60))
			s.Backups[n-1].Identity = identityOf(d.snapshot(n))
		}
		s.has(Volume{ID: "copy", Name: "a", Snapshots: []Snapshot{d.snapshot(c.copied)}})
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", At: night(c.last).Add(time.Hour)}
		if got := summary(t, r, &s.Facts); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// Disk a was restored from the second night, and then in place from the first.
func TestCopyThatWasRestoredInPlaceGivesNoMoment(t *testing.T) {
	t.Parallel()
	s := history()
	for _, pair := range [][2]string{{"a", "b"}, {"b", "a"}} {
		for n := 1; n <= 2; n++ {
			snapshot := (&disk{id: pair[0]}).snapshot(n)
			s.backUp(fmt.Sprint(pair[0], " ", snapshot.Name, " ", (n-1)*24*60, " partners=", pair[1]))
			s.Backups[len(s.Backups)-1].Identity = identityOf(snapshot)
		}
	}
	s.has(Volume{ID: "copy", Name: "a", Snapshots: []Snapshot{(&disk{id: "a"}).snapshot(2), {Name: BeforeRestore}}})
	for at, reason := range map[time.Time]string{{}: present, night(1): otherMoment} {
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", At: at}
		if got := summary(t, r, &s.Facts); got != "a:"+reason+" b:other-moment" {
			t.Errorf("at %v: got %s", at, got)
		}
	}
}

func TestDiscardOfManyVolumesTakesOnlySplitGuests(t *testing.T) {
	t.Parallel()
	f := &Facts{Volumes: []Volume{grouped("a", false), grouped("b", false), local("drill"), local("whole")}}
	for i := range f.Volumes {
		f.Volumes[i].Protection.Backups = []openapi.NewestBackup{{Target: "offsite"}}
	}
	f.Volumes[0].Protection.Split, f.Volumes[2].Protection.Followed = "both were written", "0123"
	r := Request{Action: openapi.RecoveryDemote, Of: "all", Target: "offsite", Discard: true}
	if got := summary(t, r, f); got != "a@ b@! drill@ whole:no-split" {
		t.Errorf("got %s", got)
	}
}

func TestVolumeWhoseNameAnotherOwnerHasGotFails(t *testing.T) {
	t.Parallel()
	f := &history("a s 0 name=db", "b t 5 name=db").Facts
	f.Backups[1].Spec.Owner = "bob"
	for of, want := range map[string]string{"owner:ann": "a:name-taken b:not-chosen", "all": "a:namesake b@t"} {
		if got := summary(t, Request{Action: openapi.RecoveryRestore, Of: of, Target: "t"}, f); got != want {
			t.Errorf("of %s: got %s, want %s", of, got, want)
		}
	}
}

// The second site was promoted by force, and has backed up only disk a.
func TestGuestThatASecondSiteHasBackedUpInPart(t *testing.T) {
	t.Parallel()
	f := &history("a s 0 partners=b", "a t 5 members=b writer=x cluster=bbbb forced=as", "b s 0 partners=a").Facts
	for _, c := range []struct {
		r    Request
		want string
	}{
		{Request{}, "a:two-sites b:group-blocked"},
		{Request{OfCluster: "aaaa"}, "a@s! b@s"},
		{Request{OfCluster: "bbbb"}, "a@t! b:no-backup"},
		{Request{OfCluster: "bbbb", Except: []string{"b"}}, "a@t! b:other-cluster"},
	} {
		c.r.Action, c.r.Of, c.r.Target = openapi.RecoveryRestore, "all", "t"
		if got := summary(t, c.r, f); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.r, got, c.want)
		}
	}
}

// Two teams call their groups vm, and the hosts serve the volumes of both.
func TestGroupsOfOneNameAreOneGuestOnlyWithACommonParty(t *testing.T) {
	t.Parallel()
	wants := map[string]string{"team-b": "a@s! b:not-chosen", "gateways": "a:group-blocked b:not-chosen"}
	for party, want := range wants {
		s := history("a s 0 members=")
		for _, v := range []Volume{{ID: "a", Name: "a", Owner: "ann"}, {ID: "b", Name: "b", Owner: "bob"}} {
			v.Groups = []string{"gateways", "team-" + v.ID}
			v.Protection = openapi.Protection{Together: "vm", Parties: &[]string{party}}
			if v.ID == "a" {
				v.Protection.Parties = &v.Groups
			}
			s.has(v)
		}
		r := Request{Action: openapi.RecoveryRestore, Of: "owner:ann", Target: "t", InPlace: true, At: night(2)}
		if got := summary(t, r, &s.Facts); got != want {
			t.Errorf("with the party %s: got %s, want %s", party, got, want)
		}
	}
}

func TestFormerOwnersCopyGetsNoLaterBackup(t *testing.T) {
	t.Parallel()
	hosts := []string{"gateways"}
	for owner, want := range map[string]string{"ann": "a@auto:nightly:20270102T020000Z", "bob": "a:name-taken"} {
		d, s := &disk{id: "a"}, history()
		for n := 1; n <= 2; n++ {
			s.backUp(fmt.Sprint("a ", d.snapshot(n).Name, " ", (n-1)*24*60))
			s.Backups[n-1].Identity, s.Backups[n-1].Spec.Groups = identityOf(d.snapshot(n)), hosts
		}
		s.has(Volume{ID: "copy", Name: "a", Owner: owner, Groups: hosts, Snapshots: []Snapshot{d.snapshot(1)}})
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", InPlace: true, At: night(2)}
		if got := summary(t, r, &s.Facts); got != want {
			t.Errorf("a copy of %s: got %s, want %s", owner, got, want)
		}
		s.Owns = func(o string, groups []string) bool { return o == owner || len(groups) > 0 }
		if got := summary(t, r, &s.Facts); !strings.HasPrefix(got, "a@") {
			t.Errorf("%s may read the backups, but got %s for its own copy", owner, got)
		}
	}
}

func TestNoStepBackForADiskThatStays(t *testing.T) {
	t.Parallel()
	f := &history("a s 0 partners=b", "a t 5 members=b", "b s 0 partners=a").has(grouped("b", false)).Facts
	for want, except := range map[string][]string{"a:group-blocked b:present": nil, "a@t b:excepted": {"b"}} {
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", Except: except}
		if got := summary(t, r, f); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestStepBackToTheDiskOfAStandby(t *testing.T) {
	t.Parallel()
	f := &history("a s 0 partners=b", "a t 5 members=b", "b s 0 partners=a").has(grouped("b", false)).Facts
	r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", MaxStepBackSeconds: 3600}
	if got := summary(t, r, f); !strings.HasPrefix(got, "a@s") {
		t.Errorf("with consent: got %s, want a@s", got)
	}
	r.MaxStepBackSeconds, f.Backups[2].Identity, f.Volumes[0].Protection.Followed = 0, "b-s", "b-s"
	f.Volumes[0].Protection.Standby = true
	if got := summary(t, r, f); !strings.HasPrefix(got, "a@s ") {
		t.Errorf("beside a standby of that moment: got %s, want a@s without a warning", got)
	}
}

func TestGroupOfSeveralOwnersIsAmbiguous(t *testing.T) {
	t.Parallel()
	s := history("a s 0 members=", "b s 0 members=")
	for _, id := range []string{"a", "b"} {
		v := grouped(id, false)
		v.Owner, v.Protection.Backups = "owner-of-"+id, []openapi.NewestBackup{{Target: "t"}}
		s.has(v)
	}
	for _, r := range []Request{
		{Action: openapi.RecoveryRestore, InPlace: true, At: night(2)}, {Action: openapi.RecoveryDemote},
	} {
		r.Of, r.Target = "group:vm", "t"
		if got := summary(t, r, &s.Facts); got != "a:ambiguous b:ambiguous" {
			t.Errorf("%s: got %s, want both to be ambiguous", r.Action, got)
		}
		all := r
		all.SeveralOwners = true
		if got := summary(t, all, &s.Facts); strings.Count(got, "! ") != 1 || !strings.HasSuffix(got, "!") {
			t.Errorf("%s for several owners: got %s, want both with a warning", r.Action, got)
		}
		r.Except = []string{"b"}
		if got := summary(t, r, &s.Facts); strings.Contains(got, "ambiguous") {
			t.Errorf("%s without b: got %s", r.Action, got)
		}
	}
}

func TestDeletedGuestOfAnotherOwnerIsAmbiguous(t *testing.T) {
	t.Parallel()
	s := history("deleted s 0 members=", "b s 0 members=").has(grouped("b", false))
	s.Backups[1].Spec.Owner, s.Volumes[0].Owner = "bob", "bob"
	r := Request{Action: openapi.RecoveryRestore, InPlace: true, At: night(2), Of: "group:vm", Target: "t"}
	if got := summary(t, r, &s.Facts); got != "b:ambiguous deleted:ambiguous" {
		t.Errorf("got %s, want both to be ambiguous", got)
	}
}

// The volume v was a standby of the series old, and was promoted in cluster bbbb. This cluster has adopted it.
func TestAdoptedFormerStandbyHasTheBackupsOfBothSeries(t *testing.T) {
	t.Parallel()
	s := history("old s 0 name=v", "old t 10 name=v writer=v cluster=bbbb", "v u 20 cluster=cccc").has(local("v"))
	for minute, want := range map[time.Duration]string{15: "old@t v:namesake", 25: "old:namesake v@u"} {
		r := Request{Action: openapi.RecoveryRestore, Of: "all", InPlace: true, At: night(1).Add(minute * time.Minute)}
		if got := strings.ReplaceAll(summary(t, r, &s.Facts), "!", ""); got != want {
			t.Errorf("minute %d: got %s, want %s", minute, got, want)
		}
	}
	s.ClusterID, s.Volumes = "dddd", nil
	if got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all"}, &s.Facts); got != "old:namesake v@u" {
		t.Errorf("in a new cluster: got %s", got)
	}
}

func TestRetiredDiskIsNoPartOfItsFormerGuest(t *testing.T) {
	t.Parallel()
	s := history("retired s 0 members=", "new t 10 members=").has(local("retired"), grouped("new", false))
	r := Request{Action: openapi.RecoveryRestore, InPlace: true, At: night(1).Add(time.Hour), Of: "group:vm"}
	if got := summary(t, r, &s.Facts); got != "new@t retired:not-chosen" {
		t.Errorf("got %s, want only the new disk", got)
	}

	for i, host := range []string{"h1", "h2"} {
		s.Backups[i].Spec.Owner, s.Backups[i].Spec.Groups = host, []string{"pve"}
		s.Volumes[i].Owner, s.Volumes[i].Groups = host, []string{"pve"}
	}
	if got := summary(t, r, &s.Facts); got != "new@t retired:not-chosen" {
		t.Errorf("with a new disk of another host: got %s", got)
	}
	s.Volumes = s.Volumes[1:]
	if got := summary(t, r, &s.Facts); !strings.HasPrefix(got, "new@t retired@s!") {
		t.Errorf("with a deleted disk: got %s, want it with a warning", got)
	}
}

func TestFormerGroupOfAnotherOwnerIsAmbiguous(t *testing.T) {
	t.Parallel()
	s := history("a s 0 members=", "b s 0 members=")
	for id, together := range map[string]string{"a": "vm", "b": "web"} {
		s.has(Volume{ID: id, Name: id, Owner: "owner-of-" + id, Protection: openapi.Protection{Together: together}})
	}
	r := Request{Action: openapi.RecoveryRestore, InPlace: true, At: night(2), Of: "group:vm", Target: "t"}
	if got := summary(t, r, &s.Facts); got != "a:ambiguous b:ambiguous" {
		t.Errorf("in place: got %s, want both to be ambiguous", got)
	}

	s = history()
	for _, id := range []string{"a", "b"} {
		v := standby(id, SpareName("vm", "aaaa"), "owner-of-"+id, 1)
		v.Protection.Primary = &openapi.FollowedPrimary{Together: "vm", ClusterID: "aaaa", Members: &[]string{}}
		s.has(v)
	}
	r = Request{Action: openapi.RecoveryPromote, Force: true, Of: "group:vm"}
	if got := summary(t, r, &s.Facts); got != "a:ambiguous b:ambiguous" {
		t.Errorf("standbys: got %s, want both to be ambiguous", got)
	}
}

func TestChoiceByOwnerSwitchesNoPartOfAGuest(t *testing.T) {
	t.Parallel()
	for _, r := range []Request{{Action: openapi.RecoveryDemote}, {Action: openapi.RecoveryPromote, Force: true}} {
		f := &Facts{Volumes: []Volume{standby("a", "vm", "h1", 1, 2), standby("b", "vm", "h2", 1)}}
		for i := range f.Volumes {
			v := &f.Volumes[i]
			v.Groups, v.Protection.Standby = []string{"gateways"}, r.Force
			v.Protection.Backups = []openapi.NewestBackup{{Target: "t"}}
		}
		r.Of, r.Target = "owner:h1", "t"
		if got := summary(t, r, f); got != "a:group-blocked b:not-chosen" {
			t.Errorf("%s: got %s", r.Action, got)
		}
		r.Except = []string{"b"}
		if got := summary(t, r, f); !strings.HasPrefix(got, "a@") {
			t.Errorf("%s without b: got %s", r.Action, got)
		}
	}
}

func TestChoiceByOwnerPromotesNoPartOfThePrimarysGuest(t *testing.T) {
	t.Parallel()
	f := &Facts{Volumes: []Volume{standby("a", "vm", "h1", 1), standby("b", "vm", "h2", 1)}}
	f.Volumes[0].Protection.Primary = &openapi.FollowedPrimary{Together: "vm", Members: &[]string{"b"}}
	r := Request{Action: openapi.RecoveryPromote, Force: true, Of: "owner:h1"}
	if got := summary(t, r, f); got != "a:group-blocked b:not-chosen" {
		t.Errorf("got %s", got)
	}
}

// The disk log shares only its owner with system, which shares a party with data.
func TestDiskBelongsToItsGuestThroughAThirdOne(t *testing.T) {
	t.Parallel()
	s := history("log s 0 members=", "system s 0 members=", "data s 0 members=")
	for name, owner := range map[string]string{"log": "h1", "system": "h1", "data": "h2"} {
		v := grouped(name, false)
		v.Owner, v.Protection.Backups = owner, []openapi.NewestBackup{{Target: "t"}}
		if name != "log" {
			v.Groups = []string{"shop"}
		}
		s.has(v)
	}
	r := Request{Action: openapi.RecoveryDemote, Of: "owner:h1", Target: "t"}
	if got := summary(t, r, &s.Facts); got != "data:not-chosen log:group-blocked system:group-blocked" {
		t.Errorf("a demotion: got %s", got)
	}
	r.Action, r.InPlace, r.At, r.Except = openapi.RecoveryRestore, true, night(2), []string{"system"}
	if got := summary(t, r, &s.Facts); got != "data:not-chosen log:group-blocked system:excepted" {
		t.Errorf("a restore in place: got %s", got)
	}
	for i := range s.Volumes {
		s.Volumes[i].Protection.Standby = true
	}
	r = Request{Action: openapi.RecoveryPromote, Of: "owner:h1", Force: true}
	if got := summary(t, r, &s.Facts); got != "data:not-chosen log:group-blocked system:group-blocked" {
		t.Errorf("a promotion: got %s", got)
	}
}

func TestRestoreWarnsOfAWeakerPolicy(t *testing.T) {
	t.Parallel()
	former := openapi.Policy{Name: "nightly", EverySeconds: 86400, KeepDaily: 30, Backup: "offsite"}
	for _, c := range []struct {
		own  openapi.Policy
		want string
	}{
		{openapi.Policy{EverySeconds: 3600, KeepDaily: 31, Backup: "nas"}, "a@s"},
		{openapi.Policy{EverySeconds: 86400, KeepDaily: 30}, "a@s!"},
		{openapi.Policy{EverySeconds: 86400, KeepDaily: 2, Backup: "offsite"}, "a@s!"},
	} {
		f := &history("a s 0").Facts
		f.Backups[0].Spec.Policies, f.Backups[0].Policies = []string{former.Name}, &[]openapi.Policy{former}
		c.own.Name = former.Name
		f.Policies = []openapi.Policy{c.own}
		if got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, f); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.own, got, c.want)
		}
	}
}

func TestDemotionLeavesAGuestWithTwoTargetsAlone(t *testing.T) {
	t.Parallel()
	f := &Facts{Volumes: []Volume{grouped("a", false), grouped("b", false), local("c")}}
	f.Policies = []openapi.Policy{{Name: "mirror", Backup: "offsite"}, {Name: "nightly", Backup: "vault"}}
	for i, policies := range [][]string{{"mirror"}, {"mirror", "nightly"}, {"nightly"}} {
		has := &f.Volumes[i].Protection
		has.Backups, has.Policies = []openapi.NewestBackup{{Target: "offsite"}}, policies
	}
	for target, want := range map[string]string{"": "a:group-blocked b:no-target c@", "offsite": "a@ b@ c@!"} {
		r := Request{Action: openapi.RecoveryDemote, Of: "all", Target: target}
		if got := summary(t, r, f); got != want || Check(&r) != nil {
			t.Errorf("with target %q: got %s, %v", target, got, Check(&r))
		}
	}
}

func TestNoRestoreInPlaceOntoHalfADisk(t *testing.T) {
	t.Parallel()
	f := &history("a s 0").Facts
	f.Volumes = []Volume{{ID: f.Backups[0].Series, Name: "a", IsUnfinished: true}}
	if got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", InPlace: true}, f); got != "a:unfinished" {
		t.Errorf("got %s", got)
	}
}

func TestMistypedNamesAreRefused(t *testing.T) {
	t.Parallel()
	f := &history("a s 0", "b s 0 cluster=aabb").Facts
	for _, r := range []Request{{Except: []string{"typo"}}, {OfCluster: "aa"}, {OfCluster: "dd"}} {
		r.Action, r.Of, r.Target = openapi.RecoveryRestore, "all", "offsite"
		if _, err := Plan(&r, f); !errors.As(err, new(*RequestError)) {
			t.Errorf("%+v: got %v, want a refusal", r, err)
		}
	}
}

// BenchmarkPlan has 4000 volumes with 30 backups each, in guests of two, and a name that 1000 volumes have had.
func BenchmarkPlan(b *testing.B) {
	s := history()
	for i := range 4000 {
		for n := range 30 {
			s.backUp(fmt.Sprintf("v%d s%d %[2]d partners=v%d together=vm%d", i, n, i^1, i/2))
		}
	}
	for i := range 1000 {
		s.backUp(fmt.Sprintf("old%d s %[1]d name=again", i))
	}
	s.Policies = []openapi.Policy{nightly()}
	withVolumes := s.Facts
	for i := range 4000 {
		has := openapi.Protection{Together: fmt.Sprint("vm", i/2)}
		name := fmt.Sprint("v", i)
		withVolumes.Volumes = append(withVolumes.Volumes, Volume{ID: name, Name: name, Protection: has})
	}
	for name, r := range map[string]Request{
		"restore":  {Action: openapi.RecoveryRestore},
		"follow":   {Action: openapi.RecoveryFollow, Policy: "nightly"},
		"in place": {Action: openapi.RecoveryRestore, InPlace: true, At: night(2)},
	} {
		b.Run(name, func(b *testing.B) {
			r.Of = "all"
			for b.Loop() {
				if _, err := Plan(&r, map[bool]*Facts{false: &s.Facts, true: &withVolumes}[r.InPlace]); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestAdviceFitsTheUnfinishedImport(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		id, rollbackTo string
		inPlace        bool
		want           string
	}{
		{"a", "unfinished-import", true, "rollback a@unfinished-import`"},
		{"a", "monday", true, "rollback a@monday`"}, // an increment
		{"a", "", true, "repeat the command that was cut off"},
		{"x", "", false, "remove that"},                         // the remains of a restore
		{"x", "unfinished-import", false, "rename that volume"}, // it has data of its own
	} {
		half := &openapi.UnfinishedImport{RollbackTo: c.rollbackTo}
		s := history("a s 0").has(VolumeOf(&openapi.Volume{VolumeID: c.id, Name: "a", UnfinishedImport: half}))
		r := Request{Action: openapi.RecoveryRestore, Target: "t", Of: "all", InPlace: c.inPlace, At: night(2)}
		plan, err := Plan(&r, &s.Facts)
		if err != nil {
			t.Fatal(err)
		}
		if v := plan.Items[0]; v.State != openapi.VerdictFailed || !strings.Contains(v.Detail, c.want) {
			t.Errorf("%+v: it is %s: %s", c, v.State, v.Detail)
		}
	}
}

// Both sites have a guest vm, and mirror it to each other, where its group gets a suffix.
func TestGroupOfTwoSitesMeansOneGuest(t *testing.T) {
	t.Parallel()
	theirs := standby("theirs", "vm-aaaa", "ann", 9)
	theirs.Protection.Primary = &openapi.FollowedPrimary{Together: "vm", ClusterID: "aaaa"}
	switched := &openapi.FollowedPrimary{Together: "vm-cccc", ClusterID: "aaaa"}
	for name, c := range map[string]struct {
		action    openapi.RecoveryAction
		isStandby bool
		primary   *openapi.FollowedPrimary
		want      string
	}{
		"a failover":          {openapi.RecoveryPromote, false, nil, "ours:present theirs@"},
		"a failback":          {openapi.RecoveryPromote, true, switched, "ours@ theirs:not-chosen"},
		"a repeated failback": {openapi.RecoveryPromote, false, switched, "ours:present theirs:not-chosen"},
		"a switch called off": {openapi.RecoveryPromote, true, nil, "ours@ theirs:not-chosen"},
		"a demotion":          {openapi.RecoveryDemote, false, nil, "ours@ theirs:not-chosen"},
	} {
		ours := standby("ours", "vm", "ann", 9)
		has := &ours.Protection
		has.Standby, has.Primary, has.Backups = c.isStandby, c.primary, make([]openapi.NewestBackup, 1)
		has.Backups[0].Snapshot = "s"
		f := &Facts{Policies: []openapi.Policy{nightly()}, Volumes: []Volume{ours, theirs}}
		if got := summary(t, Request{Action: c.action, Of: "group:vm"}, f); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// Remains under a name of their own make no difference to any plan.
func TestRemainsCountAsDeleted(t *testing.T) {
	t.Parallel()
	backedUp := openapi.Protection{Together: "vm", Backups: []openapi.NewestBackup{{Target: "offsite"}}}
	inPlace := Request{Action: openapi.RecoveryRestore, Target: "offsite", InPlace: true, At: night(2)}
	guest := []string{"a s 0 partners=b", "b s 0 partners=a"}
	for what, c := range map[string]struct {
		request Request
		backups []string
		a, b    Volume
	}{
		"a restore":          {Request{Action: openapi.RecoveryRestore}, guest, local("a"), local("b")},
		"a restore in place": {inPlace, guest, grouped("a", false), grouped("b", false)},
		"one without backup": {inPlace, []string{"a s 0"}, local("a"), local("b")},
		"new standbys": {
			Request{Action: openapi.RecoveryFollow, Policy: "mirror"},
			[]string{"c s 1440 partners="},
			local("a"),
			grouped("b", false),
		},
		"a demotion": {
			Request{Action: openapi.RecoveryDemote, Target: "offsite"},
			nil,
			Volume{ID: "a", Name: "a", Protection: backedUp},
			Volume{ID: "b", Protection: backedUp},
		},
		"a failover": {
			Request{Action: openapi.RecoveryPromote, Force: true},
			nil,
			standby("a", "vm", "ann", 1, 9), standby("b", "vm", "ann", 1),
		},
	} {
		c.request.Of = "all"
		planWith := func(volumes ...Volume) string {
			s := history(c.backups...).has(volumes...)
			s.Policies = []openapi.Policy{{Name: "mirror", Backup: "offsite", EverySeconds: 60}}
			return summary(t, c.request, &s.Facts)
		}
		want := planWith(c.a)
		for name, isDeleting := range map[string]bool{
			"renamed": true, schedule.DeletedClaimPrefix + "b": false, "deleted." + c.b.ID: false,
			"pve.deleted." + c.b.ID: false,
		} {
			c.b.Name, c.b.IsDeleting = name, isDeleting
			if got := planWith(c.a, c.b); got != want {
				t.Errorf("%s beside %s: got %s, want %s", what, name, got, want)
			}
		}
	}
}

// An API server reads only the newest backups, so it does not learn the former name of such a disk.
func TestDeletedDiskGetsNoStandby(t *testing.T) {
	t.Parallel()
	for _, r := range []Request{{Action: openapi.RecoveryFollow, Policy: "mirror"}, {Standby: true}} {
		r.Action, r.Of = cmp.Or(r.Action, openapi.RecoveryRestore), "all"
		s := history("a s 0", "b s 0 name=pve.deleted.b")
		s.Policies = []openapi.Policy{{Name: "mirror", Backup: "offsite", EverySeconds: 7 * 86400}}
		if got, want := summary(t, r, &s.Facts), "a@s b:deleted-disk"; got != want {
			t.Errorf("%+v: got %s, want %s", r, got, want)
		}
	}
}

func TestStandbysWithoutACommonPolicyGetWhatARestoreGets(t *testing.T) {
	t.Parallel()
	follower := func(name, member string, minute int, partners ...string) Volume {
		v := standby(name, "vm", "ann", 1)
		v.Snapshots[0].Name = schedule.SnapshotName(name, night(1).Add(time.Duration(minute)*time.Minute))
		v.Protection.Primary = &openapi.FollowedPrimary{
			Snapshot: v.Snapshots[0].Name, Name: name, Together: "vm", Members: &[]string{member}, Partners: partners,
		}
		return v
	}
	const refused = "a:no-common-moment b:no-common-moment"
	for name, c := range map[string]struct {
		b    Volume
		want string
	}{
		"minutes apart": {follower("b", "a", 5), "a@auto:a:20270101T020000Z! b@auto:b:20270101T020500Z!"},
		"hours apart":   {follower("b", "a", 90), refused},
		"partners":      {follower("b", "a", 5, "a"), refused},
	} {
		f := &Facts{Volumes: []Volume{follower("a", "b", 0), c.b}}
		if got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}, f); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}

	f := &history("a auto:x:20270101T020000Z 0 members=b", "b auto:y:20270101T020500Z 5 members=a").Facts
	got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Standby: true, Target: "t"}, f)
	if strings.Count(got, "!") != 2 {
		t.Errorf("got %s, want a warning for each new standby", got)
	}
}

func TestOriginWinsOverACopyWithOnlyItsSnapshot(t *testing.T) {
	t.Parallel()
	for _, copied := range []string{"a", "z"} {
		s := history("m s 0 name=v", copied+" s 0 name=v cluster=bbbb origin=ms")
		s.Backups[1].Identity = "ms"
		got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
		if !strings.Contains(got, "m@s") || !strings.Contains(got, copied+":namesake") {
			t.Errorf("with the copy %s, got %s", copied, got)
		}
	}
}

func TestCopyOfAGroupsOlderMomentSucceedsItsOrigin(t *testing.T) {
	t.Parallel()
	s := history("a s 0 partners=b", "a t 5 partners=b", "b s 0 partners=a",
		"x s 0 name=a partners=y cluster=bbbb origin=as", "x u 9 name=a partners=y cluster=bbbb origin=as",
		"y s 0 name=b partners=x cluster=bbbb origin=bs", "y u 9 name=b partners=x cluster=bbbb origin=bs")
	s.Backups[3].Identity, s.Backups[5].Identity = "as", "bs"
	got := advised(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if want := "?a:other-cluster b:other-cluster x@u y@u"; strings.ReplaceAll(got, "!", "") != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A user who stops a guest, and backs its disks up one after the other, does not expect those of the last night.
func TestStepBackFromBackupsByHandNeedsConsent(t *testing.T) {
	t.Parallel()
	auto := schedule.SnapshotName("nightly", night(1))
	s := history("a "+auto+" 0 partners=b", "a x 600 partners=b", "b "+auto+" 0 partners=a", "b y 601 partners=a")
	for i := range s.Backups {
		s.Backups[i].Policies = &[]openapi.Policy{nightly()}
	}
	for want, isApart := range map[string]bool{"a:large-step-back b:large-step-back": false, "a@x! b@y!": true} {
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", Apart: isApart}
		if got := summary(t, r, &s.Facts); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestSpareIsNoDiskOfTheGuest(t *testing.T) {
	t.Parallel()
	follower := func(name, series, member string, n int) Volume {
		v := standby(name, "vm", "ann", n)
		v.Protection.Series, v.Protection.Followed = series, "x"
		v.Protection.Backups = []openapi.NewestBackup{{Target: "t", Snapshot: v.Snapshots[0].Name}}
		v.Protection.Primary = &openapi.FollowedPrimary{
			Snapshot: v.Snapshots[0].Name, Name: series, Together: "vm", ClusterID: "A",
			Members: &[]string{member}, Partners: []string{member},
		}
		return v
	}
	guest := func(isStandby, areSparesStandbys bool) []Volume {
		all := []Volume{
			follower("copy-a", "a", "b", 0), follower("copy-b", "b", "a", 0),
			follower("a", "a", "b", 1), follower("b", "b", "a", 1),
		}
		for i := range 2 {
			all[i].Protection.Policies, all[i].Protection.Standby = nil, areSparesStandbys
			all[i+2].Protection.Standby = isStandby
		}
		return all
	}
	split := guest(false, false)
	split[0].Protection.Policies = []string{"nightly"}
	twins := guest(true, true)
	twins[0].Protection.Policies, twins[1].Protection.Policies = []string{"nightly"}, []string{"nightly"}
	withSnapshots := guest(true, false)
	withSnapshots[0].Protection.Policies = []string{"local"}
	const promote, demote = openapi.RecoveryPromote, openapi.RecoveryDemote
	for name, c := range map[string]struct {
		volumes []Volume
		request Request
		want    string
	}{
		"a failover after a drill": {
			guest(true, false), Request{Action: promote, Of: "all", Force: true}, "newest newest present present",
		},
		"a drill that takes snapshots": {
			withSnapshots, Request{Action: promote, Of: "all", Force: true}, "newest newest present present",
		},
		"a failover before it": {
			guest(true, true), Request{Action: promote, Of: "all", Force: true}, "newest newest spare spare",
		},
		"a switch with twins": {twins, Request{Action: promote, Of: "all"}, "switches switches spare spare"},
		"the drill": {
			guest(true, true),
			Request{Action: promote, Volumes: []string{"copy-a", "copy-b"}, Force: true},
			"not-chosen not-chosen newest newest",
		},
		"a demotion": {
			guest(false, false), Request{Action: demote, Of: "all", Target: "t"}, "switches switches spare spare",
		},
		"a demotion in a split": {
			split, Request{Action: demote, Of: "all", Target: "t"}, "ambiguous group-blocked ambiguous spare",
		},
		"a demotion by name": {
			guest(false, false),
			Request{Action: demote, Volumes: []string{"copy-a"}},
			"not-chosen not-chosen spare not-chosen",
		},
		"a restore in place": {
			guest(false, false),
			Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", InPlace: true, At: night(1)},
			"newest newest spare spare",
		},
	} {
		s := history("a s 0 partners=b", "b s 0 partners=a").has(c.volumes...)
		s.Policies = []openapi.Policy{{Name: "local"}}
		plan, err := Plan(&c.request, &s.Facts)
		if err != nil {
			t.Fatal(err)
		}
		var reasons []string
		for _, v := range plan.Items {
			if reasons = append(reasons, v.Reason); strings.Contains(fmt.Sprint(v.Warnings), "may not fit") {
				t.Errorf("%s: %s has the warnings %v", name, v.Volume, v.Warnings)
			}
		}
		if got := strings.Join(reasons, " "); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestVolumeThatWasPutBackHasItsName(t *testing.T) {
	t.Parallel()
	s := history("old s 0 name=v", "old attacked 5 name=v", "new s 0 name=v origin=olds")
	s.Backups[2].Identity, s.Backups[2].FirstBackupAt = "olds", night(1).Add(9*time.Minute)
	for want, at := range map[string]time.Time{
		"new@s old:namesake": {}, "new:namesake old@attacked": night(1).Add(7 * time.Minute),
	} {
		got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", At: at}, &s.Facts)
		if strings.ReplaceAll(got, "!", "") != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestLoneDrillIsNotTheRestoredVolume(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		inPlace bool
		want    string
	}{{"drill", false, "v@t"}, {"drill", true, "v:ambiguous v@t"}, {"v", false, "v:name-taken"}} {
		drill := Volume{ID: "d", Name: c.name}
		drill.Protection = openapi.Protection{Series: "v", Followed: "vs", Primary: &openapi.FollowedPrimary{Name: "v"}}
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", InPlace: c.inPlace}
		if c.inPlace {
			r.At = night(1).Add(5 * time.Minute)
		}
		if got := summary(t, r, &history("v s 0", "v t 5").has(drill).Facts); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// A user looks for the last good time, and has first restored an earlier one.
func TestRestoreInPlaceGoesOnToALaterBackupOfTheOrigin(t *testing.T) {
	t.Parallel()
	s := history("a s 0 partners=b", "a t 5 partners=b", "b s 0 partners=a", "b t 5 partners=a",
		"x s 0 name=a partners=y cluster=cccc origin=as", "y s 0 name=b partners=x cluster=cccc origin=bs")
	for i, origin := range map[int]string{4: "as", 5: "bs"} {
		s.Backups[i].Identity, s.Backups[i].FirstBackupAt = origin, night(1).Add(20*time.Minute)
	}
	s.has(Volume{ID: "x", Name: "a"}, Volume{ID: "y", Name: "b"})
	for minute, want := range map[time.Duration]string{
		6: "a@t b@t x:namesake y:namesake", 21: "a:namesake b:namesake x@s y@s",
	} {
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", InPlace: true}
		r.At = night(1).Add(minute * time.Minute)
		if got := summary(t, r, &s.Facts); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestSalvagedCopySucceedsItsOrigin(t *testing.T) {
	t.Parallel()
	s := history("a s 0 name=v", "b t 5 name=v cluster=bbbb origin=other")
	s.Backups[1].Salvaged = SalvagedName("s")
	got := advised(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if want := "?a:other-cluster b@t"; strings.ReplaceAll(got, "!", "") != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The disk data was replaced in minute 20 by a copy of its backup of minute 0.
func TestRestoreInPlaceToATimeBeforeADiskWasReplaced(t *testing.T) {
	t.Parallel()
	s := history("sys s 0 members= cluster=cccc", "sys t 5 members= cluster=cccc",
		"data s 0 origin=formers cluster=cccc").has(grouped("sys", false), grouped("data", false))
	s.Backups[2].Identity, s.Backups[2].FirstBackupAt = "formers", night(1).Add(20*time.Minute)
	r := Request{Action: openapi.RecoveryRestore, Of: "group:vm", Target: "t", InPlace: true}
	r.At = night(1).Add(6 * time.Minute)
	if got, want := summary(t, r, &s.Facts), "data@s! sys@t!"; got != want {
		t.Errorf("without the origin's backups: got %s, want %s", got, want)
	}
	s.backUp("former s 0 cluster=cccc", "former t 5 cluster=cccc")
	if got, want := summary(t, r, &s.Facts), "data:too-young former:not-chosen sys:group-blocked"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestExemptedDiskHoldsNoGuestBack(t *testing.T) {
	t.Parallel()
	first, last := schedule.SnapshotName("p", night(1)), schedule.SnapshotName("p", night(2))
	s := history("sys "+first+" 0 partners=swap", "sys "+last+" 1440 members=swap", "swap "+first+" 0 partners=sys")
	s.Backups[1].BackedUp = &[]string{}
	got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if want := "swap@" + first + "! sys@" + last; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	s = history("sys "+first+" 0 partners=swap", "sys "+last+" 1440 members=swap", "sys own 1450 members=swap",
		"swap "+first+" 0 partners=sys")
	s.Backups[1].BackedUp, s.Backups[2].BackedUp = &[]string{}, &[]string{}
	got = summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if want := "swap@" + first + "! sys@own"; got != want {
		t.Errorf("after a backup by hand: got %s, want %s", got, want)
	}
}

func TestDrillOfAnOlderReleaseIsNoStandby(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"drill": "v@t", "v": "v:name-taken"} {
		drill := standby(name, "", "ann", 1)
		drill.Protection = openapi.Protection{
			Series: "v", Followed: "vs", Backups: []openapi.NewestBackup{{SnapshotID: drill.Snapshots[0].ID.String()}},
		}
		r := Request{Action: openapi.RecoveryRestore, Standby: true, Of: "all", Target: "t"}
		if got := summary(t, r, &history("v s 0", "v t 5").has(drill).Facts); got != want {
			t.Errorf("with the name %s: got %s, want %s", name, got, want)
		}
	}
}

func TestRestoreInPlaceTakesNoCopyOfACopyForALaterTime(t *testing.T) {
	t.Parallel()
	s := history("a s 0 name=v", "a t 5 name=v", "b s 0 name=v cluster=bbbb origin=as",
		"c s 0 name=v cluster=cccc origin=as").has(Volume{ID: "c", Name: "v"})
	for _, i := range []int{2, 3} {
		s.Backups[i].Identity, s.Backups[i].FirstBackupAt = "as", night(1).Add(20*time.Minute)
	}
	s.Backups = slices.Concat(s.Backups[2:], s.Backups[:2]) // the order of the series is random
	r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", InPlace: true}
	r.At = night(1).Add(6 * time.Minute)
	if got := summary(t, r, &s.Facts); !strings.HasPrefix(got, "a@t b:namesake") {
		t.Errorf("got %s, want the later backup of the original", got)
	}
}

func TestStandbyOfAnExemptedDiskHoldsNoGuestBack(t *testing.T) {
	t.Parallel()
	sys, swap := standby("sys", "vm", "ann", 1, 2), standby("swap", "vm", "ann", 1)
	sys.Protection.Primary = &openapi.FollowedPrimary{
		Snapshot: sys.Snapshots[1].Name, Together: "vm", Members: &[]string{"swap"}, BackedUp: &[]string{},
	}
	swap.Protection.Primary = &openapi.FollowedPrimary{
		Snapshot: swap.Snapshots[0].Name, Together: "vm", Members: &[]string{"sys"}, Partners: []string{"sys"},
	}
	f := &Facts{Policies: []openapi.Policy{nightly()}, Volumes: []Volume{sys, swap}}
	got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}, f)
	if want := "swap@" + swap.Snapshots[0].Name + "! sys@" + sys.Snapshots[1].Name; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	own := Snapshot{ID: imported.CopyOf(uuid.New()), Name: "own", Time: night(3)}
	f.Volumes[0].Snapshots = append(f.Volumes[0].Snapshots, own)
	sys.Protection.Primary.Snapshot = "own"
	got = summary(t, Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}, f)
	if want := "swap@" + swap.Snapshots[0].Name + "! sys@own"; got != want {
		t.Errorf("after a backup by hand: got %s, want %s", got, want)
	}
}

// The user has given the backup t up in minute 20. The restored volume has no backup yet.
func TestRestoreInPlaceAfterAVolumeWasPutBack(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		cluster string
		minute  time.Duration
		want    string
	}{{"cccc", 21, "?a@s!"}, {"cccc", 6, "a@t"}, {"aaaa", 21, "?a@t!"}} {
		s := history("a s 0 name=v cluster="+c.cluster, "a t 5 name=v cluster="+c.cluster)
		origin := Snapshot{ID: imported.CopyOf(uuid.New()), Name: "s", Time: night(1).Add(20 * time.Minute)}
		s.Backups[0].Identity = identityOf(origin)
		s.has(Volume{ID: "x", Name: "v", Snapshots: []Snapshot{origin}})
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", InPlace: true}
		r.At = night(1).Add(c.minute * time.Minute)
		if got := advised(t, r, &s.Facts); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestSurvivorWithoutAPolicyIsNoDrill(t *testing.T) {
	t.Parallel()
	v := Volume{ID: "b", Name: "v"}
	v.Protection = openapi.Protection{Series: "v", Followed: "vs", Primary: &openapi.FollowedPrimary{Name: "v"}}
	s := history("v s 0", "v demoted:1 5 discarded").has(v)
	got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if got != "v:present" {
		t.Errorf("got %s", got)
	}
}

func TestRestoreMissesADiskWhoseBackupsAreLost(t *testing.T) {
	t.Parallel()
	s := history("sys s 0 members=data,swap")
	s.Backups[0].BackedUp = &[]string{"data"}
	got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if want := "data:no-backup sys@s!!"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPlanDemotesNoLoneDrill(t *testing.T) {
	t.Parallel()
	drill := Volume{ID: "d", Name: "drill"}
	drill.Protection = openapi.Protection{
		Series: "v", Followed: "vs", Target: "t", Primary: &openapi.FollowedPrimary{Name: "v", Snapshot: "s"},
		Backups: []openapi.NewestBackup{{Snapshot: "s"}},
	}
	for discard, want := range map[bool]string{false: "v:spare", true: "v@"} {
		r := Request{Action: openapi.RecoveryDemote, Of: "all", Discard: discard}
		if got := summary(t, r, &Facts{Volumes: []Volume{drill}}); got != want {
			t.Errorf("with discard %v: got %s, want %s", discard, got, want)
		}
	}
	named := Request{Action: openapi.RecoveryDemote, Volumes: []string{"drill"}}
	if got := summary(t, named, &Facts{Volumes: []Volume{drill}}); got != "v@!" {
		t.Errorf("by its name: got %s, want a warning, since only its job can read the target", got)
	}
}

func TestRecentGuestKeepsADiskWithASlowerPolicy(t *testing.T) {
	t.Parallel()
	s := history("sys t 1439 members=data", "data s 1400 members=sys")
	s.Backups[0].BackedUp = &[]string{"data"}
	r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", NewerThanSeconds: 600}
	if got, want := summary(t, r, &s.Facts), "data@s! sys@t!"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestDiskIsExemptBeforeThePolicysNextRun(t *testing.T) {
	t.Parallel()
	first := schedule.SnapshotName("p", night(1))
	s := history("sys "+first+" 0 partners=swap", "sys own 5 members=swap", "swap "+first+" 0 partners=sys")
	s.Backups[1].BackedUp = &[]string{}
	got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if want := "swap@" + first + "! sys@own"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestStepBackToBeforeAGroupExisted(t *testing.T) {
	t.Parallel()
	for snapshot, want := range map[string]string{
		"own": "a:no-common-moment b@y", schedule.SnapshotName("p", minute(5)): "a@x! b@y",
	} {
		s := history("a x 0", "a "+snapshot+" 5 partners=b", "b y 0")
		got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
		if got != want {
			t.Errorf("from %s: got %s, want %s", snapshot, got, want)
		}
	}
	s := history("a x 0 members=", "a own 5 partners=b", "b other 6 partners=a")
	got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if want := "a:no-common-moment b:no-common-moment"; got != want {
		t.Errorf("with a group of one disk: got %s, want %s", got, want)
	}
}

func TestNamedPromotionWarnsOfADiskWithoutAStandby(t *testing.T) {
	t.Parallel()
	sys := standby("sys", "vm", "ann", 1)
	sys.Protection.Primary = &openapi.FollowedPrimary{
		Snapshot: sys.Snapshots[0].Name, Together: "vm", Members: &[]string{"data"}, Partners: []string{"data"},
	}
	r := Request{Action: openapi.RecoveryPromote, Volumes: []string{"sys"}, Force: true}
	got := summary(t, r, &Facts{Volumes: []Volume{sys}})
	if want := "data:not-chosen sys@" + sys.Snapshots[0].Name + "!"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The other site has given the disk a policy again, but here it has none, and so imports nothing.
func TestDemotedDiskWithoutAPolicyHoldsNoGuestBack(t *testing.T) {
	t.Parallel()
	sys, swap := standby("sys", "vm", "ann", 2), standby("swap", "vm", "ann")
	for _, v := range []*Volume{&sys, &swap} {
		v.Snapshots = slices.Insert(v.Snapshots, 0, Snapshot{ID: uuid.New(), Name: Demoted + v.Name, Time: night(1)})
	}
	sys.Protection.Policies, swap.Protection.Policies = []string{"nightly"}, nil
	sys.Protection.Primary = &openapi.FollowedPrimary{
		Snapshot: sys.Snapshots[1].Name, Together: "vm", Members: &[]string{"swap"}, Partners: []string{"swap"},
		Followed: identityOf(sys.Snapshots[0]),
	}
	swap.Protection.Primary = &openapi.FollowedPrimary{
		Snapshot: swap.Snapshots[0].Name, Together: "vm", Members: &[]string{"sys"},
	}
	f := &Facts{Policies: []openapi.Policy{nightly()}, Volumes: []Volume{sys, swap}}
	got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}, f)
	if want := "swap@demoted:swap! sys@" + sys.Snapshots[1].Name; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestGuestSwitchesThroughOneTarget(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{"offsite": "swap@ sys@", "usb": "swap:ambiguous sys:group-blocked"} {
		sys, swap := grouped("sys", false), grouped("swap", true)
		sys.Protection.Policies = []string{"nightly"}
		sys.Protection.Backups = []openapi.NewestBackup{{Target: "offsite"}}
		swap.Protection.Backups = []openapi.NewestBackup{{Target: target}}
		f := &Facts{Policies: []openapi.Policy{nightly()}, Volumes: []Volume{sys, swap}}
		if got := summary(t, Request{Action: openapi.RecoveryDemote, Of: "all"}, f); got != want {
			t.Errorf("with backups in %s: got %s, want %s", target, got, want)
		}
		elsewhere := Request{Action: openapi.RecoveryDemote, Of: "all", Target: "usb"}
		if got := summary(t, elsewhere, f); got != "swap@ sys@!" {
			t.Errorf("through a target of no policy: got %s, want a warning", got)
		}
	}
}

func TestStandbyOfADiskThatHasJoinedWithAnotherPolicy(t *testing.T) {
	t.Parallel()
	sys, data := standby("sys", "vm", "ann", 1), standby("data", "vm", "ann")
	data.Snapshots = []Snapshot{{ID: imported.CopyOf(uuid.New()), Name: schedule.SnapshotName("other", minute(5))}}
	sys.Protection.Primary = &openapi.FollowedPrimary{
		Snapshot: sys.Snapshots[0].Name, Together: "vm", Members: &[]string{},
	}
	data.Protection.Primary = &openapi.FollowedPrimary{
		Snapshot: data.Snapshots[0].Name, Together: "vm", Members: &[]string{"sys"},
	}
	f := &Facts{Policies: []openapi.Policy{nightly()}, Volumes: []Volume{sys, data}}
	got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}, f)
	if want := "data@" + data.Snapshots[0].Name + "! sys@" + sys.Snapshots[0].Name; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRepeatedFailoverTakesTheExceptionOfTheFirst(t *testing.T) {
	t.Parallel()
	sys := standby("sys", "vm", "ann", 1)
	sys.Protection.Standby, sys.Protection.Backups = false, []openapi.NewestBackup{{Snapshot: "later"}}
	sys.Protection.Primary = &openapi.FollowedPrimary{Together: "vm", Members: &[]string{"data"}}
	r := Request{Action: openapi.RecoveryPromote, Of: "all", Force: true, Except: []string{"data"}}
	r.OfCluster = ThisCluster
	if got := summary(t, r, &Facts{Volumes: []Volume{sys}}); got != "sys:present" {
		t.Errorf("got %s", got)
	}
}

func TestFailoverMissesADiskWhileAnImportIsUnreported(t *testing.T) {
	t.Parallel()
	sys := standby("sys", "vm", "ann", 1, 2)
	sys.Protection.Primary = &openapi.FollowedPrimary{
		Snapshot: sys.Snapshots[0].Name, Together: "vm", Members: &[]string{"data"}, Partners: []string{"data"},
	}
	got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}, &Facts{Volumes: []Volume{sys}})
	if want := "data:no-standby sys@" + sys.Snapshots[1].Name; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
