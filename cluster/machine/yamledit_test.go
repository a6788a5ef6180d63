package machine

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/settings"
)

// styles has files before and after etcd-endpoints is set to a,b; read-only.
var styles = map[string][2]string{
	"empty":            {"", "KEY: a,b\n"},
	"comments":         {"# one\n\nKEY: x  # two\n\n# three\nttl: 5s\n", "# one\n\nKEY: a,b  # two\n\n# three\nttl: 5s\n"},
	"no value":         {"KEY:\nttl: 5s\n", "KEY: a,b\nttl: 5s\n"},
	"longer value":     {"KEY: a,b,c\n", "KEY: a,b\n"},
	"list":             {"KEY: # one\n- x # two\n\n# three\n- 'y #'\n- z\nttl: 5s\n", "# one\n# two\n# three\nKEY: a,b\nttl: 5s\n"},
	"equal list":       {"KEY:\n  - a\n  - b\n", "KEY:\n  - a\n  - b\n"},
	"list in brackets": {"KEY: [\n  x,\n  y\n]\nttl: 5s\n", "KEY: a,b\nttl: 5s\n"},
	"folded":           {"KEY: >-\n  x,\n\n  y\nttl: 5s\n", "KEY: a,b\nttl: 5s\n"},
	"indented":         {"  KEY: x\n  ttl: 5s\n", "  KEY: a,b\n  ttl: 5s\n"},
	"indented, new":    {"  ttl: 5s", "  ttl: 5s\n  KEY: a,b\n"},
	"quoted key":       {"'KEY' : x\n", "KEY: a,b\n"},
	"other spelling":   {"ETCD_Endpoints: x\n", "ETCD_Endpoints: a,b\n"},
	"flag":             {"--KEY: x\n--ttl: 5s\n", "--KEY: a,b\n--ttl: 5s\n"},
	"a label's name":   {"label:\n  KEY: x\n", "label:\n  KEY: x\nKEY: a,b\n"},
	"markers":          {"---\nttl: 5s\n...\n", "---\nttl: 5s\nKEY: a,b\n...\n"},
	"only a marker":    {"# KEY: x\n---\n", "# KEY: x\n---\nKEY: a,b\n"},
	"null":             {"null\n", "KEY: a,b\n"},
	"flow":             {"{id: äö, KEY: [x, y], ttl: 5s} # one\n", `{id: äö, "KEY": "a,b", ttl: 5s} # one` + "\n"},
	"flow, new":        {"{ttl: 5s}", `{"KEY": "a,b", ttl: 5s}`},
	"empty JSON":       {"{}\n", `{"KEY": "a,b"}` + "\n"},
	"compact JSON":     {`{"KEY":"x","thin":true}`, `{"KEY": "a,b","thin":true}`},
	"JSON, new":        {"{\n\t\"thin\": true\n}\n", "{\n\t\"KEY\": \"a,b\",\n\t\"thin\": true\n}\n"},
	"Windows":          {"\uFEFFKEY: x\r\nttl: 5s\r\n", "KEY: a,b\r\nttl: 5s\r\n"},
	"UTF-16":           {"\xff\xfei\x00d\x00:\x00 \x00x\x00", "id: x\nKEY: a,b\n"},
	"alias":            {"id: &x y\nKEY: *x\n", "id: &x y\nKEY: a,b\n"},
	"anchor":           {"# one\nKEY: &x y # two\nid: *x # three\n", "# one\nKEY: a,b # two\nid: y # three\n"},
	"merged":           {"<<: {etcd_endpoints: x}\n", "<<: {etcd_endpoints: x}\netcd_endpoints: a,b\n"},
	"explicit key":     {"? KEY\n: x\n", "KEY: a,b\n"},
}

const styleKey = "etcd-endpoints"

func withKey(text string) string { return strings.ReplaceAll(text, "KEY", styleKey) }

func machineWith(t *testing.T, name, text string) *Machine {
	t.Helper()
	m := newMachine(t)
	if err := os.WriteFile(m.Path(name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestEachStyleOfYAMLIsEdited(t *testing.T) {
	t.Parallel()
	for name, texts := range styles {
		m := machineWith(t, ServerFile, withKey(texts[0]))
		for range 2 {
			err := m.setYAML(ServerFile, ServiceUser, setting{styleKey, "a,b"})
			if got, _ := m.Read(ServerFile); err != nil || string(got) != withKey(texts[1]) {
				t.Errorf("%s: %q, want %q: %v", name, got, withKey(texts[1]), err)
			}
		}
	}
}

func TestBrokenSettingsStayUnchanged(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"api: [x\n", "api: x\napi: y\n", "api:\nAPI:\n", "id: x\n---\nid: y\n", "api=x\n", "id: \xe4\n", "id: {a: b}\n"} {
		m := machineWith(t, AgentFile, text)
		err := m.setYAML(AgentFile, ServiceUser, setting{"ttl", "5s"}, setting{"api", "a"})
		if got, _ := m.Read(AgentFile); string(got) != text || !fault.HasHint(err) || !strings.Contains(err.Error(), AgentFile) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%q becomes %q: %v", text, got, err)
		}
	}
}

func TestVariablesAsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"\uFEFFA=x\r\nB=y\r\n", "A=x,\\\r\n C=z\r\nB=y", "B=y\\"} {
		m := machineWith(t, GatewayFile, text)
		err := m.setVariables(GatewayFile, ServiceUser, setting{"A", "new"})
		got, _ := m.Read(GatewayFile)
		environ, _ := settings.EnvironmentFile(got)
		if err != nil || !slices.Equal(slices.Sorted(slices.Values(environ)), []string{"A=new", "B=y"}) {
			t.Errorf("%q becomes %q: %v", text, got, err)
		}
	}
}

// A service reads the new value from an edited file, and its other settings as before.
func FuzzEditedSettings(f *testing.F) {
	for _, texts := range styles {
		f.Add(withKey(texts[0]))
	}
	f.Fuzz(func(t *testing.T, text string) {
		want, err := settings.Parse([]byte(text), "", settings.Names())
		m := machineWith(t, ServerFile, text)
		if m.setYAML(ServerFile, ServiceUser, setting{styleKey, "a,b"}) != nil || err != nil {
			return
		}
		want[styleKey] = settings.Value{Texts: []string{"a,b"}}
		got, err := settings.ReadFile(m.Path(ServerFile), settings.Names())
		if err != nil || !maps.EqualFunc(got, want, func(a, b settings.Value) bool { return strings.Join(a.Texts, ",") == strings.Join(b.Texts, ",") }) {
			t.Errorf("%v, want %v: %v", got, want, err)
		}
	})
}
