package main

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/settings"
)

// The library warns about settings that it does not know.
func TestLibraryKnowsAllSettings(t *testing.T) {
	t.Parallel()
	root := newRootCommand(&ui.App{})
	ui.AsSettings(root.PersistentFlags())
	if want := ui.SettingNames(root); !slices.Equal(settings.Names(), want) {
		t.Errorf("settings.Names must return %v", want)
	}
}
