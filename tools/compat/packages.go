package main

import (
	"fmt"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// comparePackages compares the packages that other modules can import.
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

// packages returns the types of the source's public packages.
func (s source) packages() (*apidiff.Module, error) {
	listed, err := s.load(packages.NeedName, "./...")
	if err != nil {
		return nil, err
	}
	var public []string
	for _, p := range listed {
		if p.Name != "main" && !strings.Contains(p.PkgPath+"/", "/internal/") {
			public = append(public, p.PkgPath)
		}
	}
	compiled, err := s.load(packages.NeedName|packages.NeedTypes|packages.NeedImports|packages.NeedModule, public...)
	if err != nil {
		return nil, err
	}
	module := &apidiff.Module{Path: compiled[0].Module.Path}
	for _, p := range compiled {
		module.Packages = append(module.Packages, p.Types)
	}
	return module, nil
}

func (s source) load(mode packages.LoadMode, patterns ...string) ([]*packages.Package, error) {
	loaded, err := packages.Load(&packages.Config{Dir: s.dir, BuildFlags: s.flags, Mode: mode}, patterns...)
	if err != nil {
		return nil, fmt.Errorf("load the packages in %s: %w", s.dir, err)
	}
	if len(loaded) == 0 || packages.PrintErrors(loaded) > 0 {
		return nil, fmt.Errorf("the packages in %s do not compile", s.dir)
	}
	return loaded, nil
}
