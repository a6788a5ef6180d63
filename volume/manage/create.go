package manage

import (
	"cmp"
	"context"
	"strings"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/objects"
)

// CreateOptions describe a new volume. An empty volume needs only Size.
type CreateOptions struct {
	// Size is the size of the disk, a multiple of 4 KiB. With From or Image, 0 takes their size.
	Size int64
	// From makes the volume a copy-on-write clone of a snapshot, in the store of that snapshot.
	From SnapshotName
	// Image, unless nil, is copied to the new disk. If the copy fails, the volume is deleted.
	Image *Image

	// Store is a folder, an S3 URL, or cluster:// for the daemons' disks. The API servers have the default.
	Store string
	// BlockSize is the logical block size of the attached disk, 512 or 4096. The default is 512, or
	// the block size of a clone's origin or of a checked export.
	BlockSize int32
	// Copies is how many copies the volume has on the daemons' disks, 2 or 3. By default, a clone has as
	// many as its origin, and the API server decides for another volume.
	Copies int32
	// MinCopies is how many copies on the daemons' disks a write needs, 1 (the default) or 2. A clone has at
	// least its origin's number, unless Spec names another.
	MinCopies int32

	// Encrypt says whether the volume is encrypted. If nil, it is with MasterKey, as a clone of an encrypted volume,
	// and if that is the API servers' default. The default of MasterKey is the origin's key, or else the servers'.
	Encrypt   *bool
	MasterKey string
	// Replicas (default 3), AckQuorum (default a majority), LogCapacity (default 256 MiB) and
	// Placement describe the volume's log.
	Replicas, AckQuorum int32
	LogCapacity         int64
	Placement           openapi.PlacementRules

	// Spec has all options, such as groups, limits and policies. The fields above have precedence.
	Spec openapi.VolumeSpec

	inherited        *spec.Spec // from a backup
	inheritedParties *[]string
	copyOf           string
	// holdOnly leaves the disk of a clone to its first gateway, once the origin keeps the snapshot. The
	// creation then need not wait until the new log's replicas are written.
	holdOnly bool
}

// CreateResult is the result of [Manager.Create].
type CreateResult struct {
	Result
	Record openapi.Volume

	// JSON is Record as the API server has sent it, with the members that later releases add.
	JSON []byte
	// Place says what kind of place the store is. It is zero for a clone, and on the daemons' disks.
	// Warnings says what a kind that is not durable means; no Notice repeats that warning.
	Place objects.Place
}

// Encrypts reports whether the options ask for an encrypted volume.
func (o *CreateOptions) Encrypts() bool {
	s := o.spec()
	return s.MasterKey != "" || (s.Encrypt != nil && *s.Encrypt)
}

// spec joins Spec and the fields that were released before it.
func (o *CreateOptions) spec() spec.Spec {
	s := spec.Or(spec.Spec{
		BlockSizeBytes: o.BlockSize, Copies: o.Copies, MinCopies: o.MinCopies, Encrypt: o.Encrypt,
		MasterKey: o.MasterKey, Replicas: o.Replicas, AckQuorum: o.AckQuorum, LogCapacityBytes: o.LogCapacity,
		Placement: o.Placement,
	}, o.Spec)
	// Equal jobs have equal requests if the default is left out. For a clone, the default is the origin's number, and
	// the released field has always taken 1 for that default.
	overridesOrigin := o.isClone() && o.Spec.MinCopies == 1
	if s.MinCopies == 1 && !overridesOrigin {
		s.MinCopies = 0
	}
	return s
}

func (o *CreateOptions) isClone() bool { return o.From != SnapshotName{} }

func (o *CreateOptions) check() error {
	switch {
	case o.isClone() && o.Image != nil:
		return fault.Invalidf("a volume can't begin as both a snapshot and an image")
	case o.isClone() && o.Store != "":
		return fault.Invalidf("a clone can't have a store of its own: it is in the store of its origin")
	case o.LogCapacity != 0 && o.LogCapacity < limits.MinLogCapacity:
		return fault.Invalidf("the capacity of the log is %s: must be 64MiB or more", words.Size(o.LogCapacity))
	case o.Copies != 0 && o.Copies != 2 && o.Copies != 3:
		return fault.Invalidf("the number of copies is %d: must be 2 or 3", o.Copies)
	case o.MasterKey != "" && masterkey.CheckName(o.MasterKey) != nil:
		return masterkey.CheckName(o.MasterKey)
	case o.MinCopies < 0 || o.MinCopies > 2:
		return fault.Invalidf("the minimum number of copies is %d: must be 1 or 2", o.MinCopies)
	case o.Size == 0 && (o.isClone() || o.Image != nil):
		return nil
	}
	return limits.CheckVolumeSize("the size", o.Size)
}

// Create creates a volume: an empty disk, a clone of a snapshot, or a copy of an image. It
// completes a clone or a copy that an interrupted call has left unfinished.
func (m *Manager) Create(ctx context.Context, name string, o CreateOptions) (_ *CreateResult, err error) {
	defer classify(ctx, &err)
	if err := o.check(); err != nil {
		return nil, err
	}
	wanted := o.spec()
	if o.inherited == nil {
		wanted.Replicas = cmp.Or(wanted.Replicas, limits.DefaultReplicas)
		wanted.LogCapacityBytes = cmp.Or(wanted.LogCapacityBytes, limits.DefaultLogCapacity)
	}
	c := &creation{Cluster: m.begin(), o: o, request: openapi.CreateVolumeRequest{Name: name, Inherited: o.inherited}}
	c.request.InheritedParties, c.request.CopyOf = o.inheritedParties, o.copyOf
	spec.Into(&c.request, wanted)
	if err := m.do(ctx, c.Cluster, operation{request: c.jobRequest(), work: c.work, adopt: c.adopt}); err != nil {
		return nil, err
	}
	if wanted.Placement.Media == "" && apicall.IsVolatile(ctx, c.API, c.made.Log.Replicas) {
		c.Feedback.Warnf("%s", apicall.VolatileWarning)
	}
	r := &CreateResult{resultOf(c.Cluster, &c.made), c.made, c.body, c.place}
	if risk := storeRisk(c.place); risk != "" {
		r.Warnings = append(r.Warnings, risk)
	}
	return r, nil
}

// creation is one call of Create.
type creation struct {
	*gateway.Cluster
	o       CreateOptions
	request openapi.CreateVolumeRequest
	place   objects.Place
	made    openapi.Volume
	body    []byte // from which made was decoded
}

// jobRequest returns the job that does the same as the creation, or zero if there is none.
func (c *creation) jobRequest() openapi.JobRequest {
	r, err := c.o.JobRequest(c.request.Name)
	if err != nil { // the creation says what is wrong with a store
		return openapi.JobRequest{}
	}
	r.Replicas, r.LogCapacityBytes = c.request.Replicas, c.request.LogCapacityBytes
	return r
}

func (c *creation) work(ctx context.Context, _ *openapi.Job) (_ *openapi.JobResult, err error) {
	switch {
	case c.o.isClone():
		err = c.clone(ctx)
	case c.o.Image != nil:
		err = c.fromImage(ctx)
	default:
		if err = c.inStore(ctx, c.o.Size); err == nil {
			c.warnThin(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	wanted := c.o.inherited
	if c.o.copyOf != "" { // its policies are withheld
		wanted = new(spec.Without(*wanted, "policy", "default-policy"))
	}
	warnUnmet(c.Cluster, &c.made, wanted)
	explainRedundancy(c.Cluster, &c.made)
	warnHostRisk(c.Cluster, &c.made)
	warnDegraded(c.Cluster, &c.made)
	return created(&c.made, nil), nil
}

func (c *creation) adopt(ctx context.Context, job *openapi.Job) error {
	c.made.VolumeID = job.Volumes[0].VolumeID
	if store := job.Request.Store; store != "" && store != apicall.ClusterStore {
		_, c.place, _ = gateway.ParseStore(store) // only for the result
	}
	return c.reload(ctx)
}

// inStore creates the record of a volume that is not a clone.
func (c *creation) inStore(ctx context.Context, size int64) error {
	store, place, err := newStore(ctx, c.Cluster, c.o.Store)
	if err != nil {
		return err
	}
	c.place, c.request.SizeBytes, c.request.Stores = place, size, []openapi.VolumeStore{store}
	return c.record(ctx)
}

// record creates the volume's record, or finds the record that an interrupted call has left.
func (c *creation) record(ctx context.Context) error {
	err := c.post(ctx)
	if openapi.IsProblem(err, openapi.ProblemNameTaken) {
		err = c.resume(ctx, err)
	}
	return err
}

func (c *creation) post(ctx context.Context) error {
	key := uuid.NewString()
	rsp, err := apicall.Checked(c.API.CreateVolumeWithResponse(apiclient.Optional(ctx, "copy_of"),
		&openapi.CreateVolumeParams{IdempotencyKey: &key}, c.request, apicall.AsStep))
	if err != nil {
		return apicall.NameHint(apicall.VolumeHint(err), c.request.Name)
	}
	return c.keep(rsp.Body)
}

// reload gets the record again, after the disk was made.
func (c *creation) reload(ctx context.Context) error {
	rsp, err := apicall.Checked(c.API.GetVolumeWithResponse(ctx, c.made.VolumeID))
	if err != nil {
		return apicall.VolumeHint(err)
	}
	return c.keep(rsp.Body)
}

// keep takes the record from an answer of the API.
func (c *creation) keep(body []byte) (err error) {
	c.body = body
	c.made, err = apicall.Decoded[openapi.Volume](body)
	return err
}

// resume continues with the volume that has the name, if the same call has left that volume
// unfinished. A volume that was to get an image is created again. Otherwise resume returns taken.
func (c *creation) resume(ctx context.Context, taken error) error {
	old, err := findTarget(ctx, c.Cluster, c.request.Name)
	if err != nil {
		return taken
	}
	switch v, from := &old.volume, c.request.From; {
	case v.State == openapi.VolumeDeleting:
		return fault.WithHint(taken, "its deletion has not ended: `graven volume rm %s` completes it", v.Name)
	case from != nil && v.ClonedFrom != nil && v.ClonedFrom.VolumeID == from.Volume && v.ClonedFrom.SnapshotID == from.Snapshot:
		if v.Report != nil || v.State != openapi.VolumeIdle {
			return fault.WithHint(taken, "it is a clone of that snapshot, of %s, and ready for use; for another one, choose another name", words.Size(v.SizeBytes))
		}
		if v.Encryption == nil && c.o.Encrypts() {
			return fault.WithHint(taken, "that clone is not encrypted: delete it, or choose another name")
		}
		c.made = *v
		return nil
	case c.request.ForImport && v.State == openapi.VolumeIdle && v.SnapshotCount <= 1:
		if left, err := old.wasLeftUnfilled(ctx); err != nil || !left {
			return taken
		}
		c.Feedback.Infof("Volume %s was left incomplete by an interrupted command. It is deleted and created again.", v.Name)
		if err := deleteVolume(ctx, c.Cluster, v, false); err != nil {
			return apicall.VolumeHint(err)
		}
		return c.post(ctx)
	}
	return taken
}

// warnUnmet names the inherited options that a new volume has not got.
func warnUnmet(c *gateway.Cluster, v *openapi.Volume, inherited *spec.Spec) {
	if inherited == nil {
		return
	}
	wanted := *inherited
	if !apicall.InCluster(v) {
		wanted = spec.Without(wanted, "copies", "min-copies", "locality")
	}
	if v.Encryption != nil && wanted.Compress != nil && *wanted.Compress {
		c.Feedback.Warnf("volume %s is encrypted, so it does not have its former --compress, and needs room for its "+
			"uncompressed data", v.Name)
		wanted = spec.Without(wanted, "compress")
	}
	if unmet := spec.Unmet(wanted, spec.OfVolume(v)); len(unmet) > 0 {
		c.Feedback.Warnf("volume %s does not have its former %s, because this cluster lacks the hosts or the "+
			"policies, or you lack the rights or the quota; see `graven volume set`",
			v.Name, strings.Join(unmet, " "))
	}
}

// warnThin warns if the store can't hold the whole size of the new volume.
func (c *creation) warnThin(ctx context.Context) {
	room, known := roomOf(ctx, c.Cluster, &c.made, 0, noFillLimit)
	if known && room.most < uint64(c.made.SizeBytes) {
		c.Feedback.Warnf("the volume can hold %s, and its store has room for only %s: writes beyond that fail until you add room", words.Size(c.made.SizeBytes), words.Size(room.most))
	}
}
