package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/adoption"
	"github.com/gravenio/graven/volume/objects"
)

// Pick selects a volume for [Manager.Adopt].
type Pick struct {
	Volume string // its name, or at least the first 8 characters of its ID
	Name   string // another name for the volume, or ""
	Size   int64  // of the disk, if the store does not have the size
}

// AdoptOptions configure [Manager.Adopt].
type AdoptOptions struct {
	Volumes []Pick
	// All adopts every volume whose name the store has.
	All bool
	// Deleted names origins that were deleted, although their descriptions don't say so. To keep an
	// origin that is taken for deleted, name it in Volumes. See [StoredVolume.Guess].
	Deleted []string
	// AcceptDataLoss also adopts volumes that lack objects, or of which only one copy was found.
	AcceptDataLoss bool
	// Confirm, unless nil, is called with the names of the volumes. Its error ends the operation.
	Confirm func(ctx context.Context, volumes []string) error

	// Replicas, LogCapacity and Placement describe the new logs. Zero values keep what the store says.
	Replicas    int32
	LogCapacity int64
	Placement   openapi.PlacementRules
	// Without names the options that the volumes don't keep, by the names of their flags, such as failure-domain.
	Without []string

	watch time.Duration // 0 for adoption.WatchTime; tests shorten it
}

// AdoptedVolume is a volume that was adopted.
type AdoptedVolume struct {
	Volume    string `json:"volume"`
	VolumeID  string `json:"volume_id"`
	SizeBytes int64  `json:"size_bytes"`
	Snapshots int    `json:"snapshot_count"`
	Missing   int    `json:"missing_objects"`
}

// AdoptResult is the result of [Manager.Adopt].
type AdoptResult struct {
	Adopted  []AdoptedVolume
	Left     int // volumes that can't be adopted; Warnings says why
	Warnings []string
}

// Adopt adopts volumes that are in a store and that the cluster does not know, with their origins
// and clones. Each volume gets a new log, and loses the writes that only its old log had. Adopt needs the
// rights of an admin.
//
// In a folder or a bucket, Adopt leaves out the volumes of any cluster that shows signs of life, for which it
// watches for 35 s. If such a volume is named, the error is ErrInUse.
//
// If the adoption of a volume fails, Adopt goes on with the others. It then returns the result
// together with the first error.
func (m *Manager) Adopt(ctx context.Context, store string, o AdoptOptions) (_ *AdoptResult, err error) {
	defer classify(ctx, &err)
	c := &adopter{Cluster: m.begin(), o: o, store: store}
	known, err := knownVolumes(ctx, c.Cluster)
	if err != nil {
		return nil, err
	}
	catalog, at, err := readCatalog(ctx, c.Cluster, &known, store)
	if errors.Is(err, errIsDisk) {
		return nil, fault.WithHint(fmt.Errorf("%s is a store disk", store), "start an agent with this --store-dir, and repeat the command without --store")
	}
	if err != nil {
		return nil, err
	}
	c.warnOfOtherStores(catalog, &known, at)
	for _, name := range o.Deleted {
		if err := catalog.MarkDeleted(name); err != nil {
			return nil, fault.Mark(err, ErrInvalid)
		}
	}
	var picks []adoption.Pick
	for _, p := range o.Volumes {
		picks = append(picks, adoption.Pick{Volume: p.Volume, Name: p.Name, Size: p.Size})
	}
	plan, err := catalog.Plan(picks, o.All)
	if err == nil && at.URL != apicall.ClusterStore {
		if c.shared, err = openShared(ctx, store); err != nil {
			return nil, err
		}
		defer func() { _ = c.shared.Close() }() // it was only read
		if err = c.watch(ctx, catalog, plan, cmp.Or(o.watch, adoption.WatchTime)); err == nil {
			plan, err = catalog.Plan(picks, o.All)
		}
	}
	if err == nil {
		err = c.confirmPlan(ctx, plan)
	}
	if err == nil && c.shared != nil { // the question has taken time, and one volume's life protects the others
		err = c.watch(ctx, catalog, plan, 0)
		for i := range plan.Steps {
			if errors.Is(plan.Steps[i].Err, adoption.ErrAlive) {
				err = plan.Steps[i].Err
			}
		}
	}
	if errors.Is(err, adoption.ErrAlive) {
		return nil, fault.WithHint(fault.Mark(err, ErrInUse), stopGateways)
	}
	if err != nil {
		return nil, err
	}
	return c.run(ctx, plan, at)
}

// adopter is one call of Adopt.
type adopter struct {
	*gateway.Cluster
	o     AdoptOptions
	store string

	shared objects.Store // the folder or the bucket; nil for the store disks
}

// stopGateways is the remedy for adoption.ErrAlive.
const stopGateways = "stop all gateways that the volume's former cluster runs in this store, and repeat the command"

// watch looks for gateways that still use the volumes of a plan.
func (r *adopter) watch(ctx context.Context, catalog *adoption.Catalog, plan *adoption.Plan, d time.Duration) error {
	defer r.Feedback.TrackText(feedback.Search,
		fmt.Sprint("watching for other users of the volumes, for ", adoption.WatchTime))()
	own, err := r.ID(ctx)
	if err != nil {
		return err
	}
	return catalog.Watch(ctx, r.shared, plan, own, d)
}

func openShared(ctx context.Context, place string) (objects.Store, error) {
	where, _, err := gateway.ParseStore(place)
	if err != nil {
		return nil, err
	}
	store, _, err := objects.Find(ctx, where)
	return store, err
}

// run carries out the steps, except those whose origin has failed.
func (r *adopter) run(ctx context.Context, plan *adoption.Plan, store openapi.VolumeStore) (_ *AdoptResult, first error) {
	out, failed := &AdoptResult{Adopted: []AdoptedVolume{}}, map[string]bool{}
	for i := range plan.Steps {
		s := &plan.Steps[i]
		adopted, err := AdoptedVolume{}, errors.New("its origin was not adopted")
		if !slices.ContainsFunc(s.Request.Adopt.Origins, func(o openapi.AdoptedOrigin) bool { return failed[o.VolumeID] }) {
			adopted, err = r.adopt(ctx, s, store)
		}
		if err == nil {
			out.Adopted = append(out.Adopted, adopted)
			continue
		}
		isAlive := errors.Is(err, adoption.ErrAlive) // so is the cluster of the other volumes
		err = adoptionFailed(s.Request.Name, err)
		if failed[s.ID], first = true, cmp.Or(first, err); ctx.Err() != nil || isAlive {
			break
		}
		if len(plan.Steps) > 1 {
			r.Feedback.Notef("%v", err)
		}
	}
	out.Left, out.Warnings = len(plan.Left)+len(plan.Steps)-len(out.Adopted), r.Feedback.Warnings()
	return out, first
}

// warnOfOtherStores names the volumes in a folder or a bucket that the cluster uses in another store. A move can leave objects in both stores, and the
// cluster may have the older objects.
func (r *adopter) warnOfOtherStores(c *adoption.Catalog, known *openapi.VolumeList, store openapi.VolumeStore) {
	if store.URL == apicall.ClusterStore {
		return
	}
	for _, v := range c.Volumes() {
		i := slices.IndexFunc(known.Items, func(k openapi.Volume) bool { return k.VolumeID == v.ID })
		if i < 0 {
			continue
		}
		k := &known.Items[i]
		if !slices.ContainsFunc(k.Stores, func(s openapi.VolumeStore) bool { return s.StoreID == store.StoreID }) &&
			!slices.ContainsFunc(k.FormerStores, func(s openapi.FormerStore) bool { return s.StoreID == store.StoreID }) {
			r.Feedback.Warnf("the cluster uses volume %s in %s, but %s also has objects of that volume. If the volume was last moved to %[3]s, the cluster has outdated data.",
				k.Name, k.Stores[0].URL, r.store)
		}
	}
}

// adoptionFailed adds what to do when a volume could not be adopted.
func adoptionFailed(name string, err error) error {
	err = fmt.Errorf("adopt volume %s: %w", name, err)
	switch {
	case errors.Is(err, adoption.ErrAlive):
		return fault.WithHint(fault.Mark(err, ErrInUse), stopGateways)
	case openapi.IsProblem(err, openapi.ProblemNoPlacement):
		return fault.WithHint(err, "its new log does not fit: start more agents, or repeat the command with a lower --replicas or --capacity")
	case errors.Is(err, volume.ErrFull):
		return fault.WithHint(err, "free some space in the store, or enlarge it; then repeat the command")
	case errors.Is(err, volume.ErrDamaged):
		return fault.WithHint(err, "put the object back from the store's backup, or add --accept-data-loss to adopt the disk as it was before")
	}
	return fault.WithHint(err, "repeat the command to go on")
}

// confirmPlan says what the adoption will do, and asks for a confirmation.
func (r *adopter) confirmPlan(ctx context.Context, plan *adoption.Plan) error {
	for _, v := range plan.Done {
		r.Feedback.Infof("The cluster knows volume %s (%s) already.", v.Name, v.ID)
	}
	for _, err := range plan.Left {
		r.Feedback.Notef("%v", err)
	}
	if errors.Is(errors.Join(plan.Left...), adoption.ErrAlive) {
		r.Feedback.Notef("%s", stopGateways)
	}
	for _, text := range plan.Notes {
		r.Feedback.Notef("%s", text)
	}
	var names, doubts, guesses []string
	for i := range plan.Steps {
		names, doubts = append(names, plan.Steps[i].Request.Name), append(doubts, plan.Steps[i].Doubts...)
		guesses = append(guesses, plan.Steps[i].Guesses...)
	}
	slices.Sort(guesses) // clones share origins
	for _, text := range append(slices.Compact(guesses), doubts...) {
		r.Feedback.Warnf("%s", text)
	}
	switch {
	case len(doubts) > 0 && !r.o.AcceptDataLoss:
		return fault.WithHint(losesDataf("nothing was adopted: the store may not have all data"),
			"start all agents with store disks, or put the missing objects back; if there is no more, add --accept-data-loss")
	case len(names) == 0 && len(plan.Done)+len(plan.Left) == 0:
		r.Feedback.Infof("The cluster knows all volumes in %s.", r.store)
	}
	if len(names) == 0 || r.o.Confirm == nil {
		return nil
	}
	return r.o.Confirm(ctx, names)
}

// adopt gives a volume its record, unless an earlier call has done so, and recovers its disk.
func (r *adopter) adopt(ctx context.Context, s *adoption.Step, store openapi.VolumeStore) (AdoptedVolume, error) {
	out := AdoptedVolume{Volume: s.Request.Name, VolumeID: s.ID, SizeBytes: s.Request.SizeBytes, Snapshots: s.Snapshots}
	if r.shared != nil && !s.Unfinished { // the other volumes have taken time since the watch
		if err := s.Unchanged(ctx, r.shared); err != nil {
			return out, err
		}
	}
	if !s.Unfinished {
		req, key := s.Request, uuid.NewString()
		req.Stores, req.Placement, req.LogCapacityBytes = []openapi.VolumeStore{store}, r.o.Placement, cmp.Or(r.o.LogCapacity, req.LogCapacityBytes)
		if r.o.Replicas != 0 {
			req.Replicas, req.AckQuorum = r.o.Replicas, 0
		}
		inherited := spec.Without(spec.Inheritable(*req.Inherited, spec.Of(&req)), r.o.Without...)
		req.Inherited = new(spec.Without(inherited, "owner"))
		rsp, err := apicall.Checked(r.API.CreateVolumeWithResponse(ctx,
			&openapi.CreateVolumeParams{IdempotencyKey: &key}, req))
		if err != nil {
			return out, err
		}
		if rsp.JSON201 != nil {
			warnUnmet(r.Cluster, rsp.JSON201, req.Inherited)
			warnHostRisk(r.Cluster, rsp.JSON201)
		}
	}
	if len(s.Unadopted) > 0 { // their own adoption may fail, or come much later
		found := openapi.ReconcileVolumeRequest{Holds: s.Unadopted}
		if _, err := r.SendFindings(ctx, &openapi.Volume{VolumeID: s.ID}, found); err != nil {
			return out, err
		}
	}
	recoverDisk := func(ctx context.Context, o volume.Options) error {
		found, err := volume.FindRecovery(ctx, o, s.Checkpoint)
		if err != nil {
			return err
		}
		if out.Missing = found.Missing; found.Damaged != nil && !r.o.AcceptDataLoss {
			return found.Damaged
		}
		return found.Apply(ctx)
	}
	err := r.Use(ctx, s.ID, gateway.Options{Mode: gateway.Command, Adopt: recoverDisk}, func(g *gateway.Gateway) error {
		return errors.Join(g.Reporter.Now(ctx), g.Close(context.WithoutCancel(ctx)))
	})
	return out, err
}
