package hypervisors

import (
	"context"
	"encoding/xml"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// zeroes is an empty disk.
type zeroes struct{}

func (zeroes) Size() uint64 { return 1 << 20 }

func (zeroes) Read(_ context.Context, p []byte, _ uint64) error { clear(p); return nil }

func (zeroes) Write(context.Context, []byte, uint64) error { return nil }

func (zeroes) Zero(context.Context, uint64, uint64) error { return nil }

func (zeroes) Discard(context.Context, uint64, uint64) error { return nil }

// A virtual machine starts with the printed options, whatever the volume's name, and waits for a gateway that isn't there yet.
func TestQEMUOptions(t *testing.T) {
	t.Parallel()
	disk.Tool(t, "qemu-system-x86_64")
	for i, name := range []string{"v1", "1.0-data", strings.Repeat("l", 31), strings.Repeat("l", 32), strings.Repeat("9", 31), strings.Repeat("9", 63)} {
		t.Run(fmt.Sprint(i), func(t *testing.T) { // the name would make the socket's path too long
			t.Parallel()
			e := socket.Export{Volume: name, Socket: filepath.Join(t.TempDir(), "s")}
			ln, err := net.Listen("unix", e.Socket)
			if err != nil {
				t.Fatal(err)
			}
			options := regexp.MustCompile(`(?s)QEMU +(-blockdev .*?-device \S+)\n`).FindStringSubmatch(e.Clients())[1]
			qemu := e2e.StartProgram(t, strings.NewReader(`{"execute": "qmp_capabilities"} {"execute": "query-block"} {"execute": "quit"}`),
				"sh", "-c", "exec qemu-system-x86_64 -accel tcg -S -nodefaults -display none -qmp stdio "+options)
			go func() {
				<-qemu.Done()
				_ = ln.Close()
			}()
			if conn, err := ln.Accept(); err == nil {
				_ = conn.Close() // as if nothing listened
			}
			var serving sync.WaitGroup
			serving.Go(func() {
				_ = nbd.Serve(t.Context(), ln, zeroes{}, nbd.Options{Name: name, Logger: slog.New(slog.DiscardHandler)})
			})
			if status := qemu.Exit(t); status != 0 || !strings.Contains(qemu.Stdout(), `"virtual-size": 1048576`) {
				t.Errorf("%s: QEMU ended with %d: %s%s", name, status, qemu.Stdout(), qemu.Stderr())
			}
			serving.Wait()
		})
	}
}

// The disk for libvirt in the docs stops the machine when a write fails, as with no space left, and not for a damaged block that is read.
func TestLibvirtDisk(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(e2e.Path("docs/integrate/libvirt.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "```xml\n")
	text, _, _ = strings.Cut(text, "```")
	var d struct {
		XMLName xml.Name `xml:"disk"`
		Driver  struct {
			Write string `xml:"error_policy,attr"`
			Read  string `xml:"rerror_policy,attr"`
		} `xml:"driver"`
		Reconnect struct {
			Delay int `xml:"delay,attr"`
		} `xml:"source>reconnect"`
	}
	if err := xml.Unmarshal([]byte(text), &d); err != nil || d.Driver.Write != "stop" || d.Driver.Read != "report" || d.Reconnect.Delay == 0 {
		t.Errorf("%v, %+v in\n%s", err, d, text)
	}
}
