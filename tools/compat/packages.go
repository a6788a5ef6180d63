package main

import (
	"fmt"
	"go/types"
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
	for _, name := range newNames(before, after) {
		fmt.Println("New:", name)
	}
	undoMoves(before, after)
	for _, c := range apidiff.ModuleChanges(before, after).Changes {
		if !c.Compatible {
			changes = append(changes, "Go: "+c.Message)
		}
	}
	return changes, nil
}

// newNames returns the new exported names and methods outside the packages that are meant for users.
func newNames(before, after *apidiff.Module) []string {
	return missing(incidentalNames(after), incidentalNames(before))
}

func incidentalNames(m *apidiff.Module) (names []string) {
	for _, p := range m.Packages {
		path := strings.TrimPrefix(p.Path(), m.Path+"/")
		if path == m.Path || path == "apiclient" || path == "volume/manage" || strings.HasPrefix(path, "openapi") {
			continue
		}
		for _, name := range p.Scope().Names() {
			object := p.Scope().Lookup(name)
			if !object.Exported() {
				continue
			}
			names = append(names, path+"."+name)
			if _, isType := object.(*types.TypeName); !isType {
				continue
			}
			for method := range types.NewMethodSet(types.NewPointer(object.Type())).Methods() {
				if method.Obj().Exported() {
					names = append(names, path+"."+name+"."+method.Obj().Name())
				}
			}
		}
	}
	return names
}

// undoMoves makes each type that has moved within the module look as if its released package still
// declared it. A type has moved if its released name is now an alias of a type that was not
// released. apidiff does not follow an alias into another package: it would report the type and
// every signature that names it, and would not compare the type's fields and methods.
func undoMoves(before, after *apidiff.Module) {
	released := map[string]*types.Scope{}
	for _, p := range before.Packages {
		released[p.Path()] = p.Scope()
	}
	wasDeclared := func(t *types.TypeName) bool {
		scope := released[t.Pkg().Path()]
		if scope == nil {
			return false
		}
		old, ok := scope.Lookup(t.Name()).(*types.TypeName)
		return ok && !old.IsAlias()
	}
	for _, p := range after.Packages {
		for _, name := range p.Scope().Names() {
			alias, ok := p.Scope().Lookup(name).(*types.TypeName)
			if !ok || !alias.IsAlias() || !wasDeclared(alias) {
				continue
			}
			named, ok := types.Unalias(alias.Type()).(*types.Named)
			if !ok {
				continue
			}
			// If two released types have become one type, the second type is reported.
			if t := named.Obj(); t.Pkg() != nil && strings.HasPrefix(t.Pkg().Path(), after.Path+"/") && !wasDeclared(t) {
				*t = *types.NewTypeName(t.Pos(), p, name, named)
			}
		}
	}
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
