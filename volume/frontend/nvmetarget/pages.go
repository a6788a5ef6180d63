package nvmetarget

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"hash/fnv"
	"strconv"

	"github.com/gravenio/graven/internal/network/nvmewire"
)

// The offsets in this file are those of the NVMe Base Specification, whose abbreviations the comments give. All that
// identifies a disk follows from its volume's ID, so the paths agree on it, and a rename keeps it.

// le is read-only.
var le = binary.LittleEndian

const (
	namespaceID, anaGroup = 1, 1
	// atomicSize is the size of the writes that need no read, and are never torn.
	atomicSize = 4096
)

func putText(field []byte, text string) {
	copy(field, bytes.Repeat([]byte{' '}, len(field)))
	copy(field, text)
}

// identifyController describes a controller for discovery if m is nil.
func identifyController(id uint16, m *Mapping) []byte {
	b := make([]byte, nvmewire.IdentifySize)
	putText(b[4:24], "discovery")        // SN
	putText(b[24:64], "Graven")          // MN
	putText(b[64:72], "1")               // FR
	b[77] = 1                            // MDTS: 2^1 pages of 4 KiB, for discovery
	le.PutUint16(b[78:], id)             // CNTLID
	le.PutUint32(b[80:], revision)       // VER
	b[111] = 2                           // CNTRLTYPE
	b[261] = 1 << 2                      // LPA: log pages take an offset
	le.PutUint16(b[320:], 10)            // KAS: a second
	b[512], b[513] = 0x66, 0x44          // SQES, CQES
	le.PutUint16(b[514:], queueSize)     // MAXCMD
	le.PutUint32(b[536:], 1|1<<20|1<<21) // SGLS: also with offsets, and for the transport
	if m == nil {
		copy(b[768:], nvmewire.DiscoveryNQN) // SUBNQN
		return b
	}

	putText(b[4:24], hex.EncodeToString(m.Volume[:10]))
	b[77] = 8
	b[76] = 1 | 1<<1 | 1<<3          // CMIC: several ports and controllers, with ANA
	le.PutUint32(b[92:], 1<<8|1<<11) // OAES: changes of namespaces and of ANA
	le.PutUint32(b[96:], 1)          // CTRATT: host IDs of 128 bits
	b[111] = 1
	b[260] = 1 | 1<<1                // FRMW: one slot, which is read-only
	b[261] |= 1 << 1                 // LPA: the log of effects
	b[342], b[343] = 10, 0b0100_0111 // ANATT; ANACAP: three states, and a constant group
	le.PutUint32(b[344:], anaGroup)  // ANAGRPMAX
	le.PutUint32(b[348:], 1)         // NANAGRPID
	le.PutUint32(b[516:], 1)         // NN
	le.PutUint16(b[520:], 1<<2|1<<3) // ONCS: Dataset Management, Write Zeroes
	le.PutUint32(b[540:], 1)         // MNAN
	copy(b[768:], m.NQN())
	le.PutUint32(b[1792:], (nvmewire.CommandSize+nvmewire.MaxData)/16) // IOCCSZ
	le.PutUint32(b[1796:], 1)                                          // IORCSZ
	b[1803] = 1                                                        // MSDBD
	return b
}

// commandLimits keeps discards short. Each range and each further maxDiscard is a request for the volume's limit, so a
// queue of long discards would outlast the host's timeout, and begin again.
func commandLimits(m *Mapping) []byte {
	const ranges = 2 // with 1, Linux before 6.3 fails the discards that it has merged
	b, blocks := make([]byte, 16), uint32(maxDiscard/m.BlockSize)
	b[3] = ranges                       // DMRL
	le.PutUint32(b[4:], blocks)         // DMRSL
	le.PutUint64(b[8:], uint64(blocks)) // DMSL
	return b
}

func identifyNamespace(m *Mapping, size uint64) []byte {
	b, blocks := make([]byte, nvmewire.IdentifySize), size/uint64(m.BlockSize)
	for _, at := range []int{0, 8, 16} { // NSZE, NCAP, NUSE
		le.PutUint64(b[at:], blocks)
	}
	b[24] = 1<<1 | 1<<4 // NSFEAT: the atomic and the preferred sizes are valid
	b[30] = 1           // NMIC: it is shared

	// NAWUN, NAWUPF, NABSN, NABSPF; NPWG, NPWA, NPDG, NPDA, NOWS
	for _, at := range []int{34, 36, 40, 44, 64, 66, 68, 70, 72} {
		le.PutUint16(b[at:], uint16(atomicSize/m.BlockSize-1))
	}
	le.PutUint32(b[92:], anaGroup) // ANAGRPID
	copy(b[104:], m.Volume[:])     // NGUID
	for 1<<b[130] < m.BlockSize {  // LBADS
		b[130]++
	}
	return b
}

func namespaceDescriptors(m *Mapping) (b []byte) {
	const nguid, uuid = 2, 3
	for _, kind := range []byte{nguid, uuid} {
		b = append(append(b, kind, byte(len(m.Volume)), 0, 0), m.Volume[:]...)
	}
	return b
}

func anaLog(p *path, onlyGroups bool) []byte {
	b := make([]byte, 16+32)
	le.PutUint64(b, p.changes)
	le.PutUint16(b[8:], 1)

	group := b[16:]
	le.PutUint32(group, anaGroup)
	le.PutUint64(group[8:], p.changes)
	group[16] = byte(p.ana())
	if onlyGroups {
		return b
	}
	le.PutUint32(group[4:], 1)
	return le.AppendUint32(b, namespaceID)
}

func effectsLog() []byte {
	const supported, changesBlocks, ioCommands = 1, 2, 1024
	b := make([]byte, 2*ioCommands)
	for _, opcode := range []int{
		nvmewire.OpGetLog, nvmewire.OpIdentify, nvmewire.OpAbort, nvmewire.OpSetFeatures, nvmewire.OpGetFeatures,
		nvmewire.OpAsyncEvent, nvmewire.OpKeepAlive,
	} {
		b[4*opcode] = supported
	}
	for _, opcode := range []int{nvmewire.OpFlush, nvmewire.OpRead} {
		b[ioCommands+4*opcode] = supported
	}
	for _, opcode := range []int{nvmewire.OpWrite, nvmewire.OpWriteZeroes, nvmewire.OpDataset} {
		b[ioCommands+4*opcode] = supported | changesBlocks
	}
	return b
}

// discoveryEntrySize is also the size of the log's header.
const discoveryEntrySize = 1024

// discoveryLog returns a part of the log, which lists each mapping at each of its portals. It builds only that part,
// because any machine may ask. The log's generation is a hash, so it needs no memory.
func discoveryLog(all []Mapping, offset, length uint64) []byte {
	part := make([]byte, length)
	put := func(at uint64, entry func() []byte) {
		if at >= offset && at-offset < length {
			copy(part[at-offset:], entry())
		} else if at < offset && offset-at < discoveryEntrySize {
			copy(part, entry()[offset-at:])
		}
	}

	var entries uint64
	generation, identity := fnv.New64a(), make([]byte, 0, 64)
	for i := range all {
		for port, portal := range all[i].Portals {
			entries++
			put(entries*discoveryEntrySize, func() []byte { return discoveryEntry(&all[i], port) })
			identity = portal.AppendTo(append(identity[:0], all[i].ID[:]...))
			generation.Write(identity)
		}
	}
	put(0, func() []byte {
		header := make([]byte, discoveryEntrySize)
		le.PutUint64(header, generation.Sum64())
		le.PutUint64(header[8:], entries)
		return header
	})
	return part
}

func discoveryEntry(m *Mapping, port int) []byte {
	const tcp, ipv4, ipv6, subsystem = 3, 1, 2, 2
	e, portal := make([]byte, discoveryEntrySize), m.Portals[port]
	// TREQ stays "not specified": nvme-cli 2.4 takes "TLS is not required" for a reason to try TLS.
	if e[0], e[1], e[2] = tcp, ipv4, subsystem; !portal.Addr().Is4() {
		e[1] = ipv6
	}
	le.PutUint16(e[4:], uint16(port+1))                 // PORTID
	le.PutUint16(e[6:], nvmewire.AnyController)         // CNTLID
	le.PutUint16(e[8:], queueSize)                      // ASQSZ
	putText(e[32:64], strconv.Itoa(int(portal.Port()))) // TRSVCID
	copy(e[256:], m.NQN())
	putText(e[512:768], portal.Addr().String()) // TRADDR
	return e
}
