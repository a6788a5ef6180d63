package csi

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/volumes/schedule"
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
	for _, class := range classes {
		if text, ok := class["policy"]; ok {
			r.Policies = new(schedule.Names(limits.UnlessNone(text)))
		}
		if text, ok := class["together"]; ok {
			r.Together = new(limits.UnlessNone(text))
		}
	}
	for _, name := range *cmp.Or(r.Policies, new([]string)) {
		_, err := checked(apiclient.ManageOps(c.API).GetPolicyWithResponse(ctx, name))
		if openapi.IsProblem(err, openapi.ProblemNotFound) || !schedule.IsName(name) {
			return r, status.Errorf(codes.InvalidArgument,
				"the class names the policy %.80q, which does not exist: create it with `graven policy set`", name)
		} else if err != nil {
			return r, err
		}
	}
	return r, nil
}

func (c *Controller) protect(ctx context.Context, v *openapi.Volume, r openapi.SetProtectionRequest) (err error) {
	if r != (openapi.SetProtectionRequest{}) {
		_, err = checked(apiclient.ManageOps(c.API).SetProtectionWithResponse(ctx, v.VolumeID, r))
	}
	return err
}

// unprotect takes the policies from a volume whose disk is about to be emptied. Backups of the empty disk would
// displace the real ones.
func (c *Controller) unprotect(ctx context.Context, v *openapi.Volume) error {
	if v.Protection == nil {
		return nil
	}
	return c.protect(ctx, v, openapi.SetProtectionRequest{Policies: &[]string{}, Together: new("")})
}
