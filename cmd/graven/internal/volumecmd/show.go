package volumecmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/manage"
)

func newShow(a *ui.App) *cobra.Command {
	var parts bool
	cmd := &cobra.Command{
		Use:     "show NAME",
		Short:   "Show one volume with its gateway, log, and store or copies",
		Example: `  graven volume show v1`,
		Args:    ui.Exactly("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			rsp, err := apicall.Checked(api.GetVolumeWithResponse(cmd.Context(), args[0]))
			if err != nil {
				return apicall.VolumeHint(err)
			}
			v, err := apicall.Decoded[openapi.Volume](rsp.Body)
			if err != nil {
				return err
			}
			noteOutdated(a, v)
			return a.Show(rsp.Body, func(t *ui.Table) {
				if volumeDetails(t, &v); parts {
					partRows(t, &v)
				}
			})
		},
	}
	cmd.Flags().BoolVar(&parts, "parts", false, "also list each copy of each part")
	return cmd
}

func volumeDetails(t *ui.Table, v *openapi.Volume) {
	t.Row("volume", v.Name)
	t.Row("volume ID", v.VolumeID)
	t.Row("state", v.State)
	if v.Adopting {
		t.Row("adoption", fmt.Sprintf("not finished: repeat `graven volume adopt %s`", v.Name))
	}
	for _, d := range v.Differences {
		t.Row("outdated", d.Detail)
	}
	t.Row("size", words.Size(v.SizeBytes))
	if v.BlockSizeBytes != 0 {
		t.Row("block size", v.BlockSizeBytes)
	}
	if r := v.Report; r != nil {
		t.Row("used", words.Size(r.UsedBytes))
	}
	if v.Encryption != nil {
		t.Row("encrypted", encryptionText(v))
	}
	compressionRows(t, v)
	if len(v.NextMasterKeys) > 0 {
		t.Row("rotation", "to "+words.List(v.NextMasterKeys)+", not finished")
	}
	loadRows(t, v)
	publicationRows(t, v)
	if len(v.Hosts) > 0 && v.Publication == nil {
		t.Row("host", listedText(v.Hosts))
	}
	if w := v.Log.Writer; w != nil {
		t.Row("gateway", apicall.WriterName(w)+", since "+t.Stamp(w.Since)+writesText(v))
	}
	if g := v.LostGateway; g != nil {
		t.Row("lost gateway", fmt.Sprintf("on %s; start it again there, or run `graven volume release %s` there", g.Host, v.Name))
	}
	if v.UnfinishedImport != nil {
		t.Row("import", apicall.ImportText(v))
	}
	if v.SnapshotCount > 0 {
		t.Row("snapshots", v.SnapshotCount)
	}
	if len(v.Clones) > 0 {
		t.Row("clones", apicall.CloneNames(v))
	}
	if c := v.ClonedFrom; c != nil {
		text := manage.SnapshotName{Volume: c.Volume, Snapshot: c.Snapshot}.String()
		if c.Retired != nil {
			text += "; that volume was deleted, and the store keeps what its clones need"
		}
		t.Row("cloned from", text)
	}
	unreadableRow(t, v)
	t.Row("store", storeURLs(v))
	if len(v.Parts) > 0 {
		t.Row("spread", partsText(v)+"; --parts lists them")
	}
	if v.HostRisk != "" {
		t.Row("risk", v.HostRisk)
	}
	if v.NoLocality {
		t.Row("locality", "off")
	}
	if n := v.IndependentCopies; n != nil && *n < v.WantedCopies {
		t.Row("copies", fmt.Sprintf("only %d of %d are complete, available and independent", *n, v.WantedCopies))
	} else if v.WantedCopies > 2 {
		t.Row("copies", v.WantedCopies)
	}
	for _, f := range v.FormerStores {
		if !f.Emptied {
			t.Row("still has objects", f.URL)
		}
	}
	if r := v.Report; r != nil {
		if r.StoredBytes > 0 {
			t.Row("stored", storedText(r))
		}
		t.Row("not stored yet", unstoredText(r))
		if r.UncopiedBytes > 0 {
			t.Row("not copied yet", uncopiedText(r))
		}
		if r.CopyError != "" {
			t.Row("copying's error", r.CopyError)
		}
		if r.FormatVersion == format.Version1 {
			t.Row("format", "1, until its next open")
		}
		if r.WaitsFor != "" && v.State == openapi.VolumeServed {
			t.Row("writes wait for", r.WaitsFor)
		}
		if r.StoreError != "" {
			t.Row("store's error", r.StoreError)
		}
		if r.Damage != "" {
			t.Row("damage", r.Damage)
		}
		t.Row("reported", t.Stamp(r.At))
	}
	if v.Log.Owner != "" {
		t.Row("owner", ui.OwnerText(&v.Log))
	}
	t.Row("created", t.Stamp(v.CreatedAt))
	t.Row("log", fmt.Sprintf("%s, %s, %s", v.Log.Name, v.Log.State, words.Size(v.Log.CapacityBytes)))
	t.Row("acknowledged by", fmt.Sprintf("%d of %d", v.Log.AckQuorum, len(apicall.Members(&v.Log))))
	optionRows(t, v)
	ui.ReplicaRows(t, &v.Log)
	copyRows(t, v)
}

// storedText shows the stored bytes, and the part that garbage collection is about to delete.
func storedText(r *openapi.VolumeReport) string {
	if r.FreeingBytes > 0 {
		return fmt.Sprintf("%s, %s of it being freed", words.Size(r.StoredBytes), words.Size(r.FreeingBytes))
	}
	return words.Size(r.StoredBytes)
}

func unstoredText(r *openapi.VolumeReport) string {
	text := words.Size(r.UnstoredBytes)
	if r.UnstoredSince != nil {
		text += ", the oldest for " + r.At.Sub(*r.UnstoredSince).Round(time.Second).String()
	}
	return text
}

// uncopiedText says how much the copy that is being filled still lacks.
func uncopiedText(r *openapi.VolumeReport) string {
	text := words.Size(r.UncopiedBytes)
	if r.UncopiedSeconds > 0 {
		text += ", for about " + wholeSeconds(float64(r.UncopiedSeconds)) + " more"
	}
	return text
}

// copyRows lists a volume's copies on the daemons' disks.
func copyRows(t *ui.Table, v *openapi.Volume) {
	if len(v.Parts) > 0 {
		holdingRows(t, v)
	} else {
		copyTable(t, "COPY ON", v.Copies, v.Log.Epoch > 0)
	}
	originRows(t, v)
}

func copyTable(t *ui.Table, title string, copies []openapi.VolumeCopy, opened bool) {
	if len(copies) == 0 {
		return
	}
	_ = t.Flush()
	t.Row()
	t.Row(title, "DISK", "COPY", "SIZE", "DAMAGED OBJECTS")
	for i := range copies {
		c := &copies[i]
		state := "incomplete"
		switch {
		case c.Missing > 0:
			state = "lacks objects"
		case c.Complete && c.Misplaced != "":
			state = "complete, but " + ui.Printable(c.Misplaced)
		case c.Complete:
			state = "complete"
		case !opened:
			state = "new"
		}
		disk := string(c.State)
		if c.AwaySeconds > 0 {
			disk += " for " + wholeSeconds(c.AwaySeconds)
		}
		stored := ""
		if c.Bytes > 0 { // its daemon has reported it
			stored = words.Size(c.Bytes)
		}
		t.Row(apicall.DiskName(c.DaemonID, c.DiskNumber), disk, state, stored, c.Damaged)
	}
}

func wholeSeconds(s float64) string { return ui.Seconds(s).Round(time.Second).String() }

func encryptionText(v *openapi.Volume) string {
	key, flatten := "with master key "+v.Encryption.MasterKey, "`graven volume flatten "+v.Name+"`"
	switch v.Plaintext {
	case openapi.PlaintextSome:
		return "in part, " + key + "; the blocks from its origin are plain until " + flatten
	case openapi.PlaintextUnknown:
		return key + "; a part may be plain if it began as a clone, which its next open tells"
	default:
		return key
	}
}

// optionRows adds the options of a volume that have no row of their own.
func optionRows(t *ui.Table, v *openapi.Volume) {
	rest := spec.Without(v.Spec, "replicas", "capacity", "copies", "locality", "block-size", "encrypt", "master-key",
		"compress", "owner", "iops", "bandwidth", "policy", "together")
	if v.Log.Owner != "" {
		rest.Groups = nil
	}
	if rest.MinCopies == 1 {
		rest.MinCopies = 0
	}
	specRows(t, &rest)
}

// specRows adds a row for each option that is set.
func specRows(t *ui.Table, s *spec.Spec) {
	for _, o := range spec.Options() {
		if o.IsSet(s) {
			t.Row(strings.ReplaceAll(o.Name, "-", " "), ui.Printable(o.Text(s)))
		}
	}
}
