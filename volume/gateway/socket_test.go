package gateway

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// A command does not need the usual socket, which another cluster's volume of this name may have.
func TestSocketInUse(t *testing.T) {
	t.Parallel()
	record := openapi.Volume{Name: "t" + uuid.NewString()[:13]} // the usual folder is the whole machine's
	server := &Server{record: record}
	other, err := server.takeSocket(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	usual := other.lock.Path()
	if _, err := server.takeSocket(t.Context()); !errors.Is(err, socket.ErrInUse) || !strings.Contains(err.Error(), "uses the socket "+usual) {
		t.Errorf("another gateway: %v", err)
	}
	program := &Server{record: record, o: ServerOptions{Program: true}}
	for who, take := range map[string]func(context.Context) (*boundSocket, error){"a command": (&Gateway{Cluster: &Cluster{}, Record: record}).takeSocket, "a program": program.takeSocket} {
		at, err := take(t.Context())
		if err != nil || at.lock.Path() == usual {
			t.Fatalf("%s: %v, %+v", who, err, at)
		}
		if err := at.leave(false); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(filepath.Dir(at.lock.Path())); !os.IsNotExist(err) {
			t.Errorf("%s has left its folder: %v", who, err)
		}
	}
	if err := other.leave(false); err != nil {
		t.Error(err)
	}
}
