package csi

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/volumes/claim"
	"github.com/gravenio/graven/internal/volumes/schedule"
	volumespec "github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
)

// protectionNames are the parameters that give a volume its policies.
const protectionNames = "policy together"

func isProtection(parameter string) bool {
	return slices.Contains(strings.Fields(protectionNames), parameter)
}

// protectionOf reads the parameters of classes, of which the last has precedence. It refuses a policy that does
// not exist, so that no volume is created without its protection.
func (c *Controller) protectionOf(
	ctx context.Context, classes ...map[string]string,
) (r openapi.SetProtectionRequest, _ error) {
	texts := volumespec.Texts{}
	for _, class := range classes {
		maps.Copy(texts, class)
	}
	maps.DeleteFunc(texts, func(name, _ string) bool { return !isProtection(name) })
	change, err := volumespec.Update(openapi.UpdateVolumeRequest{Options: texts}, openapi.PlacementRules{})
	if err != nil {
		return r, status.Errorf(codes.InvalidArgument, "the class's parameter %s", err)
	}

	r.Policies, r.Together = change.Policies, change.Together
	for _, name := range *cmp.Or(r.Policies, new([]string)) {
		_, err := checked(c.API.GetPolicyWithResponse(ctx, name))
		if openapi.IsProblem(err, openapi.ProblemNotFound) || !schedule.IsName(name) {
			return r, status.Errorf(codes.InvalidArgument,
				"the class names the policy %.80q, which does not exist: create it with `graven policy set`", name)
		} else if err != nil {
			return r, err
		}
	}
	return r, nil
}

// asksForTheDefaultPolicy reports whether a StorageClass turns the default policy on, and names no other policy. A
// VolumeAttributesClass with policies has precedence.
func asksForTheDefaultPolicy(r *spec.CreateVolumeRequest) bool {
	class := r.GetParameters()
	_, isOverridden := r.GetMutableParameters()["policy"]
	s, err := volumespec.Parse(volumespec.Texts{"policy": class["policy"], "default-policy": class["default-policy"]})
	return err == nil && !isOverridden && len(s.Policies) == 0 && *s.DefaultPolicy
}

func (c *Controller) protect(ctx context.Context, v *openapi.Volume, r openapi.SetProtectionRequest) (err error) {
	if r != (openapi.SetProtectionRequest{}) {
		_, err = checked(c.API.SetProtectionWithResponse(ctx, v.VolumeID, nil, r))
	}
	return err
}

// noteClaim records the claim that the provisioner has named, if it has --extra-create-metadata.
func (c *Controller) noteClaim(ctx context.Context, v *openapi.Volume, r *spec.CreateVolumeRequest) error {
	given, wanted := r.GetParameters(), r.GetVolumeCapabilities()
	of := claim.Claim{
		Namespace: given[kubernetesPrefix+"pvc/namespace"], Name: given[kubernetesPrefix+"pvc/name"],
		Use: cmp.Or(fsOf(wanted[0]), claim.Block),
	}
	if of.Use == claim.Block && slices.ContainsFunc(wanted, migrates) {
		of.Use = claim.BlockMany
	}
	if _, err := claim.Parse(of.String()); err != nil || v.Spec.Claim == of.String() {
		return nil //nolint:nilerr // no claim is named
	}
	return c.protect(ctx, v, openapi.SetProtectionRequest{Claim: new(of.String())})
}

// unprotect takes the policies from a volume whose disk is about to be emptied. Backups of the empty disk would
// displace the real ones.
func (c *Controller) unprotect(ctx context.Context, v *openapi.Volume) error {
	if v.Protection == nil {
		return nil
	}
	return c.protect(ctx, v, openapi.SetProtectionRequest{Policies: &[]string{}, Together: new("")})
}
