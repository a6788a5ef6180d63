package servicecmd

import (
	"slices"
	"testing"
)

func TestListsOfFolders(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{"/a": {"/a"}, "/a,/b , ./c": {"/a", "/b", "./c"}, "/a,b": {"/a,b"}, "": nil} {
		var got folders
		if err := got.Set(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}
