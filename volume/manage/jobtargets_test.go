package manage

import (
	"log/slog"
	"os"
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// An agent that lacks a target's folder would take jobs from those that have it, and fail.
func TestAgentOffersOnlyFoldersThatItHas(t *testing.T) {
	t.Parallel()
	ok := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	files, share := targetfile.Folder(t.TempDir()), t.TempDir()
	for name, dir := range map[string]string{"share": share, "usb": t.TempDir()} {
		_, err := backup.Init(t.Context(), files, name, dir)
		ok(err)
	}
	ok(os.Rename(share, share+"-unmounted"))
	ok(os.Mkdir(share, 0o700))
	offered := newOfferedTargets(files, slog.New(slog.DiscardHandler))
	defer offered.wait()
	announced := func() []string {
		names, _ := offered.announce(t.Context())
		return names
	}
	await.Until(t, "the mounted folder", func() bool { return slices.Contains(announced(), "usb") })
	await.Until(t, "the cause", func() bool {
		_, failures := offered.announce(t.Context())
		return len(failures) == 1 && failures[0].Target == "share"
	})
	if names := announced(); len(names) != 1 {
		t.Errorf("the agent offers %v", names)
	}
	ok(os.Remove(share))
	ok(os.Rename(share+"-unmounted", share))
	await.Until(t, "both folders", func() bool { return len(announced()) == 2 })
	if _, failures := offered.announce(t.Context()); len(failures) != 0 {
		t.Errorf("after the mount, the agent reports %+v", failures)
	}
}
