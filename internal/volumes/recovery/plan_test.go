package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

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
			default:
				*map[string]*string{
					"name": &b.Volume, "cluster": &b.ClusterID, "writer": &b.VolumeID, "origin": &b.Origin,
					"together": &b.Together,
				}[key] = value
			}
		}
		b.Spec = &openapi.VolumeSpec{Together: b.Together}
		s.Backups = append(s.Backups, b)
	}
	return s
}

func (s *script) has(volumes ...Volume) *script {
	s.Volumes = append(s.Volumes, volumes...)
	return s
}

func history(lines ...string) *script { return (&script{Facts{Now: night(2)}}).backUp(lines...) }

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
			all = append(all, v.Series+":"+v.Reason)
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
		"a group from one of two sites": {
			history("a s 0 partners=b", "a s 0 partners=b writer=x cluster=bbbb",
				"b s 0 partners=a writer=y cluster=bbbb", "b s 0 partners=a"), Request{}, "a@s! b@s!",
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
		c.request.Action, c.request.Of, c.request.Target = openapi.RecoveryRestore, "all", "offsite"
		if got := summary(t, c.request, &c.Facts); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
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
