package hostmemory

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// Folder has the file. Services see it whatever their ProtectSystem and PrivateTmp, and a restart empties it.
	Folder = "/dev/shm"

	lifetime = 10 * time.Second // of a slot
	slotSize = 16
	maxSlots = 8192
)

// Member is one gateway's place among those of its host. Make it with [Join].
type Member struct {
	path   string
	budget uint64
	logger *slog.Logger
	now    func() time.Duration

	mu     sync.Mutex
	file   *os.File // nil while it can't be used
	slot   int
	warned bool
	left   bool
}

// Join returns a member with a budget in bytes, whose file is in a folder. It counts from the first call of Share.
func Join(folder string, budget uint64, logger *slog.Logger) *Member {
	path := filepath.Join(folder, fmt.Sprint("graven-memory-1-", os.Geteuid()))
	return &Member{path: path, budget: budget, logger: logger, now: sinceBoot}
}

func sinceBoot() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) // every supported kernel has it
	return time.Duration(t.Nano())
}

// Share tells the other gateways what this one wants, and returns how much it may use. Call it every few seconds.
func (m *Member) Share(wants uint64) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.left {
		return m.budget
	}
	others, err := m.exchange(wants)
	if err != nil && !m.warned {
		m.warned = true
		m.logger.Warn("the gateway can't share the memory budget with other gateways, and takes all of it", "err", err)
	}
	return shareOf(m.budget, others)
}

// exchange writes the member's slot, and returns the wants in the other slots.
func (m *Member) exchange(wants uint64) (others []uint64, err error) {
	size, err := m.open()
	if err != nil {
		return nil, err
	}
	now := m.now()
	if err := m.write(now+lifetime, wants); err != nil {
		return nil, err
	}

	all := make([]byte, min(size, maxSlots*slotSize))
	n, err := m.file.ReadAt(all, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return decode(all[:n], m.slot, now), nil
}

// decode returns the wants in the slots that count, except for one. A slot from the future is torn, or damaged.
func decode(all []byte, except int, now time.Duration) (wants []uint64) {
	for i := range len(all) / slotSize {
		slot := all[i*slotSize:]
		if expires := time.Duration(binary.LittleEndian.Uint64(slot)); i != except && now < expires &&
			expires < now+2*lifetime {
			wants = append(wants, binary.LittleEndian.Uint64(slot[8:]))
		}
	}
	return wants
}

func (m *Member) write(expires time.Duration, wants uint64) error {
	slot := binary.LittleEndian.AppendUint64(make([]byte, 0, slotSize), uint64(expires))
	_, err := m.file.WriteAt(binary.LittleEndian.AppendUint64(slot, wants), int64(m.slot)*slotSize)
	return err
}

// open returns the size of the file, in which the member then has a slot. It follows a file that was replaced:
// systemd-logind removes a user's files from /dev/shm at the last logout.
func (m *Member) open() (size int64, err error) {
	var st unix.Stat_t
	if m.file != nil && unix.Fstat(int(m.file.Fd()), &st) == nil && st.Nlink > 0 {
		return st.Size, nil
	}
	m.close()

	file, err := os.OpenFile(m.path, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0o600)
	if err != nil {
		return 0, err
	}
	err = unix.Fstat(int(file.Fd()), &st)
	if err == nil && (int(st.Uid) != os.Geteuid() || st.Mode != unix.S_IFREG|0o600) {
		err = errors.New("it is not this user's private file; remove it")
	}
	if err == nil {
		m.slot, err = lockSlot(file)
	}
	if err != nil {
		return 0, errors.Join(fmt.Errorf("%s: %w", m.path, err), file.Close())
	}
	m.file = file
	return st.Size, nil
}

// lockSlot takes the first free slot. The kernel frees it when the process ends.
func lockSlot(file *os.File) (int, error) {
	for slot := range maxSlots {
		lock := unix.Flock_t{Type: unix.F_WRLCK, Start: int64(slot) * slotSize, Len: 1}
		if err := unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &lock); !errors.Is(err, unix.EAGAIN) {
			return slot, err
		}
	}
	return 0, fmt.Errorf("it has %d gateways already", maxSlots)
}

// Leave gives the member's share back.
func (m *Member) Leave() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.left = true
	m.close()
}

func (m *Member) close() {
	if m.file != nil {
		_ = m.write(0, 0)  // otherwise the slot expires
		_ = m.file.Close() // it is in memory
		m.file = nil
	}
}
