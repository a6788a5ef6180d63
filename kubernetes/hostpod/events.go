package hostpod

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/kubernetes/kube"
)

const (
	// lasting is after how long a problem is more than a step of a start.
	lasting = 20 * time.Second
	// tellAgain is half of the time for which Kubernetes keeps an event.
	tellAgain = 30 * time.Minute
)

// events keeps one event for each kind of problem that a pod has.
type events struct {
	kube *kube.Client
	log  *slog.Logger
	open map[string]*problem // by reason
	// isClear has the reasons that are known to have no event. The pod's former container may have left any.
	isClear map[string]bool
}

func newEvents(k *kube.Client, log *slog.Logger) *events {
	return &events{kube: k, log: log, open: map[string]*problem{}, isClear: map[string]bool{}}
}

type problem struct {
	text        string
	since, told time.Time
}

// note takes the outcome of a kind of work. The pod is nil if it has never been read.
func (e *events) note(ctx context.Context, pod *kube.Pod, reason string, err error) {
	p, now := e.open[reason], time.Now()
	if err == nil {
		delete(e.open, reason)
		if pod != nil && !e.isClear[reason] {
			e.isClear[reason] = e.kube.Delete(ctx, e.kube.Own("v1", "events", eventName(pod, reason))) == nil
		}
		return
	}
	if p == nil {
		p = &problem{since: now}
		e.open[reason] = p
	}
	text := strings.TrimSuffix(err.Error()+"; "+fault.Hint(err, func(error) string { return "" }), "; ")
	text = words.Clip(strings.Join(strings.Fields(text), " "), 1000)
	isNew := text != p.text
	if p.text = text; isNew {
		e.log.Warn(text, "reason", reason)
	}
	if pod == nil || now.Sub(p.since) < lasting || !isNew && now.Sub(p.told) < tellAgain {
		return
	}
	e.isClear[reason] = false
	if err := e.tell(ctx, pod, reason, p, now); err != nil {
		e.log.Debug("can't write an event", "err", err)
		return
	}
	p.told = now
}

// end deletes the events of a pod that stops. Kubernetes would keep them for an hour.
func (e *events) end(ctx context.Context, pod *kube.Pod) {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // a node that shuts down does not wait
	defer cancel()
	for reason := range e.open {
		e.note(ctx, pod, reason, nil)
	}
}

func eventName(pod *kube.Pod, reason string) string {
	return pod.Metadata.Name + "." + strings.ToLower(reason)
}

func (e *events) tell(ctx context.Context, pod *kube.Pod, reason string, p *problem, now time.Time) error {
	name, m := eventName(pod, reason), pod.Metadata
	path := e.kube.Own("v1", "events", name)
	return e.kube.Apply(ctx, path, kube.New("v1", "Event", kube.Meta{Name: name}, kube.Fields{
		"involvedObject": kube.Reference{API: "v1", Kind: "Pod", Namespace: m.Namespace, Name: m.Name, UID: m.UID},
		"source":         kube.Fields{"component": daemonSet, "host": pod.Spec.NodeName},
		"type":           "Warning", "reason": reason, "message": p.text,
		"firstTimestamp": p.since.UTC().Format(time.RFC3339), "lastTimestamp": now.UTC().Format(time.RFC3339),
	}))
}
