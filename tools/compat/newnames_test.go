package main

import (
	"go/types"
	"slices"
	"testing"

	"golang.org/x/exp/apidiff"
)

func TestNewNames(t *testing.T) {
	t.Parallel()
	module := func(names ...string) *apidiff.Module {
		m := &apidiff.Module{Path: "m"}
		for _, path := range []string{"m", "m/openapi/ops", "m/store"} {
			p := types.NewPackage(path, "p")
			for _, name := range names {
				p.Scope().Insert(types.NewVar(0, p, name, types.Typ[types.Int]))
			}
			m.Packages = append(m.Packages, p)
		}
		return m
	}
	got, want := newNames(module("Old"), module("Old", "New", "hidden")), []string{"store.New"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
