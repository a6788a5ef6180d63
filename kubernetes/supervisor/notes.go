package supervisor

import (
	"bytes"
	"crypto/rand"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// notes is the socket at which one process says that it is ready.
type notes struct {
	path  string
	conn  *net.UnixConn
	ready chan struct{} // closed when it has said so
	done  chan struct{}
}

func listenForNotes(dir string, owner *syscall.Credential) (*notes, error) {
	n := &notes{path: filepath.Join(dir, notesDir, rand.Text()), ready: make(chan struct{}), done: make(chan struct{})}
	var err error
	if n.conn, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: n.path}); err != nil {
		return nil, err
	}
	go n.read()
	if owner != nil {
		if err := os.Chown(n.path, int(owner.Uid), int(owner.Gid)); err != nil {
			n.close()
			return nil, err
		}
	}
	return n, nil
}

// read goes on after the first note, since a full socket would block the process.
func (n *notes) read() {
	defer close(n.done)
	isReady := sync.OnceFunc(func() { close(n.ready) })
	for note := make([]byte, 256); ; {
		length, err := n.conn.Read(note)
		if err != nil {
			return
		}
		if bytes.Contains(note[:length], []byte("READY=1")) {
			isReady()
		}
	}
}

func (n *notes) close() {
	_ = n.conn.Close() // nothing was written
	<-n.done
	_ = os.Remove(n.path) // the next supervisor empties the folder
}
