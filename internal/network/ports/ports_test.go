package ports

import (
	"strings"
	"testing"
)

func TestPorts(t *testing.T) {
	t.Parallel()
	var p Range
	for text, want := range map[string]string{
		":7100-7199": ":7100-7199", " 127.0.0.1:7100 ": "127.0.0.1:7100", "[::1]:0": "[::1]:0",
		"7100": "", ":7199-7100": "", ":65536": "", ":a": "", "h1:7100": "", "[::]:7100": "", ":": "",
	} {
		if err := p.Set(text); (err == nil) != (want != "") || err == nil && p.String() != want {
			t.Errorf("%q: %v, %s", text, err, &p)
		}
	}
	p = Range{}
	ln, err := p.Listen([]string{"", "127.0.0.1:7071"})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if err := p.Set(ln.Addr().String()); err != nil || !p.address.IsLoopback() {
		t.Fatalf("it listens at %s: %v", ln.Addr(), err)
	}
	if _, err := p.Listen(nil); err == nil || !strings.Contains(err.Error(), "are in use") {
		t.Errorf("a port that is in use: %v", err)
	}
}
