package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

// script builds facts from lines of text. The target's backups are of cluster aaaa, and cluster cccc plans.
type script struct{ Facts }

func history(lines ...string) *script {
	return (&script{Facts{Now: night(2), ClusterID: "cccc"}}).backUp(lines...)
}

func (s *script) has(volumes ...Volume) *script {
	s.Volumes = append(s.Volumes, volumes...)
	return s
}

func grouped(name string, wantsNoPolicy bool) Volume {
	return Volume{ID: name, Name: name, Protection: openapi.Protection{Together: "vm"}, WantsNoPolicy: wantsNoPolicy}
}

func minute(text string) time.Time {
	n, _ := strconv.Atoi(text) // a wrong text fails its case
	return night(1).Add(time.Duration(n) * time.Minute)
}

// copyOf returns the copy of a snapshot that is given as SERIESNAME.
func copyOf(text string) Snapshot {
	return Snapshot{ID: imported.CopyOf(uuid.NewSHA1(uuid.Nil, []byte(text)))}
}

// setOptions sets members from words of the form KEY or KEY=VALUE.
func setOptions(options []string, members map[string]any) {
	for _, option := range options {
		key, value, _ := strings.Cut(option, "=")
		list := strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
		switch member := members[key].(type) {
		case *bool:
			*member = true
		case *string:
			*member = value
		case *[]string:
			*member = list
		case **[]string:
			*member = &list
		case *time.Time:
			*member = minute(value)
		case *int64:
			*member = int64(minute(value).Sub(night(1)) / time.Second)
		default:
			panic("unknown option " + option)
		}
	}
}

// backUp adds backups from lines "SERIES SNAPSHOT MINUTE OPTION...". Without a moment, they are as 0.12.0 wrote them.
func (s *script) backUp(lines ...string) *script {
	for _, line := range lines {
		w := strings.Fields(line)
		b := openapi.Backup{
			Series: w[0], Volume: w[0], VolumeID: w[0], BackupID: w[1], ClusterID: "aaaa", TakenAt: minute(w[2]),
			Snapshot: strings.TrimSuffix(w[1], "unreadable"), Final: strings.HasPrefix(w[1], timeline.Demoted),
			Identity: copyOf(w[0] + w[1]).identity(), Number: minute(w[2]).Unix(),
			Spec: &openapi.VolumeSpec{Owner: "ann"},
		}
		var discarded time.Time
		setOptions(w[3:], map[string]any{
			"partners": &b.Partners, "members": &b.Members, "backed-up": &b.BackedUp, "together": &b.Together,
			"name": &b.Volume, "cluster": &b.ClusterID, "writer": &b.VolumeID, "owner": &b.Spec.Owner,
			"moment": &b.Moment, "followed": &b.Followed, "took-over": &b.TookOver, "ended": &b.Ended,
			"handed-over": &b.HandedOver, "source": &b.SourceID, "discarded": &discarded, "damaged": &b.Damaged,
			"snapshot-at": &b.SnapshotAt, "first": &b.FirstBackupAt, "teams": &b.Spec.Groups,
		})
		if b.Members = cmp.Or(b.Members, b.Partners); b.Members != nil {
			b.Together = cmp.Or(b.Together, "vm")
		}
		if b.Followed != "" {
			b.Followed = copyOf(b.Followed).identity()
		}
		if !discarded.IsZero() {
			b.Ended, b.DiscardNumber = true, discarded.Unix()
		}
		b.Spec.Together = b.Together
		s.Backups = append(s.Backups, b)
	}
	return s
}

// addVolume adds a volume from a line "NAME OPTION...", or a job from "job KIND VOLUME [BACKUP]". The option got names
// the imported snapshots, a minute apart. A volume has recorded the last of them, unless it is unrecorded.
func (s *script) addVolume(line string) {
	w := append(strings.Fields(line), "")
	if w[0] == "job" {
		request := openapi.JobRequest{Backup: w[3]}
		s.Jobs = append(s.Jobs, openapi.Job{JobID: "j", Kind: openapi.JobKind(w[1]), Volume: w[2], Request: request})
		return
	}
	v, record := Volume{ID: w[0], Name: w[0], Owner: "ann"}, openapi.FollowedPrimary{ClusterID: "aaaa"}
	var own, got, targets []string
	var isUnrecorded bool
	var of string
	has := &v.Protection
	setOptions(w[1:len(w)-1], map[string]any{
		"id": &v.ID, "owner": &v.Owner, "teams": &v.Groups, "exempt": &v.WantsNoPolicy, "deleting": &v.IsDeleting,
		"half": &v.IsUnfinished, "in-use": &v.IsInUse, "written": &v.IsWritten, "clone-of": &v.Origin,
		"series": &has.Series, "group": &has.Together, "standby": &has.Standby, "followed": &has.Followed,
		"policies": &has.Policies, "split": &has.Split, "discard": &has.Discard, "parties": &has.Parties,
		"backups": &targets, "own": &own, "got": &got, "copy-of": &of, "unrecorded": &isUnrecorded,
		"partners": &record.Partners, "backed-up": &record.BackedUp, "site": &record.ClusterID, "there": &record.Name,
		"moment": &record.Moment, "took-over": &record.TookOver, "recorded": &record.Snapshot, "was": &record.Together,
	})
	for _, name := range own {
		v.Snapshots = append(v.Snapshots, Snapshot{uuid.NewSHA1(uuid.Nil, []byte(name)), name, night(1)})
	}
	for i, name := range got {
		id := copyOf(cmp.Or(of, v.series()) + name).ID
		v.Snapshots = append(v.Snapshots, Snapshot{id, name, minute(fmt.Sprint(i))})
	}
	if len(v.Snapshots) > 0 && of == "" && !isUnrecorded {
		record.Snapshot = cmp.Or(record.Snapshot, v.Snapshots[len(v.Snapshots)-1].Name)
		record.Name, record.Together = cmp.Or(record.Name, v.Name), cmp.Or(record.Together, has.Together)
		record.Members, has.Primary = &record.Partners, &record
	}
	if has.Followed != "" {
		has.Followed = copyOf(has.Followed).identity()
	}
	for _, target := range targets {
		has.Backups = append(has.Backups, openapi.NewestBackup{Target: target, Snapshot: "later"})
	}
	s.has(v)
}

// planCase has lines with semicolons between them. The request has options, whose times are in minutes. The option
// caller makes it a tenant's.
type planCase struct{ name, backups, volumes, request, want string }

func checkPlans(t *testing.T, action openapi.RecoveryAction, cases []planCase) {
	t.Helper()
	lines := func(text string) []string { return strings.FieldsFunc(text, func(r rune) bool { return r == ';' }) }
	for _, c := range cases {
		s, r, caller := history(lines(c.backups)...), Request{Action: action}, ""
		s.Policies = []openapi.Policy{nightly(), {Name: "weekly", Backup: "vault"}, {Name: "local"}}
		for _, line := range lines(c.volumes) {
			s.addVolume(line)
		}
		setOptions(strings.Fields(c.request), map[string]any{
			"of": &r.Of, "volumes": &r.Volumes, "except": &r.Except, "cluster": &r.OfCluster, "at": &r.At,
			"in-place": &r.InPlace, "standby": &r.Standby, "apart": &r.Apart, "take-over": &r.TakeOver,
			"force": &r.Force, "discard": &r.Discard, "end": &r.End, "target": &r.Target, "caller": &caller,
			"max-step": &r.MaxStepBackSeconds, "newer-than": &r.NewerThanSeconds, "skip-damage": &r.SkipDamage,
			"several-owners": &r.SeveralOwners,
		})
		if len(r.Volumes) == 0 {
			r.Of = cmp.Or(r.Of, "all")
		}
		if action == openapi.RecoveryRestore {
			r.Target = "offsite"
		}
		if action == openapi.RecoveryFollow {
			r.Policy = "nightly"
		}
		if caller != "" {
			s.Owns = func(owner string, _ []string) bool { return owner == caller }
		}
		if err := Check(&r); err != nil {
			t.Errorf("%s: %v", c.name, err)
		} else if got := summary(t, r, &s.Facts); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

// summary has "SERIES@SNAPSHOT" or "SERIES@REASON" for a planned volume, and else "SERIES:REASON". A "!" follows for
// each warning, "+ends" if the volume takes over, and "-group" if it gets no group.
func summary(t *testing.T, r Request, f *Facts) string {
	t.Helper()
	plan, err := Plan(&r, f)
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, v := range plan.Items {
		text := v.Series + ":" + v.Reason
		if v.State == openapi.VerdictPlanned {
			text = v.Series + "@" + cmp.Or(v.Snapshot, v.Reason)
		}
		if strings.Contains(fmt.Sprint(v.Detail, v.Warnings), "%!") {
			t.Errorf("%s has a wrong format: %s %s", text, v.Detail, v.Warnings)
		}
		all = append(all, text+strings.Repeat("!", len(v.Warnings))+map[bool]string{true: "+ends"}[v.EndsUntil > 0]+
			map[bool]string{true: "-group"}[v.WithoutGroup]+
			map[bool]string{true: "-damaged"}[v.State == openapi.VerdictDamaged])
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}
