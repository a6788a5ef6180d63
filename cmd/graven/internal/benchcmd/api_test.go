package benchcmd

import (
	"encoding/json"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/bench"
)

func TestBenchAPIEndToEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a benchmark")
	}
	t.Parallel()
	dir := t.TempDir()
	out := mustBench(t, "api", "--daemons", "12", "--logs", "5", "--calls", "3", "--dir", dir, "-o", "json")
	var r bench.APIResult
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	calls := map[string]int{"register": 12, "create a log": 5, "heartbeat": 12, "status": 3, "100 daemons": 3, "1 daemon": 3, "100 logs": 3, "no open logs": 3, "logs of a daemon": 3, "no down daemons": 3, "100 entries": 3, "entries of a log": 3, "no failed tasks": 3, "place": 3}
	if r.Daemons != 12 || r.Logs != 5 || len(r.Items) != len(calls) {
		t.Errorf("result:\n%s", out)
	}
	for _, i := range r.Items {
		if i.Calls != calls[i.Call] || i.Rate <= 0 || i.P50 <= 0 || i.P99 < i.P50 || i.CPU < 0 {
			t.Errorf("%+v", i)
		}
	}
	checkEmpty(t, dir)
}
