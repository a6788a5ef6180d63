package manage_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// forgotten is an operation between a backup of etcd and its restore. Its volume has 4 MiB, the
// byte 2 in its first block, and a snapshot "old" with the byte 1.
type forgotten struct {
	title   string
	do      func(*subject) error
	online  bool // it works on a served volume
	isClone bool // the volume is a clone
	deletes bool // the volume

	differs openapi.DifferenceKind // what the comparison finds; "" if it brings the record up to date
	again   error                  // the kind of error with which a repetition says that it is done
}

// subject is the volume of one operation.
type subject struct {
	*disk
	forgotten
	c             *restorable
	id, elsewhere string
	guest         *manage.Volume // nil while the volume is idle
	cloneID       string         // of the clone that the operation has created
	holds         byte           // in the first block
	truth         string         // the lists before the restore
}

func (s *subject) addClone() error {
	if s.cloneID == "" {
		s.cloneID = s.c.clone(s.at("old")).volumeID()
		return nil
	}
	s.c.awaitUnknown(s.cloneID)
	return s.c.adopt(s.cloneID, newName())
}

func (s *subject) remove() error {
	return errorOf(s.Delete(s.t.Context(), s.id, manage.DeleteOptions{Snapshots: true}))
}

func (s *subject) cloneAndRemove() error {
	if s.cloneID == "" {
		return errors.Join(s.addClone(), s.remove())
	}
	return errors.Join(s.remove(), s.addClone())
}

// awaitRemovals returns when the agents have removed the replicas of all deleted logs.
func (c *restorable) awaitRemovals() {
	await.NoError(c.t, func() error {
		for _, task := range get(apicall.Checked(c.api.ListOperatorsWithResponse(c.t.Context(), nil)))(c.t).JSON200.Items {
			if string(task.Kind) == string(openapi.OperatorRemoveReplica) {
				return fmt.Errorf("task %+v is left", task)
			}
		}
		return nil
	})
}

func forgottenOperations(t *testing.T) []forgotten {
	ctx := t.Context()
	set := func(o manage.SetOptions) func(*subject) error {
		return func(s *subject) error { return errorOf(s.Set(ctx, s.id, o)) }
	}
	resize := func(to int64) func(*subject) error {
		return func(s *subject) error { return errorOf(s.Resize(ctx, s.id, to, manage.ResizeOptions{Shrink: true})) }
	}
	return []forgotten{
		{title: "snapshot", online: true, again: manage.ErrExists, do: func(s *subject) error { return errorOf(s.CreateSnapshot(ctx, s.at("new"))) }},
		{title: "delete snapshot", online: true, again: manage.ErrNotFound, do: func(s *subject) error { return errorOf(s.DeleteSnapshots(ctx, s.id, "old")) }},
		{title: "grow", online: true, do: resize(8 << 20)},
		{title: "shrink", do: resize(2 << 20)},
		{title: "upgrade", do: func(s *subject) error { return errorOf(s.Upgrade(ctx, s.id)) }},
		{title: "recover", do: func(s *subject) error { return errorOf(s.Recover(ctx, s.id, manage.RecoverOptions{})) }},
		{title: "rollback", do: func(s *subject) error {
			s.holds = 1
			return errorOf(s.Rollback(ctx, s.at("old"), manage.RollbackOptions{}))
		}},
		{title: "import", do: func(s *subject) error {
			s.holds = 3
			return errorOf(s.Import(ctx, s.id, pipe(filled(3, 4<<20)), manage.ImportOptions{Replace: true}))
		}},
		{title: "rename", differs: openapi.DifferenceName, do: func(s *subject) error {
			s.name = "r" + s.id[:13]
			return errorOf(s.Rename(ctx, s.id, s.name))
		}},
		{title: "block size", differs: openapi.DifferenceBlockSize, do: set(manage.SetOptions{BlockSize: 4096})},
		{title: "owner", online: true, differs: openapi.DifferenceOwner, do: set(manage.SetOptions{Owner: &openapi.SetLogOwnerRequest{Groups: []string{"team"}}})},
		{title: "move", online: true, differs: openapi.DifferenceStore, do: func(s *subject) error { return errorOf(s.Move(ctx, s.id, s.elsewhere)) }},
		{title: "flatten", online: true, isClone: true, differs: openapi.DifferenceFlattened, do: func(s *subject) error {
			if s.guest != nil {
				return errorOf(apiclient.NewVolumes(s.c.api, nil).Run(ctx, openapi.JobRequest{Kind: openapi.JobFlatten, Volume: s.id}))
			}
			return errorOf(s.Flatten(ctx, s.id, manage.FlattenOptions{}))
		}},
		{title: "clone", online: true, differs: openapi.DifferenceClone, do: (*subject).addClone},
		{title: "delete", deletes: true, do: (*subject).remove},
		{title: "delete a clone", deletes: true, isClone: true, do: (*subject).remove},
		{title: "clone and delete", deletes: true, do: (*subject).cloneAndRemove},
		{title: "clone and delete, before the agents remove the log", deletes: true, do: func(s *subject) error {
			s.c.awaitRemovals()
			return s.cloneAndRemove()
		}},
	}
}

func (c *restorable) subject(op forgotten) *subject {
	s := &subject{disk: c.disk(1), forgotten: op, c: c, holds: 2, elsewhere: apicall.ClusterStore}
	if s.snapshot("old"); op.isClone {
		s.disk = c.clone(s.at("old"))
		s.snapshot("old")
	}
	if c.store == apicall.ClusterStore {
		s.elsewhere = c.t.TempDir()
	}
	s.fill(2, 0, 4096)
	s.id = s.volumeID()
	return s
}

// listed returns what the cluster's lists say about the volume.
func (s *subject) listed() string {
	v, err := s.Find(s.t.Context(), s.id)
	if errors.Is(err, manage.ErrNotFound) {
		return "deleted"
	}
	must(s.t, err)
	text := fmt.Sprintln(v.Name, v.State, v.SizeBytes, v.BlockSizeBytes, v.Log.Groups, v.Stores, v.ClonedFrom != nil, v.CloneCount, v.Unreconciled, v.Differences)
	for _, one := range get(apicall.Checked(s.c.api.ListSnapshotsWithResponse(s.t.Context(), s.id)))(s.t).JSON200.Items {
		text += "@" + one.Name
	}
	return text
}

func (s *subject) isListedTruly() error {
	if now := s.listed(); now != s.truth {
		return fmt.Errorf("%s: the lists say %q, and the truth is %q", s.title, now, s.truth)
	}
	return nil
}

// wantCompared waits until the lists are true, or an alarm says how they differ.
func (s *subject) wantCompared() {
	if s.guest == nil && s.c.store != apicall.ClusterStore || s.differs == openapi.DifferenceStore { // else a gateway or an agent does it
		if _, err := s.Reconcile(s.t.Context(), s.id); !s.deletes && (err != nil) != (s.differs == openapi.DifferenceStore) {
			s.t.Fatalf("%s: the comparison: %v", s.title, err)
		}
	}
	if s.differs == "" && !s.deletes {
		await.NoError(s.t, s.isListedTruly)
		return
	}
	await.NoError(s.t, func() error {
		v := get(s.Find(s.t.Context(), s.id))(s.t)
		if alarms := s.c.alarms(v.Name); !slices.Contains(alarms, openapi.AlarmRecordOutdated) || !s.deletes && (len(v.Differences) != 1 || v.Differences[0].Kind != s.differs) {
			return fmt.Errorf("%s: the alarms are %v, and the differences %v", s.title, alarms, v.Differences)
		}
		return nil
	})
}

// wantRepeatable repeats the operation, and checks the lists, the alarms and the data.
func (s *subject) wantRepeatable() {
	if s.guest != nil && s.differs == "" && !s.online {
		must(s.t, s.guest.Close())
		s.guest, s.truth = nil, s.listed()
	}
	if err := s.do(s); !errors.Is(err, s.again) {
		s.t.Fatalf("%s: the repetition: %v, want %v", s.title, err, s.again)
	}
	await.NoError(s.t, s.isListedTruly)
	if s.cloneID != "" {
		(&disk{s.Manager, s.t, s.cloneID}).want(1, 0, 4096)
	}
	if s.deletes {
		return
	}
	if s.guest != nil {
		get(s.guest.WriteAt(filled(9, 4096), 4096))(s.t)
		must(s.t, s.guest.Close())
		s.want(9, 4096, 4096)
	}
	s.want(s.holds, 0, 4096)
	s.wantIntact()
	await.NoError(s.t, func() error {
		if alarms := s.c.alarms(s.name); len(alarms) > 0 {
			return fmt.Errorf("%s: the alarms %v stay", s.title, alarms)
		}
		return nil
	})
}

func TestRestoreAfterEachOperation(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	const idle, before, after = "idle", "served since before the backup", "served since the operation"
	for _, use := range []string{idle, before, after} {
		t.Run(use, func(t *testing.T) {
			inBothStores(t, func(t *testing.T, c *restorable) {
				var all []*subject
				for _, op := range forgottenOperations(t) {
					if use == before && !op.online || use == after && op.deletes {
						continue
					}
					s := c.subject(op)
					if all = append(all, s); use == before {
						s.guest = s.open(manage.GatewayOptions{})
					}
				}
				backup := c.Backup(t)
				for _, s := range all {
					if must(t, s.do(s)); use == after {
						s.guest = s.open(manage.GatewayOptions{})
					}
					s.truth = s.listed()
				}
				c.Restore(t, backup)
				for _, step := range []func(*subject){(*subject).wantCompared, (*subject).wantRepeatable} {
					for _, s := range all {
						step(s)
					}
				}
			})
		})
	}
}
