package volumecmd

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/volumes/claim"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/openapi"
)

// object is an object of Kubernetes, or a part of one.
type object = map[string]any

func newClaims(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "claims",
		Short: "Print the Kubernetes objects for restored volumes",
		Long: `Print a PersistentVolume, a claim and its namespace for each volume that had a
claim in Kubernetes. After a restore, they give the pods of a new Kubernetes
cluster their data. The volumes are retained when their claims are deleted.`,
		Example: "  graven volume claims | kubectl apply -f -\n  graven volume claims --namespace shop --class fast",
		Args:    ui.Exactly(),
	}
	class := cmd.Flags().String("class", "graven", "`NAME` of the claims' StorageClass")
	only := cmd.Flags().String("namespace", "", "print only the claims of this `NAMESPACE`")
	cluster := cmd.Flags().String("cluster", "",
		"keep pods on the nodes whose driver has this `NAME` as --cluster; the chart's has graven")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := a.Client()
		if err != nil {
			return err
		}
		list, err := listVolumes(cmd.Context(), api, order{column: openapi.OrderName}, openapi.ListVolumesParams{})
		if err != nil {
			return err
		}
		items, namespaces := []object{}, map[string]bool{}
		for _, v := range claimed(a, list.volumes) {
			c, _ := claim.Parse(v.Spec.Claim) // claimed has checked it
			if c.Namespace != cmp.Or(*only, c.Namespace) {
				continue
			}
			if !namespaces[c.Namespace] {
				namespaces[c.Namespace] = true
				items = append(items, kubernetesObject("Namespace", object{"name": c.Namespace}, object{}))
			}
			items = append(items, objectsOf(v, c, *class, *cluster)...)
		}
		a.Output = ui.OutputJSON
		return a.ShowValue(object{"apiVersion": "v1", "kind": "List", "items": items}, nil)
	}
	return cmd
}

// claimed returns one volume for each claim. A claim that was deleted and made again has had several.
func claimed(a *ui.App, volumes []openapi.Volume) (all []*openapi.Volume) {
	at := map[string]int{}
	for i := range volumes {
		v := &volumes[i]
		c, err := claim.Parse(v.Spec.Claim)
		if err != nil || strings.HasPrefix(v.Name, schedule.DeletedClaimPrefix) {
			continue
		}
		name := c.Namespace + "/" + c.Name
		if n, taken := at[name]; taken {
			ui.Note(a.Err, "warning: volumes %s and %s have had the claim %s, so it is left out: "+
				"run `graven volume set VOLUME --claim none` for the former one", volumes[n].Name, v.Name, name)
			all = slices.DeleteFunc(all, func(o *openapi.Volume) bool { return o == &volumes[n] })
			continue
		}
		at[name], all = i, append(all, v)
	}
	return all
}

func kubernetesObject(kind string, metadata, spec object) object {
	return object{"apiVersion": "v1", "kind": kind, "metadata": metadata, "spec": spec}
}

// objectsOf returns a volume's PersistentVolume and its claim, which are bound to each other.
func objectsOf(v *openapi.Volume, c claim.Claim, class, cluster string) []object {
	mode, access, source := "Filesystem", "ReadWriteOnce", object{"driver": kube.Driver, "volumeHandle": v.Name}
	if c.IsBlock() {
		mode = "Block"
	} else {
		source["fsType"] = c.Use
	}
	if c.Use == claim.BlockMany || claim.IsShare(v.Name) {
		access = "ReadWriteMany"
	}
	size := object{"storage": strconv.FormatInt(v.SizeBytes, 10)}
	ofClaim := object{"namespace": c.Namespace, "name": c.Name}
	name := strings.ReplaceAll(v.Name, "_", "-")
	spec := object{
		"storageClassName": class, "volumeMode": mode, "accessModes": []string{access}, "capacity": size,
		"persistentVolumeReclaimPolicy": "Retain", "claimRef": ofClaim, "csi": source,
	}
	if cluster != "" { // as the provisioner writes it, since Kubernetes can't change that of an existing volume
		hasDriver := object{"key": kube.ClusterLabel, "operator": "In", "values": []string{cluster}}
		terms := []object{{"matchExpressions": []object{hasDriver}}}
		spec["nodeAffinity"] = object{"required": object{"nodeSelectorTerms": terms}}
	}
	return []object{
		kubernetesObject("PersistentVolume",
			object{"name": name, "annotations": object{"pv.kubernetes.io/provisioned-by": kube.Driver}}, spec),
		kubernetesObject("PersistentVolumeClaim", ofClaim, object{
			"storageClassName": class, "volumeMode": mode, "accessModes": []string{access}, "volumeName": name,
			"resources": object{"requests": size},
		}),
	}
}
