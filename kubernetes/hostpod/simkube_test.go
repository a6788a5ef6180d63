package hostpod

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/kubernetes/kube"
)

// The simulation's Kubernetes: its API, its controllers, and the kubelets.

type simNode struct {
	name, uid  string
	box        *box // nil once the machine has another name
	isLabelled bool
	isCordoned bool
	// isDrained says that a drain has taken the node's guard, so the node may be switched off.
	isDrained bool
}

func (n *simNode) isOn() bool { return n.box != nil && n.box.isOn }

type simPod struct {
	kube.Meta
	node, image, phase string
	isReady            bool
	startsAt           time.Time
	orphaned           time.Time // since when its node is deleted
}

func (p *simPod) app() string { return p.Labels["app"] }

func (p *simPod) object() (o kube.Pod) {
	o.Metadata, o.Spec.NodeName, o.Spec.ServiceAccountName, o.Status.Phase = p.Meta, p.node, daemonSet, p.phase
	o.Spec.Containers = []struct{ Name, Image string }{{"main", p.image}}
	if p.isReady {
		o.Status.Conditions = []struct{ Type, Status string }{{"Ready", "True"}}
	}
	return o
}

// simBudget is the disruption budget. Its status follows its pods only in the next tick.
type simBudget struct {
	version, needed, healthy, allowed int
	isObserved, holdsAll              bool
	disrupted                         map[string]string
}

type simKube struct {
	nodes       []*simNode
	pods        []*simPod
	budget      *simBudget
	data        map[string]kube.Fields // of Secrets and ConfigMaps
	image       string
	isInstalled bool
}

func (k *simKube) node(name string) *simNode {
	return find(k.nodes, func(n *simNode) bool { return n.name == name })
}

func (k *simKube) pod(name string) *simPod {
	return find(k.pods, func(p *simPod) bool { return p.Name == name })
}

func (k *simKube) podOn(node, app string) *simPod {
	return find(k.pods, func(p *simPod) bool { return p.node == node && p.app() == app })
}

func find[T any](all []*T, is func(*T) bool) *T {
	if i := slices.IndexFunc(all, is); i >= 0 {
		return all[i]
	}
	return nil
}

func count[T any](all []T, is func(T) bool) (n int) {
	for _, one := range all {
		if is(one) {
			n++
		}
	}
	return n
}

func respond(status int, answer any) *http.Response {
	text, _ := json.Marshal(answer) // plain types
	kind := "application/json"
	if status >= http.StatusBadRequest {
		kind = "application/problem+json"
	}
	header := http.Header{"Content-Type": {kind}}
	return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(bytes.NewReader(text))}
}

// kubeAPI is the API server, as one container reaches it.
type kubeAPI struct{ *simContainer }

func (c kubeAPI) RoundTrip(r *http.Request) (rsp *http.Response, _ error) {
	err := c.call(r.Context(), "kube", func() error {
		w, now := c.w, time.Now()
		switch {
		case now.Before(c.box.cutUntil):
			return errRequest
		case !w.isInstalled, c.hasExpired && r.Header.Get("Authorization") != "Bearer renewed":
			rsp = respond(http.StatusUnauthorized, nil)
		case now.Before(w.forbiddenUntil):
			rsp = respond(http.StatusForbidden, nil)
		default:
			wasOpen := w.isOpen()
			rsp = respond(w.serveKube(r))
			if !wasOpen && w.isOpen() && time.Since(c.warned) < settleTime {
				w.fail("the budget opens %v after the status was not safe", time.Since(c.warned))
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return rsp, nil
}

// sent has the fields of all requests.
type sent struct {
	Metadata struct {
		kube.Meta
		Labels map[string]*string `json:"labels"`
	}
	Spec struct {
		NodeName     string
		Containers   []struct{ Image string }
		MinAvailable int
		Selector     struct{ MatchExpressions []any }
	}
	Data kube.Fields
}

func (w *world) serveKube(r *http.Request) (status int, answer any) {
	_, path, _ := strings.Cut(r.URL.Path, "/v1/")
	kind, name, _ := strings.Cut(strings.TrimPrefix(path, "namespaces/graven/"), "/")
	var body sent
	if r.Method == http.MethodPost || r.Method == http.MethodPatch {
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			w.fail("a request to %s has no JSON: %v", path, err)
		}
	}
	switch kind {
	case "pods":
		return w.servePods(r, name, &body)
	case "poddisruptionbudgets":
		return w.serveBudget(r, &body)
	case "secrets", "configmaps":
		return w.serveData(r, name, &body)
	case "nodes":
		return w.serveNode(name)
	case "daemonsets":
		var set daemons
		set.Spec.Template = (&simPod{image: w.image}).object()
		set.Status.DesiredNumberScheduled = count(w.nodes, func(n *simNode) bool { return n.isLabelled })
		set.Status.UpdatedNumberScheduled = count(w.pods, func(p *simPod) bool {
			return p.app() == daemonSet && p.image == w.image
		})
		return http.StatusOK, set
	case "podtemplates":
		const template = `{"template": {"metadata": {"labels": {"app": "graven-guard"}}, "spec": {"containers": [{}]}}}`
		return http.StatusOK, json.RawMessage(template)
	case "serviceaccounts":
		return http.StatusOK, kube.Fields{"status": kube.Fields{"token": "renewed"}}
	}
	return http.StatusOK, struct{}{} // events, the namespace, and no PersistentVolumes
}

func (w *world) serveNode(name string) (int, any) {
	n := w.node(name)
	if n == nil {
		return http.StatusNotFound, nil
	}
	var o kube.Node
	o.Metadata, o.Spec.Unschedulable = kube.Meta{Name: name, UID: n.uid}, n.isCordoned
	if n.box != nil {
		o.Status.Addresses = []struct{ Type, Address string }{{"InternalIP", n.box.address.String()}}
	}
	return http.StatusOK, o
}

func (w *world) servePods(r *http.Request, name string, body *sent) (int, any) {
	if name == "" && r.Method == http.MethodGet {
		var items []kube.Pod
		for _, p := range w.pods {
			if strings.HasSuffix(r.URL.RawQuery, p.app()) {
				items = append(items, p.object())
			}
		}
		return http.StatusOK, struct{ Items []kube.Pod }{items}
	}
	p := w.pod(name + body.Metadata.Name)
	switch {
	case r.Method == http.MethodPost && p != nil:
		return http.StatusConflict, kube.Fields{"reason": "AlreadyExists"}
	case r.Method == http.MethodPost:
		p = w.addPod(body.Metadata.Meta, body.Spec.NodeName, "")
	case p == nil:
		return http.StatusNotFound, nil
	case r.Method == http.MethodDelete:
		p.Deleted = "now"
	}
	maps.Copy(p.Annotations, body.Metadata.Annotations)
	for key, value := range body.Metadata.Labels {
		delete(p.Labels, key)
		if value != nil {
			p.Labels[key] = *value
		}
	}
	for _, c := range body.Spec.Containers {
		p.image = c.Image
	}
	return http.StatusOK, p.object()
}

func (w *world) addPod(m kube.Meta, node, image string) *simPod {
	m.Labels, m.Annotations = map[string]string{}, map[string]string{}
	p := &simPod{Meta: m, node: node, image: image, phase: "Pending", startsAt: w.within(6 * time.Second)}
	w.pods = append(w.pods, p)
	return p
}

func (w *world) isOpen() bool { return w.budget != nil && w.budget.needed < closed }

func (w *world) serveBudget(r *http.Request, body *sent) (int, any) {
	if r.Method == http.MethodPatch {
		if w.budget == nil {
			w.budget = &simBudget{disrupted: map[string]string{}}
		}
		if v := body.Metadata.Version; v != "" && v != fmt.Sprint(w.budget.version) {
			return http.StatusConflict, nil
		}
		w.budget.isObserved = w.budget.isObserved && w.budget.needed == body.Spec.MinAvailable
		w.budget.needed, w.budget.holdsAll = body.Spec.MinAvailable, body.Spec.Selector.MatchExpressions == nil
		w.budget.version++
	}
	if w.budget == nil {
		return http.StatusNotFound, nil
	}
	b := budget{Metadata: kube.Meta{Version: fmt.Sprint(w.budget.version)}}
	b.Spec.MinAvailable, b.Status.DisruptedPods = w.budget.needed, w.budget.disrupted
	return http.StatusOK, b
}

func (w *world) serveData(r *http.Request, name string, body *sent) (int, any) {
	if r.Method == http.MethodPatch {
		isApply := r.URL.Query().Has("fieldManager")
		if w.data[name] == nil || (isApply && name != givenUpMap) {
			w.data[name] = kube.Fields{}
		}
		maps.Copy(w.data[name], body.Data)
		maps.DeleteFunc(w.data[name], func(_ string, value any) bool { return value == nil })
	}
	if w.data[name] == nil {
		return http.StatusNotFound, nil
	}
	return http.StatusOK, kube.Fields{"data": w.data[name]}
}

func (b *simBudget) holds(p *simPod) bool {
	return p.app() == guards && (b.holdsAll || p.Labels[releasedLabel] == "")
}

// evict follows the API server's rules for an eviction.
func (w *world) evict(p *simPod) bool {
	switch b := w.budget; {
	case b == nil, !b.holds(p), p.phase != "Running", p.Deleted != "":
	case !p.isReady && b.healthy >= b.needed && b.isObserved:
	case !b.isObserved || b.allowed <= 0:
		return false
	default:
		b.allowed--
		b.version++
		b.disrupted[p.Name] = "now"
	}
	p.Deleted = "now"
	return true
}

func (w *world) tickKube() {
	w.runDaemonSet()
	for _, p := range slices.Clone(w.pods) {
		w.runPod(p)
	}
	if b := w.budget; b != nil {
		was := [2]int{b.healthy, b.allowed}
		b.healthy = count(w.pods, func(p *simPod) bool { return b.holds(p) && p.isReady && p.Deleted == "" })
		b.allowed, b.isObserved = max(0, b.healthy-b.needed), true
		clear(b.disrupted)
		if was != [2]int{b.healthy, b.allowed} {
			b.version++
		}
	}
}

// runDaemonSet replaces the outdated pods: all that are not ready at once, and the others one at a time.
func (w *world) runDaemonSet() {
	var unavailable int
	var outdated *simPod
	for _, n := range w.nodes {
		p := w.podOn(n.name, daemonSet)
		switch {
		case !n.isLabelled || !w.isInstalled:
			if p != nil {
				p.Deleted = "now"
			}
		case p == nil:
			w.addPod(kube.Meta{Name: w.newName("pod")}, n.name, w.image).Labels["app"] = daemonSet
			unavailable++
		case p.Deleted != "" || !p.isReady:
			if unavailable++; p.image != w.image || p.phase == "Failed" {
				p.Deleted = "now"
			}
		case p.image != w.image && outdated == nil:
			outdated = p
		}
	}
	if unavailable == 0 && outdated != nil {
		outdated.Deleted = "now"
	}
}

// runPod is the garbage collectors and the kubelet.
func (w *world) runPod(p *simPod) {
	n, now := w.node(p.node), time.Now()
	c := find(w.containers, func(c *simContainer) bool { return c.pod == p })
	if len(p.Owners) > 0 && p.Owners[0].Kind == "Pod" && w.pod(p.Owners[0].Name) == nil {
		p.Deleted = "now"
	}
	if n == nil && p.orphaned.IsZero() {
		p.orphaned = now
	}
	isCollected := !p.orphaned.IsZero() && (n != nil || now.Sub(p.orphaned) > 50*time.Second)
	switch {
	case isCollected || (n != nil && n.isOn() && p.Deleted != "" && c == nil):
		w.pods = slices.DeleteFunc(w.pods, func(other *simPod) bool { return other == p })
	case n == nil || !n.isOn():
		p.isReady = false
	case now.Before(n.box.cutUntil), now.Before(p.startsAt), p.phase == "Failed":
	case p.Deleted != "":
		c.signal()
	case strings.HasPrefix(p.image, "missing"):
	case p.app() != daemonSet:
		p.phase, p.isReady = "Running", true
	case c == nil:
		p.phase, p.isReady = "Running", false
		w.start(n.box, p)
	default:
		p.isReady = c.hasServed
	}
}
