package settings

import (
	"slices"
	"strings"
	"testing"
)

func TestMistakesInAFile(t *testing.T) {
	t.Parallel()
	known := []string{"api", "id", "label", "pool-size", "ttl"}
	for text, want := range map[string]string{
		"ttl: 2s\npool-syze: 1GiB":    `line 2: "pool-syze" is not a setting; did you mean pool-size?`,
		"labels: {host: h1}":          "did you mean label?",
		"agent:\n  id: d1":            "not nested",
		"id: {a: b}":                  "line 1: id: must be one value",
		"label: {host: [a, b]}":       "line 1: label: must be one value",
		"ttl:2s":                      "must be NAME: VALUE",
		"ttl: 2s\n---\nid: d1":        "a second YAML document begins",
		"id: d1\nID: d2":              "is set twice",
		"id: d1\nid: d2":              "already defined",
		"id: d1\n# gr\xfcn":           "line 2: ",
		"id: d1\n\tttl: 2s":           "line 2",
		"\tid: d1":                    "line 1: found character that cannot start any token; indent with spaces",
		"api: [http://a:1, [http:b]]": "line 1: api",
	} {
		if _, err := Parse([]byte(text), "f", known); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	for _, text := range []string{"", "# nothing\n", "---\n", "id:\n", "id: ~\n"} {
		if got, err := Parse([]byte(text), "f", known); err != nil || len(got) != 0 {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

func TestNearest(t *testing.T) {
	t.Parallel()
	known := []string{"api", "id", "label", "pool", "pool-size", "tls", "tls-ca", "ttl"}
	for name, want := range map[string]string{
		"labels": "label", "lable": "label", "pool-syze": "pool-size", "poolsize": "pool-size", "apis": "api", "tsl-ca": "tls-ca",
		"state": "", "home": "", "datacenter": "", "version": "",
	} {
		if got := Nearest(name, known); got != want {
			t.Errorf("%s is taken for %q, want %q", name, got, want)
		}
	}
	if !slices.Contains(known, Nearest("tll", known)) {
		t.Error("tll is taken for nothing")
	}
}
