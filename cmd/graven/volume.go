package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/control"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

func newVolume(a *app) *cobra.Command {
	return adviseOnSignals(group("volume", "Create block volumes and serve them as disks", "",
		newVolumeCreate(a), newVolumeServe(a), newVolumeAttach(a), newVolumeDetach(a), newVolumeLs(a), newVolumeShow(a), newVolumeTakeover(a), newVolumeJoin(a), newVolumeRelease(a),
		newVolumeSet(a), newVolumeRename(a), newVolumeMove(a), newVolumeResize(a), newVolumeUpgrade(a), newSnapshot(a),
		newVolumeExport(a), newVolumeImport(a), newVolumeCheck(a), newVolumeRecover(a), newVolumeAdopt(a), newVolumeRm(a)))
}

func newVolumeCreate(a *app) *cobra.Command {
	var r rules
	var ack, minCopies int32
	var store, from string
	var bytes size
	var block blockSize
	var source imageFlags
	fl := serveFlags{replaceAfter: defaultReplaceAfter}
	replicas := int32(3)
	capacity := size(256 << 20)
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a volume",
		Long: `Create a volume: a disk that virtual machines and kernels use over NBD. A write
is acknowledged when an ack quorum of daemons has it in the volume's log. Later
the gateway moves it to the store, which keeps everything else.

Usually the store is two copies on the disks of different daemons (--store
cluster://). It can also be a folder, or
s3://BUCKET/PREFIX?endpoint=URL&region=REGION. Endpoint and region can also come
from AWS_ENDPOINT_URL and AWS_REGION. The keys come from AWS_ACCESS_KEY_ID and
AWS_SECRET_ACCESS_KEY, or ~/.aws/credentials. A volume is as safe as its store:
a folder on this host's disk is lost with it.

With --from, the volume is a copy-on-write clone: it starts from a snapshot, in
the same store, and no data is copied. It takes a moment, whatever the size. The
snapshot and the origin can be deleted before the clone: the store keeps what
the clone needs. This host must reach the store.

--from also takes a disk image, or - for one on the standard input, and copies
it to the new disk. Raw images and files from ` + "`graven volume export`" + ` are read
directly; other formats need qemu-img. The disk is as large as the image, unless
--size makes it larger. The command says which format it has found, and checks
the image as ` + "`graven volume import`" + ` does. Name the format with --format if a
guest could have written the beginning of the file. If the copy fails, the
volume is deleted; if the command is killed, repeat it.`,
		Example: `  graven volume create v1 --size 10GiB
  graven volume create v1 --size 1TiB --store s3://volumes
  graven volume create v1 --size 1TiB --store /mnt/nfs/volumes
  graven volume create v2 --from v1@monday
  graven volume create v2 --from v1@monday --size 20GiB
  graven volume create v3 --from debian-12.qcow2 --size 20GiB
  xz -dc image.raw.xz | graven volume create v4 --from -`,
		Args: exactly("NAME"),
	}
	f := cmd.Flags()
	f.Var(&bytes, "size", "size of the disk, a multiple of 4KiB up to "+largestDisk())
	f.StringVar(&from, "from", "", "begin the disk as `VOLUME@SNAPSHOT`, or as an image file; - for the standard input")
	source.register(f)
	f.StringVar(&store, "store", "", "`FOLDER` or S3 URL for the volume's data, or cluster:// for the daemons' disks (default the servers' --volume-store, or else these disks)")
	f.Var(&block, "block-size", "logical block size of the disk when it is attached, 512 or 4096 (default 512, or that of a clone's origin)")
	f.Int32Var(&minCopies, "min-copies", 1, "with a store on the daemons' disks: the minimum number of copies of a write; with 2, writes wait while no host has room for a second copy")
	f.Int32Var(&replicas, "replicas", replicas, "number of the log's replicas, 1 to 7, each on another daemon")
	f.Int32Var(&ack, "ack", 0, "ack quorum: how many replicas must persist a write before it is acknowledged, from a majority (the default) to all")
	f.Var(&capacity, "capacity", "size of the log's ring, 64MiB or more; the gateway needs as much memory")
	formerFlag(f, "capacity", "log-capacity")
	r.register(f)
	fl.way.register(f, verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := r.check(); err != nil {
			return err
		}
		if cmd.Flags().Changed("size") {
			if err := checkVolumeSize("--size", bytes); err != nil {
				return err
			}
		}
		switch {
		case from == "" && !cmd.Flags().Changed("size"):
			return usagef("--size is missing, such as --size 10GiB")
		case from != "" && !isImage(from) && store != "":
			return usagef("--store can't be combined with --from: a clone is in the store of the other volume")
		case source != imageFlags{} && !isImage(from):
			return usagef("--format and --no-space-check are for an image: name one with --from FILE")
		case replicas < 1:
			return usagef("--replicas is %d: must be 1 to 7", replicas)
		case capacity < minVolumeRing:
			return usagef("--capacity is %s: must be 64MiB or more", humanSize(capacity))
		case minCopies < 1 || minCopies > 2:
			return usagef("--min-copies is %d: must be 1 or 2", minCopies)
		case cmd.Flags().Changed("ack") && ack < 1:
			return usagef("--ack is %d: must be at least a majority of the %d replicas", ack, replicas)
		}
		api, err := a.client()
		if err != nil {
			return err
		}
		req := openapi.CreateVolumeRequest{
			Name: args[0], Replicas: replicas, AckQuorum: ack, LogCapacityBytes: int64(capacity), Placement: r.placement(),
			BlockSizeBytes: int32(block),
		}
		var clone *cloning
		var im *image
		var place objects.Place
		if isImage(from) {
			if im, err = a.openImage(cmd.Context(), from, source.format, "graven volume create "+args[0]+" --from -"); err != nil {
				return err
			}
			defer func() { _ = im.close() }() // it was only read
			if bytes, err = im.newSize(bytes); err != nil {
				return err
			}
		}
		if from != "" && im == nil {
			if clone, err = a.newCloning(cmd.Context(), fl, from, bytes); err != nil {
				return err
			}
			req.From = clone.request()
		} else {
			var where openapi.VolumeStore
			if where, place, err = newStore(cmd.Context(), api, store); err != nil {
				return err
			}
			req.SizeBytes, req.Stores = int64(bytes), []openapi.VolumeStore{where}
		}
		if minCopies > 1 {
			req.MinCopies = minCopies
		}
		req.ForImport = im != nil
		body, err := a.createVolume(block.optional(cmd.Context()), api, fl, &req)
		if err != nil {
			return r.explain(err)
		}
		v, err := decoded[openapi.Volume](body)
		switch {
		case err != nil:
		case inCluster(&v) && len(v.Copies) == 0:
			err = a.withoutCopies(cmd.Context(), api, &v)
		case clone != nil:
			body, err = clone.finish(cmd.Context(), &v)
		case im != nil:
			body, err = a.finishImage(cmd.Context(), api, fl, &v, im, source)
		}
		if err != nil {
			return err
		}
		if err := a.show(body, func(t *table) { volumeDetails(t, &v) }); err != nil {
			return err
		}
		switch {
		case inCluster(&v):
			note(a.err, "\nThe store is %s.", copiesPlace(&v))
		case clone == nil:
			note(a.err, "\nThe store is %s.", storeText(place))
		}
		if from == "" {
			a.warnThin(cmd.Context(), api, &v)
		}
		a.warnVolatile(cmd.Context(), api, r.media, v.Log.Replicas)
		return nil
	}
	return cmd
}

// newStore returns the store for a new volume, and what kind of place it is.
func newStore(ctx context.Context, api *openapi.ClientWithResponses, text string) (openapi.VolumeStore, objects.Place, error) {
	none := func(err error) (openapi.VolumeStore, objects.Place, error) {
		return openapi.VolumeStore{}, objects.Place{}, err
	}
	if text == "" {
		one := int32(1)
		rsp, err := checked(api.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Limit: &one}))
		if err != nil {
			return none(err)
		}
		if rsp.JSON200 != nil {
			text = rsp.JSON200.DefaultStore
		}
		if text == "" {
			return none(usagef("--store is missing: name a folder or an S3 URL; the API servers have no --volume-store, and there are no two hosts whose daemons offer a disk for volumes"))
		}
	}
	if namesCluster(text) {
		return openapi.VolumeStore{StoreID: uuid.NewString(), URL: clusterStore}, objects.Place{}, nil
	}
	where, place, err := parseStore(text)
	if err != nil {
		return none(err)
	}
	if err := restoreMarker(ctx, api, where); err != nil {
		return none(err)
	}
	id, err := objects.Create(ctx, where)
	if err != nil {
		return none(storeFailed(err))
	}
	return openapi.VolumeStore{StoreID: id, URL: where.String()}, place, nil
}

// parseStore returns the place that --store names. It refuses one that is known to lose what it says to have stored.
func parseStore(text string) (objects.Location, objects.Place, error) {
	where, err := objects.ParseLocation(text)
	if err == nil {
		where, err = where.Complete(os.Getenv)
	}
	if err != nil {
		return where, objects.Place{}, usagef("--store: %s", err)
	}
	place, err := objects.Describe(where) // if that fails, opening the store says more
	if err == nil && place.Kind == objects.KindLies {
		return where, place, withHint(fmt.Errorf("%s is on %s, which acknowledges writes before they are durable: the volume would lose writes", where.Dir, place.Text),
			"name the bucket itself as --store s3://BUCKET, or a folder on another file system")
	}
	return where, place, nil
}

// restoreMarker writes the marker of a store again if that was removed, but objects of a volume are there. With a new one, that volume could
// not be opened any more.
func restoreMarker(ctx context.Context, api *openapi.ClientWithResponses, where objects.Location) error {
	body, err := fetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return err
	}
	all, err := decoded[openapi.VolumeList](body)
	for _, v := range all.Items {
		if len(v.Stores) == 1 && v.Stores[0].URL == where.String() && objects.Restore(ctx, where, v.Stores[0].StoreID, v.VolumeID) == nil {
			break
		}
	}
	return err
}

// storeText says what kind of place a store is, and what that means for its volumes.
func storeText(p objects.Place) string {
	switch p.Kind {
	case objects.KindLocal:
		return p.Text + ": if this host is lost, so is the volume.\nFor production, use the daemons' disks (--store cluster://), S3 or a network file system"
	case objects.KindVolatile:
		return p.Text + ": the volume does not survive a restart of this host"
	case objects.KindUnproven:
		return p.Text + ". Graven can't tell whether it has a volatile write cache:\n" +
			"make sure that a sync returns only when the data are safe"
	}
	return p.Text + ": the volume is as safe as that"
}

// storeFailed adds what to do to the error of a store that can't be used.
func storeFailed(err error) error {
	switch {
	case errors.Is(err, objects.ErrNoStore):
		return withHint(err, "mount the volume's file system; if the store has moved, `graven volume set NAME --store` says where it is")
	case errors.Is(err, objects.ErrForeign):
		return withHint(err, "check what is mounted there")
	}
	return err
}

func newVolumeLs(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "ls",
		Short:   "List the volumes",
		Example: `  graven volume ls`,
		Args:    exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := a.client()
			if err != nil {
				return err
			}
			var now time.Time
			body, err := fetchAll(func(from *string, limit *int32) (openapi.Response, error) {
				rsp, err := api.ListVolumesWithResponse(cmd.Context(), &openapi.ListVolumesParams{Limit: limit, Continue: from})
				if err == nil {
					now = serverTime(rsp.HTTPResponse)
				}
				return rsp, err
			})
			if err != nil {
				return err
			}
			list, err := decoded[openapi.VolumeList](body)
			if err != nil {
				return err
			}
			return a.show(body, func(t *table) { volumeRows(t, list.Items, now) })
		},
	}
}

func volumeRows(t *table, volumes []openapi.Volume, now time.Time) {
	t.row("VOLUME", "STATE", "SIZE", "USED", "NOT STORED", "LOG", "GATEWAY", "STORE", "FIGURES")
	for i := range volumes {
		v := &volumes[i]
		used, unstored, gateway := "", "", ""
		if v.Report != nil {
			used, unstored = humanSize(v.Report.UsedBytes), humanSize(v.Report.UnstoredBytes)
		}
		switch {
		case v.Log.Writer != nil:
			gateway = writerText(v.Log.Writer) + writesText(v)
		case v.UnfinishedImport != nil:
			gateway = "none: unfinished import"
		case v.LostGateway != nil:
			gateway = "lost on " + v.LostGateway.Host
		case len(v.Hosts) > 0:
			gateway = "none on " + v.Hosts[0].Host
		}
		t.row(v.Name, v.State, humanSize(v.SizeBytes), used, unstored, v.Log.State, gateway, placesText(v), figuresText(v, now))
	}
}

// writesText is for the end of a gateway's description, if writes wait or fail.
func writesText(v *openapi.Volume) string {
	switch r := v.Report; {
	case r == nil || v.State != openapi.VolumeServed:
	case r.WritesFail:
		return ", writes fail"
	case r.WaitsFor != "":
		return ", writes wait"
	}
	return ""
}

// figuresText says how old the figures of a volume's report are. A gateway reports each change within control.NumbersEvery.
func figuresText(v *openapi.Volume, now time.Time) string {
	if v.Report == nil {
		return ""
	}
	switch age := max(0, now.Sub(v.Report.At)); {
	case v.State == openapi.VolumeServed && age > control.NumbersEvery:
		return fmt.Sprintf("up to %.0f s old", control.NumbersEvery.Seconds())
	case age < 2*time.Minute:
		return fmt.Sprintf("%.0f s old", age.Seconds())
	case age < 2*time.Hour:
		return fmt.Sprintf("%.0f min old", age.Minutes())
	case age < 48*time.Hour:
		return fmt.Sprintf("%.0f h old", age.Hours())
	default:
		return fmt.Sprintf("%.0f days old", age.Hours()/24)
	}
}

func storeURLs(v *openapi.Volume) string {
	text := ""
	for i, st := range v.Stores {
		if i > 0 {
			text += ", moving to "
		}
		text += st.URL
	}
	return text
}

func newVolumeShow(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "show NAME",
		Short:   "Show one volume with its gateway, log, and store or copies",
		Example: `  graven volume show v1`,
		Args:    exactly("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.client()
			if err != nil {
				return err
			}
			rsp, err := checked(api.GetVolumeWithResponse(cmd.Context(), args[0]))
			if err != nil {
				return volumeHint(err)
			}
			v, err := decoded[openapi.Volume](rsp.Body)
			if err != nil {
				return err
			}
			return a.show(rsp.Body, func(t *table) { volumeDetails(t, &v) })
		},
	}
}

func volumeDetails(t *table, v *openapi.Volume) {
	t.row("volume", v.Name)
	t.row("volume ID", v.VolumeID)
	t.row("state", v.State)
	if v.Adopting {
		t.row("adoption", fmt.Sprintf("not finished: repeat `graven volume adopt %s`", v.Name))
	}
	t.row("size", humanSize(v.SizeBytes))
	if v.BlockSizeBytes != 0 {
		t.row("block size", v.BlockSizeBytes)
	}
	if r := v.Report; r != nil {
		t.row("used", humanSize(r.UsedBytes))
	}
	if len(v.Hosts) > 0 {
		t.row("host", listedText(v.Hosts))
	}
	if w := v.Log.Writer; w != nil {
		t.row("gateway", writerText(w)+", since "+t.stamp(w.Since)+writesText(v))
	}
	if g := v.LostGateway; g != nil {
		t.row("lost gateway", fmt.Sprintf("on %s; start it again there, or run `graven volume release %s` there", g.Host, v.Name))
	}
	if v.UnfinishedImport != nil {
		t.row("import", importText(v))
	}
	if v.SnapshotCount > 0 {
		t.row("snapshots", v.SnapshotCount)
	}
	if len(v.Clones) > 0 {
		t.row("clones", cloneNames(v))
	}
	if c := v.ClonedFrom; c != nil {
		text := snapshotName{c.Volume, c.Snapshot}.String()
		if c.Retired != nil {
			text += "; that volume was deleted, and the store keeps what its clones need"
		}
		t.row("cloned from", text)
	}
	unreadableRow(t, v)
	t.row("store", storeURLs(v))
	for _, f := range v.FormerStores {
		if !f.Emptied {
			t.row("still has objects", f.URL)
		}
	}
	if r := v.Report; r != nil {
		if r.StoredBytes > 0 {
			t.row("stored", storedText(r))
		}
		t.row("not stored yet", unstoredText(r))
		if r.UncopiedBytes > 0 {
			t.row("not copied yet", uncopiedText(r))
		}
		if r.CopyError != "" {
			t.row("copying's error", r.CopyError)
		}
		if r.FormatVersion == format.Version1 {
			t.row("format", fmt.Sprintf("1; `graven volume upgrade %s` lets all unused space be freed", v.Name))
		}
		if r.WaitsFor != "" && v.State == openapi.VolumeServed {
			t.row("writes wait for", r.WaitsFor)
		}
		if r.StoreError != "" {
			t.row("store's error", r.StoreError)
		}
		if r.Damage != "" {
			t.row("damage", r.Damage)
		}
		t.row("reported", t.stamp(r.At))
	}
	if v.Log.Owner != "" {
		t.row("owner", ownerText(&v.Log))
	}
	t.row("created", t.stamp(v.CreatedAt))
	t.row("log", fmt.Sprintf("%s, %s, %s", v.Log.Name, v.Log.State, humanSize(v.Log.CapacityBytes)))
	t.row("acknowledged by", fmt.Sprintf("%d of %d", v.Log.AckQuorum, len(members(&v.Log))))
	replicaRows(t, &v.Log)
	copyRows(t, v)
}

// storedText says what the store takes, and what of that is about to be deleted.
func storedText(r *openapi.VolumeReport) string {
	if r.FreeingBytes > 0 {
		return fmt.Sprintf("%s, %s of it being freed", humanSize(r.StoredBytes), humanSize(r.FreeingBytes))
	}
	return humanSize(r.StoredBytes)
}

func unstoredText(r *openapi.VolumeReport) string {
	text := humanSize(r.UnstoredBytes)
	if r.UnstoredSince != nil {
		text += ", the oldest for " + r.At.Sub(*r.UnstoredSince).Round(time.Second).String()
	}
	return text
}

// volumeHint adds what to do when a volume does not exist or can't be deleted.
func volumeHint(err error) error {
	switch {
	case openapi.IsProblem(err, openapi.ProblemNotFound):
		return withHint(err, "`graven volume ls` lists the volumes")
	case isAgentsLog(err):
		return withHint(err, "an agent repairs the volume: repeat the command when it has ended")
	case isCommandsLog(err):
		return withHint(err, awaitCommand)
	case openapi.IsProblem(err, openapi.ProblemLogInUse):
		return withHint(err, "stop its gateway first")
	}
	return err
}

// nameHint adds what to do when another volume has the name.
func nameHint(err error, name string) error {
	if openapi.IsProblem(err, openapi.ProblemNameTaken) {
		return withHint(err, "`graven volume show %s` shows that volume; for another one, choose another name", name)
	}
	return err
}

func findVolume(ctx context.Context, api *openapi.ClientWithResponses, name string) (openapi.Volume, error) {
	rsp, err := checked(api.GetVolumeWithResponse(ctx, name))
	if err != nil {
		return openapi.Volume{}, volumeHint(err)
	}
	return decoded[openapi.Volume](rsp.Body)
}

// volumeLine is a volume as a line.
func volumeLine(v *openapi.Volume) string {
	text := fmt.Sprintf("volume %s %s, %s", v.Name, v.State, humanSize(v.SizeBytes))
	if v.Report != nil {
		for _, f := range [][2]string{{", store: ", v.Report.StoreError}, {", damage: ", v.Report.Damage}} {
			if f[1] != "" {
				text += f[0] + f[1]
			}
		}
	}
	return text
}
