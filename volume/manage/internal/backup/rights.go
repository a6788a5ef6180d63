package backup

import (
	"cmp"
	"fmt"
	"slices"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/openapi"
)

// A standby's owner can read all that the standby imports. A policy's job has no credentials of that owner, and two
// clusters may have different names for one party. So the standby records under which ownership of both volumes a
// user has had the right, and the right lasts as long as that ownership.

// sourceFor returns the record that permits the standby's present owner to follow a backup's volume.
func (s *Site) sourceFor(h *header) *openapi.StandbySource {
	owner, was := s.Description.Owner, s.Record.Source
	isAdmin := was != nil && was.Admin && was.Reader == owner
	if s.Caller.Name == owner {
		isAdmin = s.Caller.Is(caller.RoleAdmin)
	}
	return &openapi.StandbySource{
		VolumeID: h.Volume.VolumeID, Owner: h.Volume.Owner, Groups: h.Volume.Groups, Reader: owner, Admin: isAdmin,
	}
}

func (s *Site) mayRead(h *header) bool {
	owner, ours, theirs := s.Description.Owner, s.Record.Source, h.Source
	isRemoved := func(group string) bool { return !slices.Contains(h.Volume.Groups, group) }
	switch {
	case owner == "", owner == h.Volume.Owner: // a volume without an owner belongs to the admins
		return true
	case s.Caller.Name == owner && s.Caller.Owns(h.Volume.Owner, h.Volume.Groups):
		return true
	case ours == nil && theirs == nil: // 0.10.0 has set the pair up
		return true
	case theirs != nil && theirs.Owner == owner && theirs.Reader == h.Volume.Owner: // the roles were switched
		return true
	case ours == nil || ours.Reader != owner:
		return false
	}
	return ours.Admin || (ours.Owner == h.Volume.Owner && !slices.ContainsFunc(ours.Groups, isRemoved))
}

// described returns the description for a new backup. A backup keeps its owners permanently, so it gets none that may
// have lost the volume. It then belongs to the admins.
func (s *Site) described() description.Description {
	d := s.Description
	if s.IsDisputed {
		d.Owner, d.Groups, d.Spec.Owner, d.Spec.Groups = "", nil, "", nil
	}
	return d
}

func (s *Site) wantRights(h *header) error {
	if s.IsDisputed {
		return fault.WithHint(fmt.Errorf("standby %s has other owners in its store than in the restored etcd",
			s.Description.Name), "choose with `graven volume set %s --owner`", s.Description.Name)
	}
	source := cmp.Or(s.Record.Source, &openapi.StandbySource{})
	for _, group := range source.Groups {
		// The former primary may have had the hosts' group only as an admin's standby, and so has this one.
		if group == caller.HostsGroup && source.VolumeID != h.Volume.VolumeID {
			continue
		}
		// A standby inherits its primary's groups, whose members must not keep reading through it.
		if slices.Contains(s.Description.Groups, group) && !slices.Contains(h.Volume.Groups, group) {
			return fault.WithHint(fmt.Errorf("standby %s has the group %q, which its primary has lost",
				s.Description.Name, group), "take that group from the standby, too")
		}
	}
	if s.mayRead(h) {
		return nil
	}
	err := fmt.Errorf("standby %s belongs to %q, who has no right to the newest backup of its primary",
		s.Description.Name, s.Description.Owner)
	return fault.WithHint(err, "give both volumes the same owner, or restore the standby anew")
}

// hasLeft reports whether a primary has gone to a third party since a standby of this owner has followed it. Such a
// standby can't follow again, so after a promotion it is a copy, and no second site.
func hasLeft(primary *description.Description, owner string, followed *openapi.StandbySource) bool {
	return followed != nil && !followed.Admin && followed.VolumeID == primary.VolumeID &&
		!slices.Contains([]string{"", followed.Owner, owner}, primary.Owner)
}
