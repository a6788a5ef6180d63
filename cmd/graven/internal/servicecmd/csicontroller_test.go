package servicecmd

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/testport"
)

// kubelet updates the Secret's files in a running pod, but not its variables.
func TestControllerFollowsItsSecret(t *testing.T) {
	dir := t.TempDir()
	socket, file := filepath.Join(dir, "s"), filepath.Join(dir, "api")
	command := cmdtest.Command(func(a *ui.App) *cobra.Command { return NewCSI(a) })
	args := []string{"csi", "controller", "--endpoint", socket, "--api", testport.Reserve(t), "--api-file", file}
	defer wait.Background(t.Context(), func(ctx context.Context) {
		command.Run(ctx, args, ui.Streams{Out: io.Discard, Err: io.Discard})
	})()
	await.Until(t, "the controller's socket", func() bool { _, err := os.Stat(socket); return err == nil })
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	moved := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.VolumeList{})
	}))
	defer moved.Close()
	if err := os.WriteFile(file, []byte(moved.URL+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	controller := spec.NewControllerClient(conn)
	if _, err := controller.ListVolumes(t.Context(), &spec.ListVolumesRequest{}, grpc.WaitForReady(true)); err != nil {
		t.Errorf("the controller does not reach the server in its file: %v", err)
	}
}
