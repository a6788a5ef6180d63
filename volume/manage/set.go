package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/objects"
)

// SetOptions say what [Manager.Set] changes. Zero values change nothing.
type SetOptions struct {
	// Store is the new address or path of the volume's store, after the store was moved there with
	// all its objects.
	Store string
	// BlockSize is the logical block size of the attached disk, 512 or 4096.
	BlockSize int32
	// Copies is how many copies the volume has on the daemons' disks, 2 or 3. A copy is added or
	// removed in the background.
	Copies int32
	// Locality says whether a copy moves to the host on which the volume has been served for an hour.
	Locality *bool
	// Owner names the client and the groups that may use the volume.
	Owner *openapi.SetLogOwnerRequest
	// Groups adds and removes groups, and keeps the others. It is applied before Owner.
	Groups *GroupsChange
	// Limits apply at once, also while the volume is served.
	Limits LimitsChange
	// Protection has the volume's policies and its group.
	Protection openapi.SetProtectionRequest
	// Log moves the volume to a new log, also while it is served. That is a job, which goes on if ctx ends.
	// It excludes all other changes.
	Log LogChange
	// Update has changes as the API's PATCH takes them, also options as text. It has precedence over the other fields.
	Update *openapi.UpdateVolumeRequest
}

// GroupsChange names the groups that a volume gains and loses.
type GroupsChange struct{ Add, Remove []string }

// RecordResult is the result of [Manager.Set].
type RecordResult struct {
	Result
	Record openapi.Volume
}

// Set changes a volume's record. It copies no data. If one change is refused, Set makes none.
func (m *Manager) Set(ctx context.Context, name string, o SetOptions) (_ *RecordResult, err error) {
	defer classify(ctx, &err)
	if _, err := o.resolve(openapi.PlacementRules{}); err != nil {
		return nil, err
	}
	c := m.begin()
	v, err := c.Find(ctx, name)
	if err == nil {
		o, err = o.resolve(v.Log.Placement)
	}
	// A guest's start sets these, so it does not wait until the agents have described them.
	isQuick := o != SetOptions{} && o == SetOptions{Limits: o.Limits, Protection: o.Protection}
	if err == nil && o.Store == "" {
		reconcileIfPossible(ctx, c, &v)
	}
	if err == nil && o.Groups != nil {
		err = o.Groups.check(&v)
	}
	if err == nil && o.Log != (LogChange{}) {
		err = m.setLog(ctx, c, &v, o.Log)
	}
	if err == nil && (o.requests() > 1 || o.Update != nil) {
		o, err = setAtOnce(ctx, c, &v, o)
	}
	if err == nil && o.Limits != (LimitsChange{}) {
		err = setLimits(ctx, c, &v, o.Limits)
	}
	if err == nil {
		err = setProtection(ctx, c, &v, o.Protection)
	}
	if err == nil && o.BlockSize != 0 {
		err = setBlockSize(ctx, c, &v, o.BlockSize)
		settled(&v, openapi.DifferenceBlockSize)
	}
	if err == nil && o.Store != "" {
		err = setStore(ctx, c, &v, o.Store)
	}
	if err == nil && (o.Copies != 0 || o.Locality != nil) {
		err = setCopyPolicy(ctx, c, &v, openapi.SetCopyPolicyRequest{Copies: o.Copies, Locality: o.Locality})
	}
	if err == nil && o.Groups != nil {
		err = changeGroups(ctx, c, &v, o.Groups)
		settled(&v, openapi.DifferenceOwner)
	}
	if err == nil && o.Owner != nil {
		v.Log, err = apicall.SetOwner(ctx, c.API, v.Log.LogID, o.Owner)
		settled(&v, openapi.DifferenceOwner)
	}
	if err != nil {
		return nil, err
	}
	if !isQuick || !apicall.InCluster(&v) {
		c.Describe(ctx, &v)
	}
	return &RecordResult{resultOf(c, &v), v}, nil
}

func setProtection(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, r openapi.SetProtectionRequest) error {
	if r == (openapi.SetProtectionRequest{}) {
		return nil
	}
	p, err := apicall.Answer[openapi.Protection](c.API.SetProtectionWithResponse(ctx, v.VolumeID, nil,
		r))
	v.Protection = &p
	return err
}

func changeGroups(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, change *GroupsChange) (err error) {
	v.Log, err = apicall.ChangeGroups(ctx, c.API, v.Log.LogID, change.Add, change.Remove)
	return err
}

// check refuses to remove a group that the volume does not have: after a typo, the right one would keep its rights.
func (change *GroupsChange) check(v *openapi.Volume) error {
	for _, name := range change.Remove {
		if !slices.Contains(v.Log.Groups, name) {
			err := fmt.Errorf("volume %s does not have the group %q, so nothing was changed", v.Name, name)
			return fault.WithHint(err, "`graven volume show %s` lists its groups", v.Name)
		}
	}
	return nil
}

func checkBlockSize(c *gateway.Cluster, v *openapi.Volume, to int32) error {
	if v.BlockSizeBytes == to || isStored(v, openapi.DifferenceBlockSize, strconv.Itoa(int(to))) {
		return nil
	}
	return cmp.Or(c.MayRewrite(v, ""), c.Unused(v))
}

func setBlockSize(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, to int32) error {
	if err := checkBlockSize(c, v, to); err != nil {
		return err
	}
	if v.BlockSizeBytes == to && gateway.RefuseDifferences(v, openapi.DifferenceBlockSize) == nil {
		return nil
	}
	if _, err := apicall.Checked(c.API.ResizeVolumeWithResponse(ctx, v.VolumeID, nil,
		openapi.ResizeVolumeRequest{BlockSizeBytes: to})); err != nil {
		return apicall.VolumeHint(err)
	}
	v.BlockSizeBytes = to
	return nil
}

func setCopyPolicy(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, r openapi.SetCopyPolicyRequest) error {
	if _, err := apicall.Checked(c.API.SetCopyPolicyWithResponse(ctx, v.VolumeID, nil, r)); err != nil {
		return err
	}
	noteCopyPolicy(c, v, r)
	return nil
}

func noteCopyPolicy(c *gateway.Cluster, v *openapi.Volume, r openapi.SetCopyPolicyRequest) {
	if r.Copies > v.WantedCopies {
		c.Feedback.Infof("The new copy is built in the background; `graven volume show %s` says when it is complete.", v.Name)
	}
	if r.Locality != nil {
		v.NoLocality = !*r.Locality
	}
	if r.Copies != 0 {
		v.WantedCopies = r.Copies
		explainRedundancy(c, v)
	}
}

// explainRedundancy says what keeps a volume with three copies from surviving the loss of two hosts.
func explainRedundancy(c *gateway.Cluster, v *openapi.Volume) {
	if v.WantedCopies < 3 {
		return
	}
	if v.Log.AckQuorum < v.WantedCopies {
		c.Feedback.Infof("The log's ack quorum is %d, so the loss of two hosts can still lose the newest writes. A volume with --replicas 5 keeps them.", v.Log.AckQuorum)
	}
	for _, o := range v.Origins {
		if len(o.Copies) < int(v.WantedCopies) {
			c.Feedback.Infof("The data that %s shares with its origin %s has only %d copies, until `graven volume flatten %s`.", v.Name, o.Volume, len(o.Copies), v.Name)
		}
	}
}

// movedStore returns the volume's store at the place to which it has moved.
func movedStore(ctx context.Context, v *openapi.Volume, store string) (none openapi.VolumeStore, _ error) {
	if !gateway.NamesCluster(store) {
		where, _, err := gateway.ParseStore(store)
		if err != nil {
			return none, err
		}
		return findStore(ctx, v, where)
	}
	if apicall.InCluster(v) {
		return none, fmt.Errorf(
			"volume %s is on the daemons' disks: its gateway moves it when they are drained or lost", v.Name)
	}
	return openapi.VolumeStore{StoreID: v.VolumeID, URL: apicall.ClusterStore}, nil // as `volume move` names it
}

// setStore records the place to which the volume's store has moved.
func setStore(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, store string) error {
	moved, err := movedStore(ctx, v, store)
	if err != nil {
		return err
	}
	if _, err := apicall.Checked(c.API.MoveVolumeStoreWithResponse(ctx, v.VolumeID, nil, moved)); err != nil {
		return apicall.VolumeHint(err)
	}
	if v.State == openapi.VolumeServed && gateway.RefuseDifferences(v, openapi.DifferenceStore) == nil {
		c.Feedback.Infof("The volume's gateway uses %s until you restart it. If the store was copied, stop the gateway, copy what is new, and start it again.", v.Stores[0].URL)
	}
	v.Stores = []openapi.VolumeStore{moved}
	return nil
}

// findStore returns the volume's store at a location. It is another store than the record has if the volume was moved there before etcd was restored to an earlier
// state. Then objects of the volume are there.
func findStore(ctx context.Context, v *openapi.Volume, where objects.Location) (openapi.VolumeStore, error) {
	at := openapi.VolumeStore{URL: where.String()}
	var err error
	for i := range v.Stores {
		at.StoreID = v.Stores[i].StoreID
		var there objects.Store
		if there, err = objects.Open(ctx, where, at.StoreID); err == nil {
			return at, there.Close()
		}
	}
	missing := fault.WithHint(fmt.Errorf("the store of volume %s is not there: %w", v.Name, err), "copy all of the store, with its marker, before you set its place")
	if !errors.Is(err, objects.ErrForeign) {
		return at, missing
	}
	if at.StoreID, err = objects.Create(ctx, where); err != nil { // a store is there, and Create returns its ID
		return at, err
	}
	there, err := objects.Open(ctx, where, at.StoreID)
	if err != nil {
		return at, err
	}
	found := errors.New("found")
	err = there.List(ctx, v.VolumeID+"/", func(string, int64) error { return found })
	if cerr := there.Close(); errors.Is(err, found) {
		return at, cerr
	}
	return at, missing
}
