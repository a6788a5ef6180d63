package nbd

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/test/await"
)

// past is a snapshot. Compared with sunday, every other 2 KiB have changed; with any other snapshot, all.
type past struct {
	mappedMemory
	all   *snapshots
	older []string
}

func (p *past) Older() []string { return p.older }

func (p *past) Changes(_ context.Context, older string, off, n uint64, f func(n uint64, changed bool) bool) error {
	if older != "sunday" {
		f(n, true)
		return nil
	}
	for end := off + n; off < end; {
		part := min(end, (off/2048+1)*2048) - off
		if !f(part, off/2048%2 == 0) {
			return nil
		}
		off += part
	}
	return nil
}

func (p *past) Read(ctx context.Context, b []byte, off uint64) error {
	if p.all.hold != nil {
		p.all.hold(ctx)
	}
	return p.memory.Read(ctx, b, off)
}

func (p *past) Close() { p.all.open.Add(-1) }

// snapshots are those of a disk. Each is full of the first letter of its name. opening, if it is set, is called when one is opened; hold,
// before a read.
type snapshots struct {
	names   []string
	size    int
	open    atomic.Int64
	opened  atomic.Int64
	opening func(ctx context.Context)
	hold    func(ctx context.Context)
}

var errMissing = errors.New("no such snapshot")

func (s *snapshots) Names() []string { return slices.Clone(s.names) }

func (s *snapshots) Open(ctx context.Context, name string) (Snapshot, error) {
	if s.opening != nil {
		s.opening(ctx)
	}
	if name == "fenced" {
		return nil, errFenced
	}
	i := slices.Index(s.names, name)
	if i < 0 || ctx.Err() != nil {
		return nil, errors.Join(errMissing, ctx.Err())
	}
	s.open.Add(1)
	s.opened.Add(1)
	return &past{mappedMemory{memory{b: bytes.Repeat([]byte(name[:1]), s.size)}}, s, s.names[:i]}, nil
}

func (s *snapshots) wantClosed(t *testing.T, opened int64) {
	t.Helper()
	await.Until(t, "all snapshots are closed", func() bool { return s.opened.Load() >= opened && s.open.Load() <= 0 })
	if n := s.opened.Load(); n != opened {
		t.Errorf("%d snapshots were opened, want %d", n, opened)
	}
}

func week() *snapshots { return &snapshots{names: []string{"sunday", "monday", "tuesday"}, size: 8192} }

// servedWith serves a disk with snapshots.
func servedWith(t *testing.T, disk Disk, s *snapshots) string {
	t.Helper()
	return servedBy(t, disk, func(ln net.Listener, o *Options) net.Listener {
		o.Snapshots, o.leaveTime = s, time.Hour
		return ln
	})
}

// chooses chooses an export, and returns its size and flags.
func (c *client) chooses(name string) (size uint64, flags uint16) {
	c.t.Helper()
	c.option(nbdwire.OptGo, infoRequest(name))
	for {
		switch kind, data := c.answer(nbdwire.OptGo); {
		case kind == nbdwire.RepAck:
			return size, flags
		case kind != nbdwire.RepInfo:
			c.t.Fatalf("GO with %s is answered with %#x, %q", name, kind, data)
		case binary.BigEndian.Uint16(data) == nbdwire.InfoExport:
			size, flags = binary.BigEndian.Uint64(data[2:]), binary.BigEndian.Uint16(data[10:])
		}
	}
}

// answers reads all replies to an option. The last one has another kind.
func (c *client) answers(option uint32) (all []string, last uint32) {
	c.t.Helper()
	for {
		kind, data := c.answer(option)
		if kind != nbdwire.RepServer && kind != nbdwire.RepMetaContext {
			return all, kind
		}
		all = append(all, string(data[4:]))
	}
}

func TestReadOnlyDisk(t *testing.T) {
	t.Parallel()
	disk := &memory{b: make([]byte, 4096)}
	c := dial(t, servedBy(t, disk, func(ln net.Listener, o *Options) net.Listener {
		o.ReadOnly = true
		return ln
	}))
	if _, flags := c.chooses("v1"); flags&nbdwire.FlagReadOnly == 0 {
		t.Errorf("flags %#x", flags)
	}
	c.request(0, nbdwire.CmdWrite, 1, 0, 5, []byte("hello"))
	c.wantReply(1, ErrPermission)
}

func TestSnapshotIsReadOnly(t *testing.T) {
	t.Parallel()
	disk, all := &memory{b: make([]byte, 4096)}, week()
	path := servedWith(t, disk, all)
	c := dial(t, path)
	c.option(nbdwire.OptList, nil)
	names, last := c.answers(nbdwire.OptList)
	if !slices.Equal(names, []string{"v1", "v1@sunday", "v1@monday", "v1@tuesday"}) || last != nbdwire.RepAck {
		t.Errorf("LIST: %v, %#x", names, last)
	}
	for _, name := range []string{"v1@friday", "v2", "v2@monday", "@monday", "monday"} {
		c.option(nbdwire.OptInfo, infoRequest(name))
		kind, text := c.answer(nbdwire.OptInfo)
		if kind != nbdwire.RepErrUnknown || !strings.Contains(string(text), "v1@tuesday") {
			t.Errorf("INFO with %s: %#x, %s", name, kind, text)
		}
	}
	size, flags := c.chooses("v1@monday")
	if size != 8192 || flags != nbdwire.FlagHasFlags|nbdwire.FlagReadOnly|nbdwire.FlagCanMultiConn {
		t.Errorf("%d bytes, flags %#x", size, flags)
	}
	c.request(0, nbdwire.CmdWrite, 1, 0, 5, []byte("hello"))
	c.wantReply(1, ErrPermission)
	c.request(0, nbdwire.CmdTrim, 2, 0, 5, nil)
	c.wantReply(2, ErrPermission)
	c.request(0, nbdwire.CmdWriteZeroes, 3, 0, 5, nil)
	c.wantReply(3, ErrPermission)
	c.request(0, nbdwire.CmdFlush, 4, 0, 0, nil)
	c.wantReply(4, OK)
	c.request(0, nbdwire.CmdRead, 5, 8190, 2, nil)
	c.wantReply(5, OK)
	if got := c.read(2); string(got) != "mm" {
		t.Errorf("read %q", got)
	}
	c.request(0, nbdwire.CmdRead, 6, 8190, 3, nil)
	c.wantReply(6, ErrInvalid)

	old := dial(t, path)
	old.option(nbdwire.OptExportName, []byte("v1@tuesday"))
	if b := old.read(10); binary.BigEndian.Uint64(b) != 8192 || binary.BigEndian.Uint16(b[8:]) != snapshotFlags {
		t.Errorf("EXPORT_NAME: %x", b)
	}
	old.request(0, nbdwire.CmdRead, 1, 0, 1, nil)
	old.wantReply(1, OK)
	if got := old.read(1); string(got) != "t" {
		t.Errorf("read %q", got)
	}
	for _, request := range [][]byte{
		option(nbdwire.OptExportName, []byte("v1@friday")),
		option(nbdwire.OptGo, infoRequest("v1@fenced")),
	} {
		stranger := dial(t, path)
		stranger.send(request)
		stranger.wantEnd()
	}
}

// A snapshot is closed when its client asks for another one, chooses the disk, or leaves, whenever that is.
func TestSnapshotIsClosed(t *testing.T) {
	t.Parallel()
	info := func(c *client, name string) {
		c.option(nbdwire.OptInfo, infoRequest(name))
		for kind := uint32(nbdwire.RepInfo); kind == nbdwire.RepInfo; {
			kind, _ = c.answer(nbdwire.OptInfo)
		}
	}
	for name, test := range map[string]struct {
		opened int64
		do     func(c *client)
	}{
		"it leaves during the negotiation": {1, func(c *client) { info(c, "v1@monday"); _ = c.Close() }},
		"it aborts": {1, func(c *client) {
			info(c, "v1@monday")
			c.option(nbdwire.OptAbort, nil)
		}},
		"it breaks the protocol": {1, func(c *client) { info(c, "v1@monday"); c.send(make([]byte, 16)) }},
		"it chooses the disk":    {1, func(c *client) { info(c, "v1@monday"); c.chooses("v1") }},
		"it chooses the disk without GO": {1, func(c *client) {
			info(c, "v1@monday")
			c.option(nbdwire.OptExportName, nil)
			c.read(10)
		}},
		"it asks for one that isn't there": {1, func(c *client) { info(c, "v1@monday"); info(c, "v1@friday") }},
		"it asks for each":                 {3, func(c *client) { info(c, "v1@monday"); info(c, "v1@sunday"); c.chooses("v1@tuesday"); _ = c.Close() }},
		"it asks for the same":             {1, func(c *client) { info(c, "v1@monday"); info(c, "v1"); c.chooses("v1@monday"); _ = c.Close() }},
		"it disconnects": {1, func(c *client) {
			c.chooses("v1@monday")
			c.request(0, nbdwire.CmdDisconnect, 1, 0, 0, nil)
		}},
		"it leaves while it reads": {1, func(c *client) {
			c.chooses("v1@monday")
			c.request(0, nbdwire.CmdRead, 1, 0, 1, nil)
			_ = c.Close()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := week()
			all.hold = func(ctx context.Context) { <-ctx.Done() }
			test.do(dial(t, servedWith(t, &memory{b: make([]byte, 4096)}, all)))
			all.wantClosed(t, test.opened)
		})
	}
}

// deadlines is a listener that notes until when its connection can be read.
type deadlines struct {
	net.Listener
	until atomic.Pointer[time.Time]
}

type timedConn struct {
	*net.UnixConn
	l *deadlines
}

func (l *deadlines) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &timedConn{c.(*net.UnixConn), l}, nil
}

func (c *timedConn) SetDeadline(at time.Time) error {
	c.l.until.Store(&at)
	return c.UnixConn.SetDeadline(at)
}

func (c *timedConn) SetReadDeadline(at time.Time) error {
	c.l.until.Store(&at)
	return c.UnixConn.SetReadDeadline(at)
}

// To open a snapshot may take longer than a client may take to negotiate.
func TestOpeningHasNoDeadline(t *testing.T) {
	t.Parallel()
	all, l := week(), &deadlines{}
	all.opening = func(context.Context) {
		if at := l.until.Load(); !at.IsZero() {
			t.Errorf("the negotiation ends at %v", at)
		}
	}
	path := servedBy(t, &memory{b: make([]byte, 4096)}, func(ln net.Listener, o *Options) net.Listener {
		l.Listener, o.Snapshots = ln, all
		return l
	})
	c := dial(t, path)
	c.option(nbdwire.OptInfo, infoRequest("v1@monday"))
	for kind := uint32(nbdwire.RepInfo); kind == nbdwire.RepInfo; {
		kind, _ = c.answer(nbdwire.OptInfo)
	}
	if at := l.until.Load(); time.Until(*at) <= 0 {
		t.Errorf("afterwards the client has until %v", at)
	}
	c.chooses("v1@monday")
	c.request(0, nbdwire.CmdRead, 1, 0, 1, nil)
	c.wantReply(1, OK)
}

// A client that leaves while a snapshot is opened ends that, also if it has sent more.
func TestClientLeavesWhileSnapshotIsOpened(t *testing.T) {
	t.Parallel()
	all, begun, ended := week(), make(chan struct{}), make(chan struct{})
	all.opening = func(ctx context.Context) {
		close(begun)
		<-ctx.Done()
		close(ended)
	}
	path := servedWith(t, &memory{b: make([]byte, 4096)}, all)
	c := dial(t, path)
	c.option(nbdwire.OptGo, infoRequest("v1@monday"))
	<-begun
	c.option(nbdwire.OptGo, infoRequest("v1"))
	_ = c.Close()
	<-ended
	next := dial(t, path)
	next.choose()
	next.request(0, nbdwire.CmdFlush, 1, 0, 0, nil)
	next.wantReply(1, OK)
}

// Clients of a snapshot and those of the disk don't wait for what the others have left behind.
func TestSnapshotAndDiskDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	goOn, begun := make(chan struct{}), make(chan struct{}, 2)
	hold := func(context.Context) {
		begun <- struct{}{}
		<-goOn
	}
	disk, all := &memory{b: make([]byte, 4096), hold: hold}, week()
	all.hold = hold
	path := servedWith(t, disk, all)
	t.Cleanup(func() { close(goOn) })

	backup := dial(t, path)
	backup.chooses("v1@monday")
	backup.request(0, nbdwire.CmdRead, 1, 0, 1, nil)
	<-begun
	backup.request(0, nbdwire.CmdDisconnect, 2, 0, 0, nil)
	_ = backup.Close()

	guest := dial(t, path)
	guest.choose()
	guest.request(0, nbdwire.CmdWrite, 1, 0, 1, []byte{1})
	<-begun
	_ = guest.Close()

	next := dial(t, path)
	next.chooses("v1@monday")
	next.request(0, nbdwire.CmdFlush, 1, 0, 0, nil)
	next.wantReply(1, OK)
}

// Reads of snapshots have a limit of their own, so that a slow backup leaves memory to the disk.
func TestMemoryOfSnapshots(t *testing.T) {
	t.Parallel()
	goOn, begun := make(chan struct{}), make(chan struct{}, 2)
	var running atomic.Int64
	all := week()
	all.size = MaxPayload
	all.hold = func(context.Context) {
		if n := running.Add(1); n > 1 {
			t.Errorf("%d reads of %d bytes run", n, MaxPayload)
		}
		begun <- struct{}{}
		<-goOn
		running.Add(-1)
	}
	path := servedWith(t, &memory{b: make([]byte, MaxPayload)}, all)
	var backups []*client
	for _, name := range []string{"v1@monday", "v1@tuesday"} {
		c := dial(t, path)
		c.chooses(name)
		c.request(0, nbdwire.CmdRead, 1, 0, MaxPayload, nil)
		backups = append(backups, c)
		if len(backups) == 1 { // it gets the memory first, since its reply is read first
			<-begun
		}
	}
	guest := dial(t, path)
	guest.choose()
	guest.request(0, nbdwire.CmdRead, 1, 0, MaxPayload, nil)
	guest.wantReply(1, OK)
	guest.read(MaxPayload)
	close(goOn)
	for _, c := range backups {
		c.wantReply(1, OK)
		c.read(MaxPayload)
	}
}

func TestContextsOfSnapshot(t *testing.T) {
	t.Parallel()
	path := servedWith(t, &mappedMemory{memory{b: make([]byte, 8192)}}, week())
	c := dial(t, path)
	c.option(nbdwire.OptStructured, nil)
	c.answer(nbdwire.OptStructured)
	const sunday, monday = changesContext + "sunday", changesContext + "monday"
	for _, test := range []struct {
		option uint32
		data   []byte
		want   []string
	}{
		{nbdwire.OptListMeta, queries("v1@tuesday"), []string{contextName, sunday, monday}},
		{nbdwire.OptListMeta, queries("v1@monday"), []string{contextName, sunday}},
		{nbdwire.OptListMeta, queries("v1"), []string{contextName}},
		{nbdwire.OptListMeta, queries("v1@tuesday", "base:"), []string{contextName}},
		{nbdwire.OptListMeta, queries("v1@tuesday", "qemu:"), []string{sunday, monday}},
		{nbdwire.OptListMeta, queries("v1@tuesday", changesContext, "x:"), []string{sunday, monday}},
		{nbdwire.OptListMeta, queries("v1@tuesday", monday), []string{monday}},
		{nbdwire.OptSetMeta, queries("v1@tuesday"), nil},
		{nbdwire.OptSetMeta, queries("v1@tuesday", "base:", "qemu:", changesContext, changesContext+"tuesday"), nil},
		{
			nbdwire.OptSetMeta, queries("v1@tuesday", monday, sunday, monday, contextName),
			[]string{contextName, sunday, monday},
		},
	} {
		c.option(test.option, test.data)
		if got, last := c.answers(test.option); !slices.Equal(got, test.want) || last != nbdwire.RepAck {
			t.Errorf("option %d with %q: %q, %#x; want %q", test.option, test.data, got, last, test.want)
		}
	}
	c.option(nbdwire.OptInfo, infoRequest("v1@monday")) // which closes the other one
	for kind := uint32(nbdwire.RepInfo); kind == nbdwire.RepInfo; {
		kind, _ = c.answer(nbdwire.OptInfo)
	}
	c.chooses("v1@tuesday")
	c.request(0, nbdwire.CmdBlockStatus, 1, 1024, 4096, nil)
	c.wantChunks(1, words(contextID, 1024, nbdwire.StateHole|nbdwire.StateZero, 1024, 0, 1024,
		nbdwire.StateHole|nbdwire.StateZero, 1024, 0),
		words(contextID+1, 1024, nbdwire.StateDirty, 2048, 0, 1024, nbdwire.StateDirty),
		words(contextID+2, 4096, nbdwire.StateDirty))
	c.request(nbdwire.CmdOne, nbdwire.CmdBlockStatus, 2, 1024, 4096, nil)
	c.wantChunks(2, words(contextID, 1024, nbdwire.StateHole|nbdwire.StateZero),
		words(contextID+1, 1024, nbdwire.StateDirty), words(contextID+2, 4096, nbdwire.StateDirty))
	c.request(0, nbdwire.CmdBlockStatus, 3, 8192, 1, nil)
	c.wantChunk(3, nbdwire.ChunkError, append(words(uint32(ErrInvalid)), 0, 0))

	other := dial(t, path) // it has chosen contexts, but not of what it uses
	other.option(nbdwire.OptStructured, nil)
	other.answer(nbdwire.OptStructured)
	other.option(nbdwire.OptSetMeta, queries("v1@tuesday", contextName, monday))
	other.answers(nbdwire.OptSetMeta)
	other.chooses("v1")
	other.request(0, nbdwire.CmdBlockStatus, 1, 0, 1024, nil)
	other.wantChunk(1, nbdwire.ChunkError, append(words(uint32(ErrInvalid)), 0, 0))
}

// wantChunks reads an answer to a BLOCK_STATUS.
func (c *client) wantChunks(cookie uint64, payloads ...[]byte) {
	c.t.Helper()
	for i, want := range payloads {
		flags := uint16(0)
		if i == len(payloads)-1 {
			flags = nbdwire.ChunkDone
		}
		head := make([]byte, nbdwire.ChunkSize)
		putChunk(head, flags, nbdwire.ChunkStatus, cookie, len(want))
		if got := c.read(nbdwire.ChunkSize + len(want)); !bytes.Equal(got, append(head, want...)) {
			c.t.Fatalf("chunk %d is %x, want %x%x", i, got, head, want)
		}
	}
}

// What a volume with very many snapshots makes a server send or look up has a limit.
func TestManySnapshots(t *testing.T) {
	t.Parallel()
	all := &snapshots{size: 2 * maxParts * 1024}
	for i := range maxListed + 2 {
		all.names = append(all.names, fmt.Sprint(i))
	}
	c := dial(t, servedWith(t, &memory{b: make([]byte, 4096)}, all))
	c.option(nbdwire.OptList, nil)
	if names, _ := c.answers(nbdwire.OptList); len(names) != 1+maxListed || names[1] != "v1@2" {
		t.Errorf("LIST has %d exports, the second is %s", len(names), names[1])
	}
	c.option(nbdwire.OptStructured, nil)
	c.answer(nbdwire.OptStructured)
	last := fmt.Sprint("v1@", maxListed+1)
	c.option(nbdwire.OptListMeta, queries(last))
	if names, _ := c.answers(nbdwire.OptListMeta); len(names) != 1+maxListed || names[1] != changesContext+"1" {
		t.Errorf("LIST_META_CONTEXT has %d contexts, the second is %s", len(names), names[1])
	}
	chosen := []string{contextName}
	for i := range maxContexts {
		chosen = append(chosen, fmt.Sprint(changesContext, 100+i))
	}
	c.option(nbdwire.OptSetMeta, queries(last, chosen...))
	kind, text := c.answer(nbdwire.OptSetMeta)
	if kind != nbdwire.RepErrTooBig || !strings.Contains(string(text), "at most 16") {
		t.Errorf("%d contexts: %#x, %s", len(chosen), kind, text)
	}
	c.option(nbdwire.OptSetMeta, queries(last, chosen[:maxContexts]...))
	if got, _ := c.answers(nbdwire.OptSetMeta); !slices.Equal(got, chosen[:maxContexts]) {
		t.Errorf("the contexts are %q", got)
	}
	c.chooses(last)
	c.request(0, nbdwire.CmdBlockStatus, 1, 0, uint32(all.size), nil)
	payloads := [][]byte{words(contextID)}
	for i := range uint32(maxParts / maxContexts) {
		payloads[0] = append(payloads[0], words(1024, i%2*(nbdwire.StateHole|nbdwire.StateZero))...)
	}
	for i := range uint32(maxContexts - 1) {
		payloads = append(payloads, words(contextID+1+i, uint32(all.size), nbdwire.StateDirty))
	}
	c.wantChunks(1, payloads...)
}
