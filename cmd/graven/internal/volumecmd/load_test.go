package volumecmd

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest/scene"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/store/history"
	"github.com/gravenio/graven/test/golden"
)

// busyScene has the guests db and web, and the idle volume archive.
func busyScene(t *testing.T) *scene.Scene {
	s := scene.New(t, 3, store.Options{HistoryStep: time.Hour})
	s.StoreURL = "file://" + t.TempDir()
	s.Volumes("archive db", "d1 d2 d3", "h1")
	s.Volumes("web", "d1 d2 d3", "h2")
	s.Report("db", store.VolumeReport{StoredBytes: 3 << 30})
	s.Must(s.Store.CloseLog(t.Context(), s.Gateways["archive"]))
	for name, guest := range map[string]history.GuestActivity{
		"db":  {Writes: 200, WrittenBytes: 50 << 20, WriteTime: time.Second, Throttled: time.Second / 2},
		"web": {Reads: 4000, ReadBytes: 16 << 20, ReadTime: time.Second},
	} {
		w := s.Gateways[name]
		w.Guest, w.Guest.During = guest, time.Second
		_, err := s.Store.Renew(t.Context(), w)
		s.Must(err)
	}
	return s
}

func TestLimitsQuotasAndTop(t *testing.T) {
	t.Parallel()
	s := busyScene(t)
	commands := map[string]cmdtest.Command{"volume": New, "top": NewTop, "quota": NewQuota}
	var all strings.Builder
	for line := range strings.Lines(`volume set archive --burst 10s
volume set archive --iops 2k --bandwidth 100MiB --burst 10s
volume set archive --iops none
volume set archive --iops 0
volume set archive --iops -5
volume set archive --bandwidth 100
top
top --sort STORED -n 1
top --host h1 --reverse
top --sort colour
top -n -1
quota set --group team --size 15GiB
volume set archive --add-group team,other
volume set db --add-group team
volume set db --add-group team --remove-group team
quota set --group team --volumes 1
quota set --group team --size 1GiB
quota set --group team --size 100
quota set --group team --volumes 0
quota set --group team --volumes none --size none
quota set --group ../team --volumes 1
quota set --volumes 1
volume set archive --remove-group team,typo
volume set archive --remove-group team
quota ls
quota rm --group team
quota rm --group team
`) {
		args := strings.Fields(line)
		fmt.Fprintf(&all, "$ %s%s\n", line, s.Command(commands[args[0]].Run, args...))
	}
	golden.Text(t, "testdata/load.txt", strings.ReplaceAll(all.String(), s.StoreURL, "STORE"))

	for flags, want := range map[string]string{
		"": "archive db web", "--sort iops": "web db archive", "--sort latency -r": "archive web db",
		"--sort health": "db web archive",
	} {
		var names []string
		for row := range strings.Lines(commands["volume"].Must(t, strings.Fields("volume ls --api "+s.API+" "+flags)...)) {
			names = append(names, strings.Fields(row)[0])
		}
		if got := strings.Join(names[1:], " "); got != want {
			t.Errorf("volume ls %s: %s, want %s", flags, got, want)
		}
	}
}

func TestTopOnASmallScreen(t *testing.T) {
	t.Parallel()
	s := busyScene(t)
	api, err := openapi.NewClientWithResponses(s.API)
	s.Must(err)
	ctx, quit := context.WithCancel(t.Context())
	defer quit()
	keys, frames := make(chan byte, 8), []string{}
	readKeys(strings.NewReader("<rq>"), keys, func() {})
	plain := strings.NewReplacer(cursorHome, "", clearLine, "", clearBelow, "\n", "\r", "")
	screen := cmdtest.WriterFunc(func(b []byte) (int, error) {
		if frames = append(frames, plain.Replace(string(b))); len(keys) == 0 {
			quit()
		}
		return len(b), nil
	})
	run := top{api: api, by: order{column: openapi.OrderIOPS}, interval: time.Hour}
	run.follow(ctx, screen, keys, func() (int, int) { return 80, 5 })
	golden.Text(t, "testdata/top.txt", strings.Join(frames, "\n"))
}

func TestChart(t *testing.T) {
	t.Parallel()
	if got := chart([]float64{0, 1, 500, 1000}) + chart([]float64{0, 0}); got != "▁▂▅█" {
		t.Error(got)
	}
}
