package server

import (
	"context"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// ListPolicies implements api.StrictServerInterface.
func (s *Server) ListPolicies(
	_ context.Context, _ api.ListPoliciesRequestObject,
) (api.ListPoliciesResponseObject, error) {
	list := api.ListPolicies200JSONResponse{Items: []openapi.Policy{}}
	for _, p := range s.store.View().Policies() {
		list.Items = append(list.Items, policy(p))
	}
	return list, nil
}

// GetPolicy implements api.StrictServerInterface.
func (s *Server) GetPolicy(
	_ context.Context, r api.GetPolicyRequestObject,
) (api.GetPolicyResponseObject, error) {
	p, ok := s.policyNamed(r.Policy)
	if !ok {
		return nil, &notFoundError{"policy", r.Policy}
	}
	return api.GetPolicy200JSONResponse(policy(p)), nil
}

// SetPolicy implements api.StrictServerInterface.
func (s *Server) SetPolicy(
	ctx context.Context, r api.SetPolicyRequestObject,
) (api.SetPolicyResponseObject, error) {
	p, _ := s.policyNamed(r.Policy)
	p.Policy = schedule.Normalized(decoded[store.PolicySettings](encoded(r.Body)))
	p.Name, p.RetentionPaused = r.Policy, false
	if err := s.store.SetPolicy(ctx, p.Policy); err != nil {
		return nil, err
	}
	return api.SetPolicy200JSONResponse(policy(p)), nil
}

// DeletePolicy implements api.StrictServerInterface.
func (s *Server) DeletePolicy(
	ctx context.Context, r api.DeletePolicyRequestObject,
) (api.DeletePolicyResponseObject, error) {
	if err := s.store.DeletePolicy(ctx, r.Policy); err != nil {
		return nil, err
	}
	return api.DeletePolicy204Response{}, nil
}

// ListTargets implements api.StrictServerInterface.
func (s *Server) ListTargets(
	_ context.Context, _ api.ListTargetsRequestObject,
) (api.ListTargetsResponseObject, error) {
	daemons := s.store.View().Targets()
	for _, p := range s.store.View().Policies() {
		if p.Backup != "" && daemons[p.Backup] == nil {
			daemons[p.Backup] = []string{}
		}
	}
	failures := map[string][]openapi.TargetError{}
	for _, e := range s.store.View().TargetErrors() {
		failures[e.Target] = append(failures[e.Target], decoded[openapi.TargetError](encoded(e)))
		if daemons[e.Target] == nil { // no agent has found its folder
			daemons[e.Target] = []string{}
		}
	}
	list := api.ListTargets200JSONResponse{Items: []openapi.Target{}}
	for _, name := range slices.Sorted(maps.Keys(daemons)) {
		list.Items = append(list.Items, openapi.Target{Name: name, Daemons: daemons[name], Errors: failures[name]})
	}
	return list, nil
}

func targetErrorsOf(b *openapi.ClaimJobRequest) (all []store.TargetError) {
	for _, e := range b.TargetErrors {
		all = append(all, store.TargetError{
			Target: e.Target, DaemonID: b.DaemonID, Detail: e.Detail, Readable: e.Readable,
		})
	}
	return all
}

func (s *Server) policyNamed(name string) (store.Policy, bool) {
	for _, p := range s.store.View().Policies() {
		if p.Name == name {
			return p, true
		}
	}
	return store.Policy{}, false
}

func policy(p store.Policy) openapi.Policy {
	out := decoded[openapi.Policy](encoded(p.Policy))
	out.Volumes, out.RetentionPaused = int32(p.Volumes), p.RetentionPaused
	return out
}

// policyOfJob returns the policy as it was when it created a job, or nil.
func policyOfJob(j *store.Job) *openapi.Policy {
	return decoded[struct{ Policy *openapi.Policy }](j.Request).Policy
}
