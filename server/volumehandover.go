package server

import (
	"cmp"
	"context"
	"reflect"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// updateLog runs the job for a PATCH. The job may fail late, so a request with other changes could not be atomic.
func (s *Server) updateLog(ctx context.Context, id string, b openapi.UpdateVolumeRequest, etags *string) error {
	job := openapi.JobRequest{
		Kind: openapi.JobReconfigure, Volume: id,
		Replicas: b.Replicas, AckQuorum: b.AckQuorum, LogCapacityBytes: b.LogCapacityBytes,
	}
	if b.Placement != nil {
		job.Placement = *b.Placement
		job.Placement.FailureDomain = cmp.Or(job.Placement.FailureDomain, openapi.DomainHost) // zero means no change
	}
	if b.Replicas, b.AckQuorum, b.LogCapacityBytes, b.Placement = 0, 0, 0, nil; !reflect.ValueOf(b).IsZero() {
		return invalid("body", "replicas, ack_quorum, log_capacity_bytes and placement can't change together "+
			"with other members: send two requests")
	}
	_, err := s.runJob(ctx, preference{wait: preferenceIn(ctx).wait, etags: etags}, job)
	return err
}

// handOver takes one step of the handover of a volume to another log.
func (s *Server) handOver(
	ctx context.Context, name string, b *openapi.ReplaceVolumeLogRequest, key, hash string,
) (_ *store.Volume, err error) {
	v, ok := s.store.View().Volume(name)
	if !ok {
		return nil, &notFoundError{"volume", name}
	}
	step := b.Handover
	h := store.Handover{Volume: v.VolumeID, Writer: store.WriterRef{
		Log: b.LogID, WriterID: step.WriterID, Epoch: uint64(step.Epoch), Nonce: step.Nonce,
	}}
	switch {
	case step.Step == openapi.HandoverPrepare:
		err = s.prepareHandover(ctx, &v, h, b, key, hash)
	case step.Step == openapi.HandoverAbort:
		err = s.store.AbortHandover(ctx, h)
	case step.NextLogID == "" || step.NextWriterID == "":
		err = invalid("handover", "needs next_log_id and next_writer_id for a commit")
	default:
		err = s.store.CommitHandover(ctx, h, store.WriterRef{Log: step.NextLogID, WriterID: step.NextWriterID})
	}
	return &v, err
}

func (s *Server) prepareHandover(
	ctx context.Context, v *store.Volume, h store.Handover, b *openapi.ReplaceVolumeLogRequest, key, hash string,
) error {
	if made, err := s.store.CreatedLog(ctx, key, hash); made != nil || err != nil {
		return err
	}
	c, err := newCreate(s.likeLog(&v.Log, b), key)
	if err != nil {
		return err
	}
	c.log.RequestHash = hash
	for _, one := range v.Copies[:min(len(v.Copies), store.MaxReplicas)] { // they build segments from their replicas
		c.place.Prefer = append(c.place.Prefer, one.DaemonID)
	}
	_, err = create(ctx, s, c, func(l store.CreateLogRequest) (*store.Log, error) {
		return s.store.PrepareHandover(ctx, h, l)
	})
	return err
}
