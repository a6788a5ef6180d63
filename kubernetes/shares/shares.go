package shares

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/volumes/claim"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/kubernetes/kube"
)

const (
	// AddressKey has the address of the server in a node's publish context.
	AddressKey = kube.Driver + "/nfs-server"
	// Port is the servers' port.
	Port = 2049

	template = "graven-share"
	// templateKey is the annotation of a server's pod that has a hash of its template.
	templateKey = "graven.io/template"
	lookEvery   = 30 * time.Second
)

// Servers starts and stops the servers.
type Servers struct {
	Kube   *kube.Client
	Logger *slog.Logger

	mu sync.Mutex // is held from a look at the attachments to the change that follows from it
}

// attachment is a VolumeAttachment.
type attachment struct {
	Metadata kube.Meta
	Spec     struct {
		NodeName string
		Source   struct{ PersistentVolumeName string }
	}
	Status struct{ AttachmentMetadata map[string]string }
}

// Start starts the server of a share unless it runs, and returns its address. It does not wait for the server.
func (s *Servers) Start(ctx context.Context, volume string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pv, users, err := s.look(ctx, volume)
	if err != nil {
		return "", err
	}
	if pv == nil {
		return "", fmt.Errorf("no PersistentVolume has the volumeHandle %s", volume)
	}
	return s.serve(ctx, pv, users)
}

// Release stops the server of a share. If nodes still use the share, the server goes on, and admits only these.
func (s *Servers) Release(ctx context.Context, volume string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	pv, users, err := s.look(ctx, volume)
	if err != nil {
		return err
	}
	if len(users) > 0 {
		_, err := s.serve(ctx, pv, users)
		return err
	}
	return s.Kube.Delete(ctx, s.Kube.Own("apps/v1", "statefulsets", nameOf(volume)))
}

// Run keeps the objects of the shares that are in use, and lets their file systems grow, until ctx ends.
func (s *Servers) Run(ctx context.Context) {
	for {
		if err := s.keep(ctx); err != nil && ctx.Err() == nil {
			s.Logger.Warn("the NFS servers can't be checked", "err", err)
		}
		if wait.Sleep(ctx, lookEvery) != nil {
			return
		}
	}
}

func (s *Servers) keep(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	byVolume, err := s.users(ctx)
	if err != nil || addressOf(slices.Concat(slices.Collect(maps.Values(byVolume))...)) == "" {
		return err
	}
	all, err := kube.List[kube.PersistentVolume](ctx, s.Kube, kube.Path("v1", "persistentvolumes"))
	kept := map[string]bool{}
	for _, some := range all {
		volume := some.Spec.CSI.VolumeHandle
		if some.Spec.CSI.Driver != kube.Driver || addressOf(byVolume[some.Metadata.Name]) == "" || kept[volume] {
			continue
		}
		kept[volume] = true
		pv, users := usersOf(volume, all, byVolume)
		_, failed := s.serve(ctx, pv, users)
		err = errors.Join(err, failed, s.grow(ctx, pv))
	}
	return err
}

// users returns the attachments by their PersistentVolume. It leaves out those that are being deleted, since their
// nodes have unmounted the share, or are lost.
func (s *Servers) users(ctx context.Context) (map[string][]attachment, error) {
	all, err := kube.List[attachment](ctx, s.Kube, kube.Path("storage.k8s.io/v1", "volumeattachments"))
	byVolume := map[string][]attachment{}
	for _, a := range all {
		if name := a.Spec.Source.PersistentVolumeName; a.Metadata.Deleted == "" {
			byVolume[name] = append(byVolume[name], a)
		}
	}
	return byVolume, err
}

// look reads what usersOf needs, and returns its result.
func (s *Servers) look(ctx context.Context, volume string) (*kube.PersistentVolume, []attachment, error) {
	all, err := kube.List[kube.PersistentVolume](ctx, s.Kube, kube.Path("v1", "persistentvolumes"))
	if err != nil {
		return nil, nil, err
	}
	byVolume, err := s.users(ctx)
	found, users := usersOf(volume, all, byVolume)
	return found, users, err
}

// usersOf returns a share's PersistentVolume or nil, and its users. If several name the share, such as a released one
// and its successor, it returns one that is in use, and the users of all.
func usersOf(
	volume string, all []kube.PersistentVolume, byVolume map[string][]attachment,
) (found *kube.PersistentVolume, users []attachment) {
	for i, pv := range all {
		if pv.Spec.CSI.Driver != kube.Driver || pv.Spec.CSI.VolumeHandle != volume {
			continue
		}
		if len(users) == 0 {
			found = &all[i]
		}
		users = append(users, byVolume[pv.Metadata.Name]...)
	}
	return found, users
}

// addressOf returns the address that nodes have mounted, or "".
func addressOf(users []attachment) (address string) {
	for _, a := range users {
		address = cmp.Or(address, a.Status.AttachmentMetadata[AddressKey])
	}
	return address
}

func nameOf(volume string) string {
	return fmt.Sprintf("%s-%.8x", template, sha256.Sum256([]byte(volume)))
}

// serve makes all objects of a share. A new Service gets the address that the users have mounted.
func (s *Servers) serve(ctx context.Context, pv *kube.PersistentVolume, users []attachment) (string, error) {
	volume, of := pv.Spec.CSI.VolumeHandle, pv.Spec.ClaimRef
	name := nameOf(volume)
	clients, err := s.clientsOf(ctx, users)
	if err != nil {
		return "", fmt.Errorf("find the nodes that use volume %s: %w", volume, err)
	}
	one := share{s.Kube, s.Logger, pv, clients, kube.Meta{
		Name: name, Owners: pv.Metadata.AsOwner("v1", "PersistentVolume"),
		Labels:      map[string]string{"app": template, "graven.io/share": name},
		Annotations: map[string]string{"graven.io/volume": volume, "graven.io/claim": of.Namespace + "/" + of.Name},
	}}
	address, err := one.makeService(ctx, addressOf(users))
	// A failure of the claim must not keep the server from its configuration.
	err = errors.Join(err, one.makePolicy(ctx), one.makeDisk(ctx), one.makeClaim(ctx), one.makeServer(ctx))
	if err != nil {
		return "", fmt.Errorf("start the NFS server of volume %s: %w", volume, err)
	}
	return address, nil
}

// share is the objects of one share.
type share struct {
	*kube.Client
	logger  *slog.Logger
	export  *kube.PersistentVolume // of the user's claim
	clients []netip.Addr
	meta    kube.Meta
}

func (s share) makeService(ctx context.Context, address string) (string, error) {
	type service struct{ Spec struct{ ClusterIP string } }
	path := s.Own("v1", "services", s.meta.Name)
	found, err := kube.Get[service](ctx, s.Client, path)
	if kube.Refused(err) == http.StatusNotFound {
		err = s.Create(ctx, s.Own("v1", "services"), kube.New("v1", "Service", s.meta, kube.Fields{"spec": kube.Fields{
			"clusterIP": address, "selector": s.meta.Labels, "ports": []kube.Fields{{"name": "nfs", "port": Port}},
		}}))
		if err == nil {
			found, err = kube.Get[service](ctx, s.Client, path)
		}
	}
	if err != nil {
		return "", err
	}
	return found.Spec.ClusterIP, nil
}

// makeDisk makes the server's PersistentVolume. It has the export's class, which allows the expansion of both.
func (s share) makeDisk(ctx context.Context) error {
	all, from := kube.Path("v1", "persistentvolumes"), s.export.Spec
	found, err := kube.Find[kube.PersistentVolume](ctx, s.Client, all+"/"+s.meta.Name)
	ofClaim := kube.Fields{"namespace": s.Namespace, "name": s.meta.Name, "uid": nil, "resourceVersion": nil}
	switch {
	case err != nil:
		return err
	case found == nil:
		handle := claim.DiskOf(from.CSI.VolumeHandle)
		return s.Create(ctx, all, kube.New("v1", "PersistentVolume", s.meta, kube.Fields{"spec": kube.Fields{
			"csi":      kube.Fields{"driver": kube.Driver, "volumeHandle": handle, "fsType": "ext4"},
			"capacity": kube.Fields{"storage": from.Capacity.Storage}, "accessModes": []string{"ReadWriteOncePod"},
			"claimRef": ofClaim, "persistentVolumeReclaimPolicy": "Retain", "storageClassName": from.StorageClassName,
			"mountOptions": from.MountOptions, "nodeAffinity": from.NodeAffinity,
		}}))
	case found.Status.Phase == "Released": // its claim was deleted, maybe with the namespace
		return s.Merge(ctx, all+"/"+s.meta.Name, kube.Fields{"spec": kube.Fields{"claimRef": ofClaim}})
	}
	return nil
}

// diskClaim is what counts here of the server's claim.
type diskClaim struct {
	Spec struct {
		Resources struct{ Requests struct{ Storage string } }
	}
	Status struct{ Phase string }
}

func requests(size string) kube.Fields { return kube.Fields{"requests": kube.Fields{"storage": size}} }

// makeClaim makes the server's claim. Any larger request might exceed the PersistentVolume, which has not grown yet.
func (s share) makeClaim(ctx context.Context) error {
	all := s.Own("v1", "persistentvolumeclaims")
	if found, err := kube.Find[diskClaim](ctx, s.Client, all+"/"+s.meta.Name); found != nil || err != nil {
		return err
	}
	disk, err := kube.Get[kube.PersistentVolume](ctx, s.Client, kube.Path("v1", "persistentvolumes", s.meta.Name))
	if err != nil {
		return err
	}
	return s.Create(ctx, all, kube.New("v1", "PersistentVolumeClaim", s.meta, kube.Fields{"spec": kube.Fields{
		"volumeName": s.meta.Name, "storageClassName": disk.Spec.StorageClassName,
		"accessModes": []string{"ReadWriteOncePod"}, "resources": requests(disk.Spec.Capacity.Storage),
	}}))
}

// grow gives a server's bound claim the export's size, so that the node enlarges the file system. Kubernetes may
// refuse that size, so no node's mount depends on it.
func (s *Servers) grow(ctx context.Context, export *kube.PersistentVolume) error {
	path := s.Kube.Own("v1", "persistentvolumeclaims", nameOf(export.Spec.CSI.VolumeHandle))
	size := export.Spec.Capacity.Storage
	found, err := kube.Find[diskClaim](ctx, s.Kube, path)
	if found == nil || found.Status.Phase != "Bound" || found.Spec.Resources.Requests.Storage == size {
		return err
	}
	return s.Kube.Merge(ctx, path, kube.Fields{"spec": kube.Fields{"resources": requests(size)}})
}

// makeServer makes the StatefulSet. Clients wait while the pod restarts, so a new template counts from its next start,
// unless the configuration has changed, or the pod does not run anyway.
func (s share) makeServer(ctx context.Context) error {
	from, err := kube.Get[kube.PodTemplate](ctx, s.Client, s.Own("v1", "podtemplates", template))
	if err != nil {
		return err
	}
	pod := from.Template.Spec
	export := kube.Fields{"name": "export", "persistentVolumeClaim": kube.Fields{"claimName": s.meta.Name}}
	pod["volumes"] = append(slices.DeleteFunc(listOf(pod, "volumes"), func(volume kube.Fields) bool {
		return volume["name"] == export["name"]
	}), export)
	text, _ := json.Marshal(pod) // it came as JSON
	mark := fmt.Sprintf("%.8x", sha256.Sum256(text))
	ofPod := kube.Meta{Labels: s.meta.Labels, Annotations: maps.Clone(s.meta.Annotations)}
	ofPod.Annotations[templateKey], ofPod.Annotations[clientsKey] = mark, s.clientsText()
	err = s.Apply(ctx, s.Own("apps/v1", "statefulsets", s.meta.Name), kube.New("apps/v1", "StatefulSet", s.meta,
		kube.Fields{"spec": kube.Fields{
			"replicas": 1, "serviceName": s.meta.Name, "selector": kube.Fields{"matchLabels": s.meta.Labels},
			"updateStrategy": kube.Fields{"type": "OnDelete"}, "template": kube.Fields{"metadata": ofPod, "spec": pod},
		}}))
	if err != nil {
		return err
	}
	return s.reconfigure(ctx, configurationOf(pod), mark)
}

// serverPod is what counts here of a server's pod.
type serverPod struct {
	Metadata kube.Meta
	Spec     kube.Fields
	Status   struct{ ContainerStatuses []containerStatus }
}

type containerStatus struct{ State struct{ Running *struct{} } }

// runs does not ask whether the pod is ready: it is not while its kubelet is silent, and may still serve.
func (p *serverPod) runs() bool {
	all := p.Status.ContainerStatuses
	return len(all) > 0 && !slices.ContainsFunc(all, func(c containerStatus) bool { return c.State.Running == nil })
}

// reconfigure deletes the server's pod if that has another configuration, which says who may use the share. It also
// deletes a pod of another template that does not run, since a wrong image or placement would keep it for ever.
// Any other pod gets the present list of clients.
func (s share) reconfigure(ctx context.Context, configuration, mark string) error {
	path := s.Own("v1", "pods", s.meta.Name+"-0")
	found, err := kube.Find[serverPod](ctx, s.Client, path)
	if found == nil || found.Metadata.Deleted != "" {
		return err
	}
	isStuck := !found.runs() && found.Metadata.Annotations[templateKey] != mark
	if !isStuck && configurationOf(found.Spec) == configuration {
		if found.Metadata.Annotations[clientsKey] == s.clientsText() {
			return nil
		}
		notes := map[string]string{clientsKey: s.clientsText()}
		return s.Amend(ctx, path, kube.Fields{"metadata": kube.Meta{Annotations: notes}})
	}
	s.logger.Info("restarting an NFS server with the chart's new values", "volume", s.export.Spec.CSI.VolumeHandle)
	return s.Delete(ctx, path)
}

// configurationOf returns the variable CONFIGURATION of a pod. An admission webhook may have added containers.
func configurationOf(pod kube.Fields) string {
	for _, container := range listOf(pod, "containers") {
		for _, variable := range listOf(container, "env") {
			if value, ok := variable["value"].(string); ok && variable["name"] == "CONFIGURATION" {
				return value
			}
		}
	}
	return ""
}

// listOf returns the objects in a field.
func listOf(object kube.Fields, name string) (all []kube.Fields) {
	items, _ := object[name].([]any)
	for _, item := range items {
		if fields, ok := item.(kube.Fields); ok {
			all = append(all, fields)
		}
	}
	return all
}
