package kubernetes

import (
	"encoding/binary"
	"io"
	"net"
	"testing"

	"github.com/gravenio/graven/test/await"
)

// The operations and the answers of NFS 4.1 (RFC 8881) that locks need.
const (
	opGetFH           = 10
	opLock            = 12
	opLookup          = 15
	opOpen            = 18
	opPutFH           = 22
	opPutRootFH       = 24
	opExchangeID      = 42
	opCreateSession   = 43
	opSequence        = 53
	opReclaimComplete = 58

	nfsOK      = 0
	nfsDelay   = 10008
	nfsGrace   = 10013
	nfsNoGrace = 10033
)

// xdr encodes an int as a number, a string as a counted text, and bytes as they are.
func xdr(values ...any) (b []byte) {
	for _, value := range values {
		switch v := value.(type) {
		case int:
			b = binary.BigEndian.AppendUint32(b, uint32(v))
		case string:
			b = append(b, xdr(len(v), []byte(v), make([]byte, -len(v)&3))...)
		case []byte:
			b = append(b, v...)
		}
	}
	return b
}

// nfsClient has a session with a share's server. The lab's kernel may have no NFS.
type nfsClient struct {
	t           *testing.T
	conn        net.Conn
	id, session []byte
	sequence    int
}

// connectNFS connects from an address as the client of a node.
func connectNFS(t *testing.T, node, from, to string) *nfsClient {
	t.Helper()
	c, dialer := &nfsClient{t: t}, net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	await.Until(t, "the NFS server", func() bool {
		conn, err := dialer.Dial("tcp", net.JoinHostPort(to, "2049"))
		c.conn = conn
		return err == nil
	})
	t.Cleanup(func() { _ = c.conn.Close() })

	_, answer := c.compound(xdr(opExchangeID, []byte("one boot"), "Linux NFSv4.1 "+node, 0, 0, 0))
	c.id = answer[8:16]
	channel := xdr(0, 1<<16, 1<<16, 1<<12, 16, 4, 0)
	_, answer = c.compound(xdr(opCreateSession, c.id, answer[16:20], 0, channel, channel, 1<<30, 1, 0))
	c.session = answer[8:24]
	return c
}

// compound sends operations as root, and returns the last status and all results.
func (c *nfsClient) compound(ops ...[]byte) (status int, results []byte) {
	c.t.Helper()
	const program, version, authSys, minor, lastFragment = 100003, 4, 1, 1, 1 << 31
	call := xdr(1, 0, 2, program, version, 1, authSys, string(xdr(0, "", 0, 0, 0)), 0, "", "", minor, len(ops))
	for _, op := range ops {
		call = append(call, op...)
	}
	var length uint32
	_, err := c.conn.Write(xdr(lastFragment|len(call), call))
	if err == nil {
		err = binary.Read(c.conn, binary.BigEndian, &length)
	}
	answer, _ := io.ReadAll(io.LimitReader(c.conn, int64(length&^lastFragment))) // its length is checked
	if err != nil || len(answer) < 36 {
		c.t.Fatalf("the NFS server answers %x: %v", answer, err)
	}
	return int(binary.BigEndian.Uint32(answer[24:])), answer[36:]
}

// ask sends operations in the session, and repeats them while the server wants that.
func (c *nfsClient) ask(ops ...[]byte) (status int, results []byte) {
	c.t.Helper()
	await.Until(c.t, "the end of the server's grace period", func() bool {
		c.sequence++
		status, results = c.compound(append([][]byte{xdr(opSequence, c.session, c.sequence, 0, 0, 0)}, ops...)...)
		return status != nfsDelay && status != nfsGrace
	})
	return status, results[44:]
}

// lock opens and locks a file of the share, or reclaims both, and returns the status.
func (c *nfsClient) lock(name string, reclaim bool) int {
	c.t.Helper()
	const byPrevious, byHandle, readWriteUndelegated, writeLock = 1, 4, 0x403, 2
	claim, again := xdr(byPrevious, 0), 1
	if !reclaim {
		claim, again = xdr(byHandle), 0
		c.ask(xdr(opReclaimComplete, 0))
	}
	status, results := c.ask(xdr(opPutRootFH), xdr(opLookup, "share"), xdr(opLookup, name), xdr(opGetFH))
	if status != nfsOK {
		return status
	}
	file := xdr(opPutFH, results[32:])
	status, results = c.ask(file, xdr(opOpen, 0, readWriteUndelegated, 0, c.id, "open", 0, claim))
	if status != nfsOK {
		return status
	}
	status, _ = c.ask(file, xdr(opLock, writeLock, again, 0, 0, 0, 100, 1, 0, results[16:32], 0, c.id, "lock"))
	return status
}
