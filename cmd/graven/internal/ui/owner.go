package ui

import (
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
)

// OwnerFlags set the owner and the groups of a log or a volume.
type OwnerFlags struct {
	owner  string
	groups []string
}

// Register adds --owner and --group.
func (fl *OwnerFlags) Register(f *pflag.FlagSet) {
	f.StringVar(&fl.owner, "owner", "", "`CLIENT` that becomes the owner: the name in a certificate or token")
	f.StringSliceVar(&fl.groups, "group", nil, "`GROUP` whose members get the owner's rights, replacing the present groups; repeatable; \"\" for none")
}

// Request returns the request for the flags that are set, or nil if none is.
func (fl *OwnerFlags) Request(f *pflag.FlagSet) (*openapi.SetLogOwnerRequest, error) {
	var r openapi.SetLogOwnerRequest
	if f.Changed("owner") && fl.owner == "" {
		return nil, fault.Invalidf("--owner is empty: name a client")
	}
	r.Owner = fl.owner
	if f.Changed("group") {
		r.Groups = append([]string{}, fl.groups...) // not nil, which would leave them as they are
	}
	if r.Owner == "" && r.Groups == nil {
		return nil, nil
	}
	return &r, nil
}
