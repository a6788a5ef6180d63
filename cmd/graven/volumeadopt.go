package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/internal/adoption"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume"
)

// volumeAdoption is one run of `volume adopt`.
type volumeAdoption struct {
	*app
	rules
	serveFlags
	store            string
	all, yes, accept bool
	size, capacity   size
	replicas         int32
}

func newVolumeAdopt(a *app) *cobra.Command {
	r := &volumeAdoption{app: a, serveFlags: serveFlags{replaceAfter: defaultReplaceAfter}}
	cmd := &cobra.Command{
		Use:   "adopt [VOLUME[=NAME]...]",
		Short: "Adopt volumes that are in a store but unknown to the cluster",
		Long: `Adopt volumes that are in a store and that the cluster does not know: etcd was
lost, or restored from a backup that is older than they are. ` + "`graven store ls`" + `
lists them. The command needs the rights of an admin.

Each volume gets a new log, and its data is recovered from the store. Writes
that only the old log had are lost. Snapshots stay, and a volume's origins and
clones are adopted with it.

VOLUME is a name or an ID, of which the first 8 characters are enough. =NAME
gives the volume another name. Releases before 0.7.0 stored no names: such a
volume needs =NAME, and is called volume-ID if it is adopted as an origin or a
clone.

Stop the volumes' gateways first, and start all agents with store disks. Never
adopt a volume that another cluster still uses: both would damage it. If the
command is interrupted, repeat it.`,
		Example: `  graven volume adopt --all
  graven volume adopt db web --store s3://volumes
  graven volume adopt 4f1c0e6a=db --size 20GiB  # stored before 0.7.0`,
	}
	f := cmd.Flags()
	f.BoolVar(&r.all, "all", false, "adopt every volume whose name the store has")
	f.StringVar(&r.store, "store", clusterStore, "`FOLDER` or S3 URL with the volumes, or cluster:// for the daemons' disks")
	f.Var(&r.size, "size", "size of the disk, for one volume whose size the store does not have")
	f.Int32Var(&r.replicas, "replicas", 0, "number of each log's replicas, 1 to 7 (default as before, or 3)")
	f.Var(&r.capacity, "capacity", "size of each log's ring (default as before, or 256MiB)")
	f.BoolVar(&r.accept, "accept-data-loss", false, "also adopt volumes that lack objects, or of which only one copy was found")
	f.BoolVar(&r.yes, "yes", false, "don't ask")
	r.register(f)
	r.way.register(f, verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		picks, err := r.picks(cmd, args)
		if err != nil {
			return err
		}
		return r.run(cmd.Context(), picks)
	}
	return cmd
}

// picks checks the command line, and returns the volumes that it names.
func (r *volumeAdoption) picks(cmd *cobra.Command, args []string) (picks []adoption.Pick, err error) {
	given := cmd.Flags().Changed
	switch {
	case len(args) == 0 && !r.all:
		return nil, usagef("VOLUME or --all is missing: `graven store ls` lists the volumes")
	case given("size") && (len(args) != 1 || r.all):
		return nil, usagef("--size is for one volume: name only that one")
	case given("replicas") && (r.replicas < 1 || r.replicas > 7):
		return nil, usagef("--replicas is %d: must be 1 to 7", r.replicas)
	case given("capacity") && r.capacity < minVolumeRing:
		return nil, usagef("--capacity is %s: must be 64MiB or more", humanSize(r.capacity))
	case !r.yes && !isTerminal(r.in):
		return nil, usagef("adopting volumes needs a confirmation: run the command at a terminal, or with --yes")
	case given("size"):
		err = checkVolumeSize("--size", r.size)
	}
	for _, arg := range args {
		which, name, renamed := strings.Cut(arg, "=")
		if which == "" || renamed && name == "" {
			return nil, usagef("the argument %q is neither VOLUME nor VOLUME=NAME", arg)
		}
		picks = append(picks, adoption.Pick{Volume: which, Name: name, Size: int64(r.size)})
	}
	return picks, cmp.Or(err, r.rules.check())
}

func (r *volumeAdoption) run(ctx context.Context, picks []adoption.Pick) error {
	api, err := r.client()
	if err != nil {
		return err
	}
	known, err := knownVolumes(ctx, api)
	if err != nil {
		return err
	}
	c, store, err := r.readCatalog(ctx, api, &known, r.store)
	if errors.Is(err, errIsDisk) {
		return withHint(fmt.Errorf("%s is a store disk", r.store), "start an agent with this --store-dir, and repeat the command without --store")
	}
	if err != nil {
		return err
	}
	r.warnOfOtherStores(c, &known, store)
	plan, err := c.Plan(picks, r.all)
	if err == nil {
		err = r.confirmPlan(ctx, plan)
	}
	if err != nil {
		return err
	}
	adopted := []adoptedVolume{}
	for i := range plan.Steps {
		one, err := r.adopt(ctx, api, &plan.Steps[i], store)
		if err != nil {
			return adoptionFailed(plan.Steps[i].Request.Name, err)
		}
		adopted = append(adopted, one)
	}
	if err := r.showValue(map[string]any{"items": adopted}, func(t *table) { adoptedRows(t, adopted) }); err != nil {
		return err
	}
	if len(adopted) > 0 {
		note(r.err, "\nCheck the guests' file systems before they are used: they may be as after a power cut.")
	}
	if len(plan.Left) > 0 {
		return fmt.Errorf("%s not adopted, for the reasons above", count(uint64(len(plan.Left)), "volume"))
	}
	return nil
}

// warnOfOtherStores names the volumes in a folder or a bucket that the cluster uses in another store. A move can leave objects in both stores, and the
// cluster may have the older ones.
func (r *volumeAdoption) warnOfOtherStores(c *adoption.Catalog, known *openapi.VolumeList, store openapi.VolumeStore) {
	if store.URL == clusterStore {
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
			note(r.err, "warning: the cluster uses volume %s in %s, but %s also has objects of that volume. If the volume was last moved to %[3]s, the cluster has outdated data.",
				k.Name, k.Stores[0].URL, r.store)
		}
	}
}

// adoptionFailed adds what to do when a volume could not be adopted. Those before it stay adopted.
func adoptionFailed(name string, err error) error {
	err = fmt.Errorf("adopt volume %s: %w", name, err)
	switch {
	case openapi.IsProblem(err, openapi.ProblemNoPlacement):
		return withHint(err, "its new log does not fit: start more agents, or repeat the command with a lower --replicas or --capacity")
	case errors.Is(err, volume.ErrDamaged):
		return withHint(err, "put the object back from the store's backup, or add --accept-data-loss to adopt the disk as it was before")
	}
	return withHint(err, "repeat the command to go on")
}

// confirmPlan says what the command will do, and asks for it.
func (r *volumeAdoption) confirmPlan(ctx context.Context, plan *adoption.Plan) error {
	for _, v := range plan.Done {
		note(r.err, "The cluster knows volume %s (%s) already.", v.Name, v.ID)
	}
	for _, err := range plan.Left {
		note(r.err, "note: %v", err)
	}
	for _, text := range plan.Notes {
		note(r.err, "note: %s", text)
	}
	var names, doubts []string
	for i := range plan.Steps {
		names, doubts = append(names, plan.Steps[i].Request.Name), append(doubts, plan.Steps[i].Doubts...)
	}
	for _, text := range doubts {
		note(r.err, "warning: %s", text)
	}
	switch {
	case len(doubts) > 0 && !r.accept:
		return withHint(errors.New("nothing was adopted: the store may not have all data"),
			"start all agents with store disks, or put the missing objects back; if there is no more, add --accept-data-loss")
	case len(names) == 0 && len(plan.Done)+len(plan.Left) == 0:
		note(r.err, "The cluster knows all volumes in %s.", r.store)
	}
	if len(names) == 0 || r.yes {
		return nil
	}
	note(r.err, "This adopts %s. No gateway, also of another cluster, may use them.", listed(names))
	return r.confirmTo(ctx, "go on", "adopted", "word adopt", "adopt")
}

// adoptedVolume is an item in the output of `volume adopt`.
type adoptedVolume struct {
	Volume    string `json:"volume"`
	VolumeID  string `json:"volume_id"`
	SizeBytes int64  `json:"size_bytes"`
	Snapshots int    `json:"snapshot_count"`
	Missing   int    `json:"missing_objects"`
}

func adoptedRows(t *table, all []adoptedVolume) {
	if len(all) > 0 {
		t.row("VOLUME", "VOLUME ID", "SIZE", "SNAPSHOTS", "MISSING OBJECTS")
	}
	for _, v := range all {
		t.row(v.Volume, v.VolumeID, humanSize(v.SizeBytes), v.Snapshots, v.Missing)
	}
}

// adopt gives a volume its record, unless an earlier run has, and recovers its disk.
func (r *volumeAdoption) adopt(ctx context.Context, api *openapi.ClientWithResponses, s *adoption.Step, store openapi.VolumeStore) (adoptedVolume, error) {
	out := adoptedVolume{Volume: s.Request.Name, VolumeID: s.ID, SizeBytes: s.Request.SizeBytes, Snapshots: s.Snapshots}
	if !s.Unfinished {
		req, key := s.Request, uuid.NewString()
		req.Stores, req.Placement, req.LogCapacityBytes = []openapi.VolumeStore{store}, r.placement(), cmp.Or(int64(r.capacity), req.LogCapacityBytes)
		if r.replicas != 0 {
			req.Replicas, req.AckQuorum = r.replicas, 0
		}
		if _, err := checked(api.CreateVolumeWithResponse(ctx, &openapi.CreateVolumeParams{IdempotencyKey: &key}, req)); err != nil {
			return out, r.explain(err)
		}
	}
	log, err := newLogger(r.logTo(), "warn")
	if err != nil {
		return out, err
	}
	g := gateway{app: r.app, serveFlags: r.serveFlags, log: log, brief: true}
	g.adopts = func(ctx context.Context, o volume.Options) error {
		if g.record.ClonedFrom != nil {
			o.Origin = &volume.Origin{}
		}
		found, err := volume.FindRecovery(ctx, o, s.Checkpoint)
		if err != nil {
			return err
		}
		if out.Missing = found.Missing; found.Damaged != nil && !r.accept {
			return found.Damaged
		}
		return found.Apply(ctx)
	}
	return out, g.with(ctx, s.ID, func() error {
		return errors.Join(g.report.Now(ctx), g.close(context.WithoutCancel(ctx)))
	})
}
