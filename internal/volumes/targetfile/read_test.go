package targetfile

import (
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

func TestOversizedFileIsRefused(t *testing.T) {
	path := t.TempDir() + "/t.yaml"
	if err := os.WriteFile(path, append(example(t).Encode(), strings.Repeat("#\n", 1<<19)...), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(path); !strings.Contains(fmt.Sprint(err), "is too large") {
		t.Errorf("got %v, want a refusal for its size", err)
	}
}

func TestAuthority(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	good := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	key := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte("hush")}))
	for ca, valid := range map[string]bool{
		good: true, good + good: true, "/etc/ca.crt": false, good[:200]: false, good + key: false,
	} {
		if _, err := Parse("t", fmt.Appendf(example(t).Encode(), "ca: %q", ca)); (err == nil) != valid {
			t.Errorf("%.40q of %d bytes: got %v, want valid: %v", ca, len(ca), err, valid)
		}
	}
}
