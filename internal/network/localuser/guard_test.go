package localuser

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"os/user"
	"strings"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/stranger"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// connect returns both ends of a connection to a listener.
func connect(t *testing.T, d *net.Dialer, host string) (client *net.TCPConn, server net.Conn) {
	t.Helper()
	ln, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Skip(err) // this machine lacks IPv6
	}
	defer ln.Close()
	conn, err := d.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if server, err = ln.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = conn.Close(), server.Close() })
	return conn.(*net.TCPConn), server
}

func TestEachAddressFindsItsUser(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "127.0.0.2", "::1"} {
		t.Run(host, func(t *testing.T) {
			client, server := connect(t, &net.Dialer{}, host)
			at, peer := addressOf(client.LocalAddr()), addressOf(client.RemoteAddr())
			listed := readTables(at, peer)
			got, ok := askKernel(at, peer)
			if !listed.isOpen() || int(listed.uid) != os.Geteuid() || (ok && got != listed) {
				t.Errorf("the owner is %v, and by the tables %v; want this user", got, listed)
			}
			if err := errors.Join(client.CloseWrite(), Guard{}.check(server)); err != nil {
				t.Errorf("this user, who has sent all: %v", err)
			}

			_, server = connect(t, stranger.Dialer(t), host)
			if err := (Guard{}).check(server); !strings.Contains(fmt.Sprint(err), stranger.Refusal) {
				t.Errorf("another user: %v, want a refusal", err)
			}
			if err := (Guard{Also: &user.User{Uid: fmt.Sprint(stranger.UID)}}).check(server); err != nil {
				t.Errorf("a named user: %v", err)
			}
		})
	}
}

func TestSocketOfIPv6WithAMappedAddress(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	fd, err := syscall.Socket(syscall.AF_INET6, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Skip(err)
	}
	defer func() { _ = syscall.Close(fd) }()
	at := addressOf(ln.Addr())
	if err := syscall.Connect(fd, &syscall.SockaddrInet6{Port: int(at.Port()), Addr: at.Addr().As16()}); err != nil {
		t.Skip(err)
	}
	server, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if err := (Guard{}).check(server); err != nil || !readTables(addressOf(server.RemoteAddr()), at).isOpen() {
		t.Errorf("the peer is not found; error: %v", err)
	}
}

// The kernel shows a closed socket as root's, and a later socket can have its address.
func TestClosedPeerIsNotRoot(t *testing.T) {
	for _, how := range []string{"closed", "reset", "succeeded by a listener", "succeeded by a connection"} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		client, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		server, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		if how != "closed" {
			_ = client.(*net.TCPConn).SetLinger(0)
		}
		_ = client.Close()
		_, _ = io.ReadAll(server) // until the end has arrived

		var next io.Closer
		switch how {
		case "succeeded by a listener":
			next, err = net.Listen("tcp", client.LocalAddr().String())
		case "succeeded by a connection":
			next, err = (&net.Dialer{LocalAddr: client.LocalAddr()}).Dial("tcp", ln.Addr().String())
		}
		if next != nil && err == nil { // another process may have taken the port
			defer next.Close()
		}
		if err := (Guard{}).check(server); !errors.Is(err, errClosed) {
			t.Errorf("%s: %v, want %v", how, err, errClosed)
		}
	}
}

func TestGroupOfTheProcessCounts(t *testing.T) {
	const otherGroup = 54322
	d, own := stranger.Dialer(t), uint32(os.Getegid())
	for _, c := range []struct {
		gid      uint32
		groups   []uint32
		admitted bool
	}{{own, nil, true}, {otherGroup, []uint32{own}, true}, {otherGroup, nil, false}} {
		client, server := connect(t, d, "127.0.0.1")
		socket, err := client.File()
		if err != nil {
			t.Fatal(err)
		}
		holder := exec.Command(disk.Tool(t, "cat"))
		holder.Stdin = socket
		holder.SysProcAttr = &syscall.SysProcAttr{
			Credential: &syscall.Credential{Uid: stranger.UID, Gid: c.gid, Groups: c.groups},
		}
		if err := errors.Join(holder.Start(), socket.Close()); err != nil {
			t.Fatal(err)
		}
		if err := (Guard{}).check(server); (err == nil) != c.admitted {
			t.Errorf("%+v: %v", c, err)
		}
		_, _ = holder.Process.Kill(), holder.Wait()
	}
}

func TestListenerTellsTheCauseAndGoesOn(t *testing.T) {
	client := stranger.Client(t)
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ln, accepted := Guard{Tell: TellHTTP}.Listener(plain), make(chan net.Conn, 1)
	defer ln.Close()
	go func() {
		conn, _ := ln.Accept()
		accepted <- conn
	}()

	answer, err := client.Post("http://"+ln.Addr().String(), "text/plain", strings.NewReader("unread"))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	if answer.StatusCode != 403 || !strings.Contains(string(text), stranger.Refusal) {
		t.Errorf("%s: %s, want 403 with the cause", answer.Status, text)
	}
	own, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	conn := <-accepted
	defer conn.Close()
	if conn.RemoteAddr().String() != own.LocalAddr().String() {
		t.Errorf("accepted %v, want %v", conn.RemoteAddr(), own.LocalAddr())
	}
}

func TestRefusalNamesProcessesWithoutTheGroup(t *testing.T) {
	const otherGroup = 54322
	client, server := connect(t, stranger.Dialer(t), "127.0.0.1")
	for _, gid := range []uint32{uint32(os.Getegid()), otherGroup} {
		socket, err := client.File()
		if err != nil {
			t.Fatal(err)
		}
		holder := exec.Command(disk.Tool(t, "cat"))
		holder.Stdin = socket
		holder.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: stranger.UID, Gid: gid}}
		if err := errors.Join(holder.Start(), socket.Close()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = holder.Process.Kill(), holder.Wait() })
	}
	if err := (Guard{}).check(server); !strings.Contains(fmt.Sprint(err), "usermod") {
		t.Errorf("got %v, want a refusal that names usermod", err)
	}
}

func TestListenerWarnsOnceOfTheTables(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	l := Guard{Logger: slog.New(slog.NewTextHandler(&log, nil))}.Listener(ln).(*listener)
	defer l.Close()
	client, _ := connect(t, &net.Dialer{}, "127.0.0.1")
	for range 2 {
		l.guard.fromTables(addressOf(client.LocalAddr()), addressOf(client.RemoteAddr()))
	}
	if strings.Count(log.String(), "AF_NETLINK") != 1 {
		t.Errorf("the log has %q, want one warning", &log)
	}
}
