package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// ListJournal implements api.StrictServerInterface.
func (s *Server) ListJournal(_ context.Context, r api.ListJournalRequestObject) (api.ListJournalResponseObject, error) {
	p := &r.Params
	f := store.JournalFilter{Log: deref(p.Log), Daemon: deref(p.Daemon), From: deref(p.From), To: deref(p.To)}
	for _, k := range p.Kind {
		f.Kinds = append(f.Kinds, store.JournalKind(k))
	}
	last, n, err := pageStart(p.Limit, p.Continue)
	if err != nil {
		return nil, err
	}
	items, rev := s.store.View().JournalAfter(last, n+1, f)
	items, next := cut(items, n, (*store.JournalEntry).Place)
	body := openapi.JournalList{Items: make([]openapi.JournalEntry, len(items)), Continue: next}
	for i := range items {
		body.Items[i] = *journal(&items[i])
	}
	return api.ListJournal200JSONResponse{
		Body:    body,
		Headers: api.ListJournal200ResponseHeaders{GravenRevision: s.generation().encode(rev)},
	}, nil
}
