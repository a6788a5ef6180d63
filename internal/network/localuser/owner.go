package localuser

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// owner says whose a connected socket is. The zero value stands for a socket that no process has open: the kernel
// reports the inode 0 for a closed socket, and often the user 0.
type owner struct{ uid, inode uint32 }

func (o owner) isOpen() bool { return o.inode != 0 }

// diagRequest is struct inet_diag_req_v2.
type diagRequest struct {
	Family, Protocol, _, _ uint8
	States                 uint32
	ID                     diagID
}

// diagID is struct inet_diag_sockid.
type diagID struct {
	Port, PeerPort       [2]byte
	Address, PeerAddress [16]byte
	Interface            uint32
	Cookie               uint64
}

// diagAnswer is struct inet_diag_msg.
type diagAnswer struct {
	_, State, _, _ uint8
	ID             diagID
	_              [3]uint32
	UID, Inode     uint32
}

// askKernel returns the owner of the socket that has the address at, and is connected to peer. It returns not
// ok if the kernel can't be asked, or finds no socket; a missing module has the same error.
func askKernel(at, peer netip.AddrPort) (_ owner, ok bool) {
	const anyCookie, stateListen = ^uint64(0), 10
	request := diagRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, ID: diagID{Cookie: anyCookie}}
	if at.Addr().Is4() {
		request.Family = unix.AF_INET
	}
	binary.BigEndian.PutUint16(request.ID.Port[:], at.Port())
	binary.BigEndian.PutUint16(request.ID.PeerPort[:], peer.Port())
	copy(request.ID.Address[:], at.Addr().AsSlice())
	copy(request.ID.PeerAddress[:], peer.Addr().AsSlice())
	data, _ := binary.Append(nil, binary.NativeEndian, request) // its size is fixed

	kernel, err := netlink.Dial(unix.NETLINK_SOCK_DIAG, nil)
	if err != nil {
		return owner{}, false
	}
	defer kernel.Close()
	header := netlink.Header{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: netlink.Request}
	answers, err := kernel.Execute(netlink.Message{Header: header, Data: data})
	if err != nil || len(answers) != 1 {
		return owner{}, false
	}
	var answer diagAnswer
	// If the connection is gone, the kernel answers with any socket that listens at its address.
	_, err = binary.Decode(answers[0].Data, binary.NativeEndian, &answer)
	if err != nil || answer.State == stateListen {
		return owner{}, false
	}
	return owner{answer.UID, answer.Inode}, true
}

// readTables is askKernel by the tables in /proc/net. It takes milliseconds, but needs neither netlink nor a module.
func readTables(at, peer netip.AddrPort) owner {
	const fieldAt, fieldPeer, fieldUID, fieldInode = 1, 2, 7, 9
	for _, t := range []struct {
		file string
		form func(netip.Addr) netip.Addr
	}{
		{"/proc/net/tcp", netip.Addr.Unmap}, // first, because most clients are here
		{"/proc/net/tcp6", func(a netip.Addr) netip.Addr { return netip.AddrFrom16(a.As16()) }},
	} {
		table, _ := os.ReadFile(t.file) // a kernel without IPv6 lacks one
		wantAt, wantPeer := inTable(t.form(at.Addr()), at.Port()), inTable(t.form(peer.Addr()), peer.Port())
		for line := range strings.Lines(string(table)) {
			f := strings.Fields(line)
			if len(f) <= fieldInode || f[fieldAt] != wantAt || f[fieldPeer] != wantPeer {
				continue
			}
			uid, notUID := strconv.ParseUint(f[fieldUID], 10, 32)
			inode, notInode := strconv.ParseUint(f[fieldInode], 10, 32)
			if notUID == nil && notInode == nil {
				return owner{uint32(uid), uint32(inode)}
			}
		}
	}
	return owner{}
}

// inTable writes an address as those tables do: in words of 32 bits, each in the machine's byte order.
func inTable(address netip.Addr, port uint16) string {
	var text strings.Builder
	for b := address.AsSlice(); len(b) > 0; b = b[4:] {
		fmt.Fprintf(&text, "%08X", binary.NativeEndian.Uint32(b))
	}
	return fmt.Sprintf("%s:%04X", text.String(), port)
}

// isConnected reports whether a connection has not been reset, so that no other connection can have its addresses.
func isConnected(conn net.Conn) bool {
	socket, ok := conn.(syscall.Conn)
	if !ok { // a wrapped connection; the next one has not been accepted, so no process has it open
		here, there := addressOf(conn.LocalAddr()), addressOf(conn.RemoteAddr())
		o, _ := askKernel(here, there)
		return o.isOpen() || readTables(here, there).isOpen()
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	var noPeer error
	err = raw.Control(func(fd uintptr) { _, noPeer = unix.Getpeername(int(fd)) })
	return err == nil && noPeer == nil
}
