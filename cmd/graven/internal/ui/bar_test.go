package ui

import (
	"strings"
	"testing"
	"testing/synctest"
)

func TestNoteStandsAboveTheBar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		bar := Bar{App: &App{}}
		bar.App.Err = &out
		bar.Note("before")
		bar.Bytes("sent", 1, 1)
		bar.Note("during")
		bar.End()
		bar.Note("after")
		const line = "sent  [==========          ] 50%"
		if want := "before\n" + eraseLine + line + eraseLine + "during\n" + line + "\nafter\n"; out.String() != want {
			t.Errorf("got %q, want %q", &out, want)
		}
	})
}
