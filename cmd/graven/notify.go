package main

import (
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
)

// notifyReady tells systemd that a service of Type=notify is ready. Without systemd it does nothing.
func notifyReady() {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return
	}
	if strings.HasPrefix(path, "@") {
		path = "\x00" + path[1:] // an abstract socket
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		return // systemd says itself that it heard nothing
	}
	defer conn.Close()
	_, _ = conn.Write([]byte("READY=1"))
}

// isService reports whether systemd runs this process, so that no user reads its output at a terminal.
func isService() bool {
	var out syscall.Stat_t
	return os.Getenv("NOTIFY_SOCKET") != "" ||
		syscall.Fstat(syscall.Stdout, &out) == nil && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", out.Dev, out.Ino)
}
