package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest/scene"
	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/cmd/graven/internal/volumecmd"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/golden"
	"github.com/gravenio/graven/test/testport"
	"github.com/gravenio/graven/volume/copies"
)

const (
	metricsPage = "../../docs/reference/metrics.md"
	alarmsPage  = "../../docs/reference/alarms.md"
	alertRules  = "../../deploy/prometheus/alerts.yaml"
)

// metricsTable returns a table of Graven's own metrics among those of some collectors.
func metricsTable(t *testing.T, collectors ...prometheus.Collector) string {
	t.Helper()
	descs := make(chan *prometheus.Desc, 1000)
	for _, c := range collectors {
		c.Describe(descs)
	}
	close(descs)
	form := regexp.MustCompile(`fqName: "(\w+)", help: ("(?:[^"\\]|\\.)+"),.* constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}`)
	var rows []string
	for d := range descs {
		m := form.FindStringSubmatch(d.String())
		if m == nil {
			t.Fatalf("can't read %s", d)
		}
		help, err := strconv.Unquote(m[2])
		if err != nil {
			t.Fatalf("can't read the description in %s: %v", d, err)
		}
		labels := regexp.MustCompile(`\w+`).FindAllString(regexp.MustCompile(`="[^"]*"`).ReplaceAllString(m[3], "")+" "+m[4], -1)
		if strings.HasPrefix(m[1], "graven_") {
			rows = append(rows, fmt.Sprintf("| `%s` | %s | %s |\n", m[1], strings.Join(labels, ", "), help))
		}
	}
	slices.Sort(rows)
	rows = slices.Compact(rows) // a collector may describe a metric once for each series
	return "| Metric | Labels | Description |\n| --- | --- | --- |\n" + strings.Join(rows, "")
}

// TestMetricsPage compares the page's tables with the metrics of the programs; -update writes them.
func TestMetricsPage(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, ofServer, ofAgent := t.TempDir(), prometheus.NewRegistry(), prometheus.NewRegistry()
	ca, err := servicecmd.OpenDevTLS(dir)
	check(err)
	files, err := ca.Party("server", identity.RoleViewer)
	check(err)
	own, err := (&ui.Credentials{Files: files}).TLS(true, nil)
	check(err)
	_, err = server.New(nil, server.Options{Registry: ofServer, Identities: &identity.Authenticator{TLS: own}})
	check(err)
	storeDir := t.TempDir()
	_, err = copies.Format(storeDir)
	check(err)
	a, err := agent.New(agent.Options{
		ID: "d1", Dir: t.TempDir(), PoolSize: 16 << 20, StoreDir: storeDir, Endpoints: []string{"http://" + testport.Reserve(t)},
		Registry: ofAgent, CertificateExpires: time.Now, Logger: slog.New(slog.DiscardHandler),
		PublishMetrics: &servicecmd.NVMeMetrics{},
	})
	check(err)
	defer func() { check(a.Close()) }()
	page, err := os.ReadFile(metricsPage)
	check(err)
	tables := []string{metricsTable(t, ofServer), metricsTable(t, ofAgent), metricsTable(t, volumecmd.NewMetrics("v1"), ui.NewWriterMetrics(&replog.Writer{}))}
	golden.Text(t, metricsPage, regexp.MustCompile(`(?m)^\| Metric \|.*\n(\|.*\n)*`).ReplaceAllStringFunc(string(page), func(string) (table string) {
		table, tables = tables[0], tables[1:]
		return table
	}))
	if len(tables) > 0 {
		t.Errorf("the page lacks %d tables", len(tables))
	}
}

// promtool runs it on a file with this text.
func promtool(t *testing.T, text string, args ...string) {
	t.Helper()
	tool := "../../.tools/promtool"
	if _, err := os.Stat(tool); err != nil {
		tool = disk.Tool(t, "promtool")
	}
	file := filepath.Join(t.TempDir(), "in.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(tool, append(args, file)...).CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", args, err, out)
	}
}

// Each alarm of the contract is a series of the server, has a row in the docs, and fires one alert, with its severity, while it lasts.
func TestAlertRules(t *testing.T) {
	t.Parallel()
	s := scene.New(t, 0, store.Options{})
	rsp, err := http.Get(s.API + "/metrics")
	s.Must(err)
	metrics, err := io.ReadAll(rsp.Body)
	s.Must(errors.Join(err, rsp.Body.Close()))
	doc, err := openapi3.NewLoader().LoadFromData(openapi.Document())
	s.Must(err)
	page, err := os.ReadFile(alarmsPage)
	s.Must(err)
	rules, err := filepath.Abs(alertRules)
	s.Must(err)
	test := fmt.Sprintf("rule_files: [%q]\nevaluation_interval: 5m\ntests:\n", rules)
	add := func(series, firing string) {
		test += fmt.Sprintf("  - {interval: 5m, input_series: [%s], promql_expr_test: [\n", series)
		for at, want := range map[string]string{"5m": "", "5h": "{labels: '" + firing + "', value: 1}", "6h": ""} {
			test += fmt.Sprintf("      {eval_time: %s, expr: 'count by (alertname, severity) (ALERTS{alertstate=\"firing\"})', exp_samples: [%s]},\n", at, want)
		}
		test += "    ]}\n"
	}
	for _, kind := range doc.Components.Schemas["AlarmKind"].Value.Enum {
		m := regexp.MustCompile(fmt.Sprintf(`graven_alarms\{kind="%s",severity="(\w+)"\} 0`, kind)).FindSubmatch(metrics)
		if m == nil || !regexp.MustCompile(fmt.Sprintf("\n\\| \\[`%s`\\]\\S+ \\| %s \\|", kind, m[1])).Match(page) {
			t.Errorf("alarm %s has no series, or no row with its severity in the docs: %q", kind, m)
			continue
		}
		if kind == "no-spare-room" { // GravenNoRoomToRebuild is its alert
			continue
		}
		name := "Graven"
		for word := range strings.SplitSeq(fmt.Sprint(kind), "-") {
			name += strings.ToUpper(word[:1]) + word[1:]
		}
		var series string
		for _, instance := range []string{"a", "b"} {
			series += fmt.Sprintf(`{series: 'graven_alarms{job="g",instance="%s",kind="%s",severity="%s"}', values: '0 0 2x60 0x20'}, `, instance, kind, m[1])
		}
		add(series, fmt.Sprintf(`{alertname="%s",severity="%s"}`, name, m[1]))
	}
	add(`{series: 'up{job="g"}', values: '1 1 0x60 1x20'}, {series: 'up{job="other"}', values: '0x80'}, {series: 'graven_view_revision{job="g"}', values: '7 7 stale'}`,
		`{alertname="GravenServersDown",severity="critical"}`)
	add(`{series: 'graven_space_unrebuildable_bytes{job="g"}', values: '0 0 9x60 0x20'}`, `{alertname="GravenNoRoomToRebuild",severity="warning"}`)
	add(`{series: 'graven_space_backlog_bytes{job="g",kind="rebuild"}', values: '0 0 99x60 98-1x20'}`, `{alertname="GravenRebuildStalled",severity="warning"}`)
	promtool(t, test, "test", "rules")
}

// The dashboard's queries are valid, and name only metrics and labels that servers have.
func TestGrafanaDashboard(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../deploy/grafana/graven.json")
	page, err2 := os.ReadFile(metricsPage)
	var dashboard struct {
		Panels []struct {
			Targets []struct{ Expr string } `json:"targets"`
		} `json:"panels"`
	}
	if err3 := json.Unmarshal(text, &dashboard); err != nil || err2 != nil || err3 != nil || len(dashboard.Panels) < 10 {
		t.Fatal(err, err2, err3)
	}
	ofServer, _, _ := strings.Cut(string(page), "## Agents")
	rules := "groups:\n- name: panels\n  rules:\n"
	for i, p := range dashboard.Panels {
		for _, q := range p.Targets {
			rules += fmt.Sprintf("  - {record: 'panel:%d', expr: %q}\n", i, q.Expr)
			for _, m := range regexp.MustCompile(`(graven_\w+?)(?:_bucket)?\{job="\$job"(?:, (\w+)=)?`).FindAllStringSubmatch(q.Expr, -1) {
				if !regexp.MustCompile("\\| `" + m[1] + "` \\|[^|]*" + m[2]).MatchString(ofServer) {
					t.Errorf("servers have no %s with a label %q", m[1], m[2])
				}
			}
		}
	}
	promtool(t, rules, "check", "rules")
}

// The list of alarms has a row for each alarm, and no other. The row and the alert rule link to the
// alarm's entry in the troubleshooting guide, under the anchor that `graven status` prints.
func TestAlarmsAreExplained(t *testing.T) {
	const troubleshootingPage = "docs/operate/troubleshooting.md"
	t.Parallel()
	doc, err := openapi3.NewLoader().LoadFromData(openapi.Document())
	if err != nil {
		t.Fatal(err)
	}
	kinds := doc.Components.Schemas["AlarmKind"].Value.Enum
	for file, link := range map[string]string{
		alarmsPage:                     "\n| [`%[1]s`](../operate/troubleshooting.md#%[1]s) |",
		alertRules:                     "/" + troubleshootingPage + "#%s\n",
		"../../" + troubleshootingPage: `<a id="%s">`,
	} {
		text := e2e.TextOf(t, file)
		for _, kind := range kinds {
			if want := fmt.Sprintf(link, kind); !strings.Contains(text, want) {
				t.Errorf("%s lacks %q", file, want)
			}
		}
	}
	if rows := strings.Count(e2e.TextOf(t, alarmsPage), "\n| [`"); rows != len(kinds) {
		t.Errorf("%s has %d rows for %d alarms", alarmsPage, rows, len(kinds))
	}
}
