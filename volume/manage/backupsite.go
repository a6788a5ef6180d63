package manage

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/backup"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

// site returns a volume with the target. A demotion ends the backups of a site that must stay a primary.
func (t *openTarget) site(ctx context.Context, volumeID string, primary bool) (*backup.Site, error) {
	v, err := t.m.Find(ctx, volumeID)
	if err == nil {
		err = reconcile(ctx, t.m.begin(), v) // a restored etcd may have a former owner
	}
	if err != nil {
		return nil, err
	}
	isOwners := func(d openapi.Difference) bool { return d.Kind == openapi.DifferenceOwner }
	return &backup.Site{
		Target: t.Target, Volume: &siteVolume{t.m, volumeID, primary}, Description: *description.Of(v),
		Record: *cmp.Or(v.Protection, &openapi.Protection{}), Feedback: t.notes, Caller: t.caller,
		MasterKey:  cmp.Or(v.Encryption, &openapi.WrappedKeys{}).MasterKey,
		IsDisputed: slices.ContainsFunc(v.Differences, isOwners),
	}, nil
}

// addPolicies gives a site what its backups record of its policies, its group and its cluster.
func (t *openTarget) addPolicies(ctx context.Context, s *backup.Site) error {
	api := t.m.cluster.API
	has, err := apicall.Answer[openapi.Protection](api.GetProtectionWithResponse(ctx, s.Description.VolumeID))
	if err != nil {
		return err
	}
	s.Record.Members, s.Record.Partners, s.Record.ClusterID = has.Members, has.Partners, has.ClusterID
	s.Record.MembersIn, s.Record.Guest = has.MembersIn, has.Guest
	return t.describePolicies(ctx, s, s.Record.Policies)
}

// describePolicies has a site's backups record those of some policies that the cluster has.
func (t *openTarget) describePolicies(ctx context.Context, s *backup.Site, names []string) error {
	api := t.m.cluster.API
	for _, name := range names {
		p, err := apicall.Answer[openapi.Policy](api.GetPolicyWithResponse(ctx, name))
		if p.Volumes, p.RetentionPaused = 0, false; err == nil {
			s.Policies = append(s.Policies, p)
		} else if !openapi.IsProblem(err, openapi.ProblemNotFound) {
			return err
		}
	}
	return nil
}

// siteVolume implements backup.Volume.
type siteVolume struct {
	m       *Manager
	id      string
	primary bool
}

func (s *siteVolume) find(ctx context.Context) (*target, error) {
	return findTarget(ctx, s.m.begin(), s.id)
}

func siteSnapshot(s openapi.Snapshot) backup.Snapshot {
	id, _ := format.ParseID(s.SnapshotID)
	return backup.Snapshot{ID: uuid.UUID(id), Name: s.Name, Time: s.CreatedAt}
}

func (s *siteVolume) Snapshots(ctx context.Context) (all []backup.Snapshot, _ error) {
	c, err := s.find(ctx)
	if err != nil {
		return nil, err
	}
	listed, err := c.listSnapshots(ctx)
	for _, one := range listed {
		all = append(all, siteSnapshot(one))
	}
	return all, err
}

func (s *siteVolume) Open(ctx context.Context, of backup.Snapshot, base string) (*image.Reader, error) {
	open, err := s.m.givingWay().OpenSnapshot(ctx, SnapshotName{s.id, of.ID.String()})
	if err != nil {
		return nil, err
	}
	open.base = base
	return &image.Reader{Snapshot: open.reader, Close: open.close}, nil
}

// Confirm sends an empty report, for which the server reads the claim from etcd.
func (s *siteVolume) Confirm(ctx context.Context) error {
	if err := s.Report(ctx, openapi.ReportProtectionRequest{}); err != nil || !s.primary {
		return err
	}
	v, err := s.m.Find(ctx, s.id)
	if err == nil && v.Protection != nil && v.Protection.Standby {
		err = fmt.Errorf("volume %s was demoted, and its final backup takes the place of this one", v.Name)
	}
	return err
}

func (s *siteVolume) Report(ctx context.Context, r openapi.ReportProtectionRequest) error {
	api := s.m.cluster.API
	_, err := apicall.Checked(api.ReportProtectionWithResponse(apiclient.Repeatable(ctx), s.id, r))
	return err
}

func (s *siteVolume) Retention(ctx context.Context, name string) (*backup.Retention, error) {
	api := s.m.cluster.API
	has, err := apicall.Answer[openapi.Protection](api.GetProtectionWithResponse(ctx, s.id))
	if err != nil || (!slices.Contains(has.Policies, name) && len(has.Partners[name]) == 0) { // or its guest has it
		return nil, err
	}
	policy, err := apicall.Answer[openapi.Policy](api.GetPolicyWithResponse(ctx, name))
	if err != nil || policy.RetentionPaused || policy.Backup == "" {
		return nil, err
	}
	counts, err := scheduleOf(&policy)
	return &backup.Retention{Schedule: counts, Partners: has.Partners[name]}, err
}

// wantNoAnchor refuses to delete the snapshot by which a standby knows that it has no writes of its own.
func (c *target) wantNoAnchor(ctx context.Context, doomed []*openapi.Snapshot) error {
	if p := c.volume.Protection; p == nil || !p.Standby {
		return nil
	}
	listed, err := c.listSnapshots(ctx)
	var anchor string
	for _, s := range listed {
		if siteSnapshot(s).CanAnchor() {
			anchor = s.Name
		}
	}
	if slices.ContainsFunc(doomed, func(s *openapi.Snapshot) bool { return s.Name == anchor }) {
		return fault.Invalidf("standby %s needs snapshot %s to follow its primary: delete it after the next backup",
			c.volume.Name, anchor)
	}
	return err
}

func (s *siteVolume) Take(ctx context.Context, name string) (backup.Snapshot, error) {
	made, err := s.m.CreateSnapshot(ctx, SnapshotName{s.id, name})
	if err != nil {
		return backup.Snapshot{}, err
	}
	return siteSnapshot(made.Snapshot), nil
}

// Undo trusts a record without a mark: an import reports its mark before it changes the disk.
func (s *siteVolume) Undo(ctx context.Context, otherwise backup.Snapshot) error {
	c, err := s.find(ctx)
	if err != nil || c.volume.UnfinishedImport == nil {
		return err
	}
	var left *imported.Unfinished
	err = c.openGateway(ctx, "", func(g *gateway.Gateway) error {
		if left = gateway.UnfinishedImport(g.Volume); left == nil {
			return g.Unmark(ctx, nil)
		}
		return nil
	})
	switch p := c.volume.Protection; {
	case err != nil || left == nil:
		return err
	case left.RollbackTo != "":
		return s.RollBack(ctx, backup.Snapshot{ID: left.Mark.ID, Name: left.Mark.Name})
	case p == nil || !p.Standby || otherwise.Name == "":
		return gateway.RefuseUnfinished(c.volume.Name, left)
	}
	return s.RollBack(ctx, otherwise)
}

func (s *siteVolume) Equal(ctx context.Context, some []backup.Snapshot) (equal []backup.Snapshot, _ error) {
	c, err := s.find(ctx)
	if err != nil {
		return nil, err
	}
	err = c.open(ctx, "", func(v *volume.Volume) error {
		for _, one := range some {
			if same, err := isCurrent(ctx, v, one.Name); err != nil {
				return err
			} else if same {
				equal = append(equal, one)
			}
		}
		return nil
	})
	return equal, err
}

func (s *siteVolume) RollBack(ctx context.Context, to backup.Snapshot) error {
	c, err := s.find(ctx)
	if err != nil {
		return err
	}
	return c.rollBack(ctx, &openapi.Snapshot{SnapshotID: to.ID.String(), Name: to.Name})
}

// Import never permits a rollback, so an increment is refused unless the disk equals its base.
func (s *siteVolume) Import(ctx context.Context, export io.Reader) error {
	_, err := s.m.Import(ctx, s.id, backupImage(export), ImportOptions{Replace: true, OwnBase: true})
	return err
}

func backupImage(export io.Reader) Image {
	return Image{Reader: export, Name: image.Backup, Format: image.FormatDiff}
}
