package server

import (
	"errors"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
)

// A request may have options as text. Its handler replaces them with members first. So hashes, jobs and the owners of
// jobs see only members.

func (s *Server) readJobOptions(b *openapi.JobRequest) error {
	texts := b.Options
	if b.Options = nil; len(texts) == 0 {
		return nil
	}
	if !createsVolume(b) {
		return invalid("options", "is only for a job that creates a volume; a PATCH of the volume changes its options")
	}

	removed, err := spec.Add(b, texts)
	if b.Kind == openapi.JobRestore {
		b.Without = append(b.Without, removed...)
	}
	return s.checkOptions(err, "VolumeSpec", spec.Of(b))
}

func (s *Server) readCreateOptions(b *openapi.CreateVolumeRequest) error {
	texts := b.Options
	if b.Options = nil; len(texts) == 0 {
		return nil
	}
	_, err := spec.Add(b, texts)
	return s.checkOptions(err, "VolumeSpec", spec.Of(b))
}

func (s *Server) readUpdateOptions(id string, b openapi.UpdateVolumeRequest) (openapi.UpdateVolumeRequest, error) {
	if len(b.Options) == 0 {
		b.Options = nil
		return b, nil
	}
	v, ok := s.store.View().Volume(id)
	if !ok {
		return b, &notFoundError{"volume", id}
	}
	b, err := spec.Update(b, log(&v.Log).Placement)
	return b, s.checkOptions(err, "UpdateVolumeRequest", b)
}

// checkOptions explains the parser's error. Without one, it holds the members to the contract, which has seen only
// their texts.
func (s *Server) checkOptions(unread error, schema string, members any) error {
	if e, ok := errors.AsType[*spec.TextError](unread); ok {
		return invalid("options."+clip(e.Name), "%v; it is %.80q", e.Err, e.Text)
	}
	if unread != nil {
		return unread
	}
	value := decoded[any](encoded(members))
	return explain(s.contract.schemas[schema].Value.VisitJSON(value, openapi3.MultiErrors()))
}
