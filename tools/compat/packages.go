package main

import (
	"fmt"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// promised are the packages that the manual shows. The list is read-only.
var promised = []string{".", "./apiclient", "./openapi", "./volume/manage"}

// comparePackages compares the promised packages.
func comparePackages(released, current source) (changes []string, err error) {
	before, err := released.packages()
	if err != nil {
		return nil, err
	}
	after, err := current.packages()
	if err != nil {
		return nil, err
	}
	for _, c := range apidiff.ModuleChanges(before, after).Changes {
		if !c.Compatible {
			changes = append(changes, "Go: "+c.Message)
		}
	}
	return changes, nil
}

// packages returns the types of the source's promised packages.
func (s source) packages() (*apidiff.Module, error) {
	const mode = packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedModule
	loaded, err := packages.Load(&packages.Config{Dir: s.dir, BuildFlags: s.flags, Mode: mode}, promised...)
	if err != nil {
		return nil, fmt.Errorf("load the packages in %s: %w", s.dir, err)
	}
	if packages.PrintErrors(loaded) > 0 {
		return nil, fmt.Errorf("the packages in %s do not compile", s.dir)
	}
	module := &apidiff.Module{Path: loaded[0].Module.Path}
	for _, p := range loaded {
		module.Packages = append(module.Packages, p.Types)
	}
	return module, nil
}
