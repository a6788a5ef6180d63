package nvmewire

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"strings"
)

// A host authenticates on each queue, in four messages: its Negotiate, the controller's Challenge, its Reply, and the
// controller's Verdict. With the null group, a listener can try keys against a Reply, so a key must be random.

// AuthProtocol is dword 10 of the commands that carry these messages.
const AuthProtocol = 0xe9<<24 | 1<<16 | 1<<8

const (
	typeCommon, typeCHAP = 0, 1

	idNegotiate, idChallenge, idReply, idSuccess, idFailure = 0, 1, 2, 3, 0xf1

	protocolCHAP, hashSHA256, groupNull = 1, 1, 0

	messageSize, descriptorSize, maxIDs = 16, 64, 30
)

// Key is a host's secret.
type Key struct {
	secret    []byte
	transform byte // selects the hash that binds the secret to the host's NQN; 0 for none
}

// NewKey returns a random key.
func NewKey() Key {
	secret := make([]byte, sha256.Size)
	rand.Read(secret) // never fails
	return Key{secret: secret}
}

// ParseKey reads a key as `nvme gen-dhchap-key` prints it. The error never contains the text.
func ParseKey(text string) (Key, error) {
	parts := strings.Split(strings.TrimSuffix(strings.TrimSpace(text), ":"), ":")
	if len(parts) != 3 || parts[0] != "DHHC-1" || len(parts[1]) != 2 || parts[1] < "00" || parts[1] > "03" {
		return Key{}, errors.New("a key has the form DHHC-1:00:BASE64: that `nvme gen-dhchap-key` prints")
	}
	b, err := base64.StdEncoding.DecodeString(parts[2])
	n := len(b) - crc32.Size
	if err != nil || (n != 32 && n != 48 && n != 64) || le.Uint32(b[n:]) != crc32.ChecksumIEEE(b[:n]) {
		return Key{}, errors.New("the key has a wrong length or checksum: copy it again, wholly")
	}
	return Key{b[:n], parts[1][1] - '0'}, nil
}

// Text returns the key as ParseKey reads it. A Key has no String, so that no log shows it.
func (k Key) Text() string {
	b := le.AppendUint32(bytes.Clone(k.secret), crc32.ChecksumIEEE(k.secret))
	return fmt.Sprintf("DHHC-1:%02d:%s:", k.transform, base64.StdEncoding.EncodeToString(b))
}

func (k Key) forHost(host string) []byte {
	if k.transform == 0 {
		return k.secret
	}
	mac := hmac.New([]func() hash.Hash{sha256.New, sha512.New384, sha512.New}[k.transform-1], k.secret)
	mac.Write([]byte(host + "NVMe-over-Fabrics"))
	return mac.Sum(nil)
}

func newMessage(kind, id byte, transaction uint16, size int) []byte {
	b := make([]byte, size)
	b[0], b[1] = kind, id
	le.PutUint16(b[4:], transaction)
	return b
}

func isMessage(b []byte, kind, id byte, size int) bool {
	return len(b) >= size && b[0] == kind && b[1] == id
}

// Negotiate returns a host's first message.
func Negotiate(transaction uint16) []byte {
	b := newMessage(typeCommon, idNegotiate, transaction, 8+descriptorSize)
	b[7], b[8], b[10], b[11], b[12], b[12+maxIDs] = 1, protocolCHAP, 1, 1, hashSHA256, groupNull
	return b
}

// Challenge is a controller's question.
type Challenge struct {
	Transaction uint16
	Sequence    uint32
	Value       [sha256.Size]byte
}

// NewChallenge answers a host's first message. With an error, the challenge serves only for its Verdict.
func NewChallenge(negotiate []byte) (c Challenge, _ error) {
	if !isMessage(negotiate, typeCommon, idNegotiate, 8+descriptorSize) {
		return c, errors.New("the host's first message is malformed")
	}
	c.Transaction = le.Uint16(negotiate[4:])
	offer := negotiate[8:]
	hashes, groups := offer[4:][:min(offer[2], maxIDs)], offer[4+maxIDs:][:min(offer[3], maxIDs)]
	switch {
	case negotiate[6] != 0:
		return c, errors.New("the host asks for TLS, which this target lacks: connect without --concat")
	case offer[0] != protocolCHAP || bytes.IndexByte(hashes, hashSHA256) < 0 || bytes.IndexByte(groups, groupNull) < 0:
		return c, errors.New("the host does not offer DH-HMAC-CHAP with SHA-256 and the null group")
	}
	var sequence [4]byte
	rand.Read(sequence[:]) // never fails
	rand.Read(c.Value[:])
	c.Sequence = max(1, le.Uint32(sequence[:]))
	return c, nil
}

// Encode returns the challenge's message.
func (c *Challenge) Encode() []byte {
	b := newMessage(typeCHAP, idChallenge, c.Transaction, messageSize)
	b[6], b[8], b[9] = sha256.Size, hashSHA256, groupNull
	le.PutUint32(b[12:], c.Sequence)
	return append(b, c.Value[:]...)
}

// DecodeChallenge returns false if a message is no challenge.
func DecodeChallenge(b []byte) (Challenge, bool) {
	if !isMessage(b, typeCHAP, idChallenge, messageSize+sha256.Size) {
		return Challenge{}, false
	}
	return Challenge{le.Uint16(b[4:]), le.Uint32(b[12:]), [sha256.Size]byte(b[messageSize:])}, true
}

func (c *Challenge) response(k Key, host, subsystem string) []byte {
	mac := hmac.New(sha256.New, k.forHost(host))
	mac.Write(le.AppendUint16(le.AppendUint32(bytes.Clone(c.Value[:]), c.Sequence), c.Transaction))
	mac.Write([]byte("\x00HostHost" + host + "\x00" + subsystem))
	return mac.Sum(nil)
}

// Reply returns the host's answer.
func (c *Challenge) Reply(k Key, host, subsystem string) []byte {
	b := newMessage(typeCHAP, idReply, c.Transaction, messageSize+2*sha256.Size)
	b[6] = sha256.Size
	copy(b[messageSize:], c.response(k, host, subsystem))
	return b
}

// Check returns an error unless a reply proves that the host has the key.
func (c *Challenge) Check(reply []byte, k Key, host, subsystem string) error {
	switch {
	case !isMessage(reply, typeCHAP, idReply, messageSize+sha256.Size) || le.Uint16(reply[4:]) != c.Transaction:
		return errors.New("the host's reply is malformed")
	case !hmac.Equal(reply[messageSize:][:sha256.Size], c.response(k, host, subsystem)):
		return errors.New("the host has a wrong key: check the key after -S")
	case reply[8] != 0:
		return errors.New("the host asks the target to authenticate, too: connect without the controller's key, -C")
	}
	return nil
}

// Verdict returns the controller's last message.
func (c *Challenge) Verdict(isAccepted bool) []byte {
	if isAccepted {
		b := newMessage(typeCHAP, idSuccess, c.Transaction, messageSize)
		b[6] = sha256.Size
		return b
	}
	b := newMessage(typeCommon, idFailure, c.Transaction, 8)
	b[6], b[7] = 1, 1 // the authentication has failed
	return b
}

// IsAccepted reports whether a message is a Verdict that admits the host.
func IsAccepted(verdict []byte) bool { return isMessage(verdict, typeCHAP, idSuccess, messageSize) }
