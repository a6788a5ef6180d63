package objects

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/gravenio/graven/internal/wait"
)

// patience is how long a request may go on without any progress.
const patience = 20 * time.Second

// connections are kept open between requests. An open volume reads 32 objects at once, and its clients as many
// blocks as they like.
const connections = 64

// S3 is a store in an S3 bucket. List and Tail wait some seconds for a busy server. Other requests
// are sent once; callers repeat what fails.
type S3 struct {
	at        Location
	prefix    string // of all keys; empty, or with a slash at its end
	client    *minio.Core
	transport *http.Transport
	keys      *credentials.Credentials
	keysHint  string // says where the keys are, unless in the environment
	patience  time.Duration

	// signs is set when the server ignores checksums. Then each Put signs a hash of its content.
	signs atomic.Bool
	// plain is set when the bucket was seen to keep no versions of removed objects.
	plain atomic.Bool
	// unpruned is set when the bucket was seen to have no former versions that Replace could remove.
	unpruned atomic.Bool
}

func newS3(l Location, getenv func(string) string) (*S3, error) {
	l, err := l.Complete(getenv)
	if err != nil {
		return nil, err
	}
	scheme, host, _ := strings.Cut(l.Endpoint, "://")
	secure := scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	transport.MaxIdleConnsPerHost = connections
	transport.DialContext = meter(transport.DialContext)
	transport.ResponseHeaderTimeout = 0 // it begins when the system has the request, not when it has sent it
	s := &S3{at: l, transport: transport, keys: credentials.New(&keys{getenv: getenv}), patience: patience}
	if l.Prefix != "" {
		s.prefix = l.Prefix + "/"
	}
	s.client, err = minio.NewCore(host, &minio.Options{
		Creds: s.keys, Secure: secure, Transport: repeater{transport}, Region: l.Region, MaxRetries: 1,
	})
	if err != nil {
		return nil, fmt.Errorf("use the S3 endpoint %s: %w", l.Endpoint, err)
	}
	s.client.SetS3EnableDualstack(false) // as other S3 programs; firewalls may know only these hosts
	return s, nil
}

// create returns the store's ID, and makes a store with this one if there is none. An empty ID means a new one.
func (s *S3) create(ctx context.Context, id string) (string, error) {
	have, err := s.id(ctx)
	if !errors.Is(err, ErrNotExist) {
		return have, err
	}
	if id == "" {
		id = newUUID()
	}
	content := []byte(id + "\n")
	var first minio.PutObjectOptions
	first.SetMatchETagExcept("*") // of two who create the store, one wins
	err = s.put(ctx, markerName, content, first)
	switch answer := minio.ToErrorResponse(err); {
	case answer.StatusCode == http.StatusPreconditionFailed, answer.StatusCode == http.StatusConflict:
		err = nil
	case isUnsupported(err):
		err = s.put(ctx, markerName, content, minio.PutObjectOptions{})
	}
	if err != nil {
		return "", s.failed(ctx, "write", markerName, err)
	}
	return s.id(ctx)
}

// recognize returns an error unless this is the store with this ID.
func (s *S3) recognize(ctx context.Context, id string) error {
	have, err := s.id(ctx)
	switch {
	case errors.Is(err, ErrNotExist):
		return fmt.Errorf("%w: %s has no object %s", ErrNoStore, s.at, markerName)
	case err == nil && have != id:
		return fmt.Errorf("%w: %s holds store %s, not %s", ErrForeign, s.at, have, id)
	}
	return err
}

func (s *S3) id(ctx context.Context) (string, error) {
	b, err := s.tail(s.outlasting(ctx), markerName, 64)
	if err != nil {
		return "", err
	}
	return parseMarker(b, Location{Bucket: s.at.Bucket, Prefix: s.prefix + markerName}.String())
}

// Put implements [Store].
func (s *S3) Put(ctx context.Context, name string, b []byte) error {
	ctx, cancel := s.whileMoving(ctx, 3*s.patience) // slow disks may take long to store what has arrived
	defer cancel()
	return s.failed(ctx, "write", name, s.put(ctx, name, b, minio.PutObjectOptions{}))
}

// castagnoli is read only.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// put stores an object whose content the server checks: by a CRC if it can, as its answer shows, else by a
// SHA-256, which every server compares but which takes several times the CPU time.
func (s *S3) put(ctx context.Context, name string, b []byte, opts minio.PutObjectOptions) error {
	opts.DisableContentSha256 = true // of the client's own making: a signature for each 64 KiB
	send := func(digest, hash string) (minio.UploadInfo, error) {
		return s.client.PutObject(ctx, s.at.Bucket, s.prefix+name, bytes.NewReader(b), int64(len(b)), digest, hash,
			opts)
	}
	if !s.signs.Load() {
		sum := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.Checksum(b, castagnoli)))
		opts.UserMetadata = map[string]string{minio.ChecksumCRC32C.Key(): sum}
		info, err := send("", "")
		if err == nil && info.ChecksumCRC32C == sum || err != nil && !isUnsupported(err) {
			return err
		}
		opts.UserMetadata = nil
	}
	hash, digest := sha256.Sum256(b), md5.Sum(b) // a bucket with object lock demands a checksum header
	_, err := send(base64.StdEncoding.EncodeToString(digest[:]), hex.EncodeToString(hash[:]))
	if err == nil {
		s.signs.Store(true)
	}
	return err
}

// isUnsupported tells whether the server refuses a request because it doesn't know one of its headers.
func isUnsupported(err error) bool {
	var answer minio.ErrorResponse
	return errors.As(err, &answer) && (answer.StatusCode == http.StatusNotImplemented || answer.Code == "NotImplemented" || answer.Code == minio.InvalidArgument)
}

// Get implements [Store].
func (s *S3) Get(ctx context.Context, name string, off int64, p []byte) error {
	return s.readable(ctx, func() error { return s.getPart(ctx, name, off, p) })
}

// errBroken means that the server has answered, but not with what it has promised.
var errBroken = errors.New("the S3 server can't read the object")

// readable calls read. If the server breaks off its answer, or fails to give one, it finds out whether that is so for all objects, or only
// for this one: then the server reads another one each time.
func (s *S3) readable(ctx context.Context, read func() error) error {
	err := read()
	for range 2 {
		if !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, errBroken) {
			return err
		}
		if _, other := s.tail(ctx, markerName, 64); other != nil {
			return err
		}
		if wait.Sleep(ctx, s.patience/40) != nil {
			return err
		}
		err = read()
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, errBroken) {
		err = fmt.Errorf("%w: %w", ErrUnreadable, err)
	}
	return err
}

func (s *S3) getPart(ctx context.Context, name string, off int64, p []byte) error {
	if len(p) == 0 {
		return nil // S3 has no empty ranges
	}
	ctx, cancel := s.whileMoving(ctx, s.patience)
	defer cancel()
	body, size, err := s.get(ctx, name, off, off+int64(len(p))-1)
	if err == nil {
		defer body.Close()
		end := off + int64(len(p))
		err = s.fill(ctx, name, body, p, func(rest int64) (first, last int64) { return end - rest, end - 1 })
		if err != nil && size < int64(len(p)) {
			err = io.EOF
		}
	}
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: it ends before byte %d", ErrShort, off+int64(len(p)))
	}
	return s.failed(ctx, "read", name, err)
}

// fill reads a body into p. If the download breaks off, it asks for the rest, as long as each answer brings data. So a
// bad link does not pass for a bad object, which always breaks at one place. rangeOf returns the arguments of get.
func (s *S3) fill(
	ctx context.Context, name string, body io.Reader, p []byte, rangeOf func(rest int64) (first, last int64),
) error {
	n, err := io.ReadFull(body, p)
	for n > 0 && err != nil && ctx.Err() == nil {
		p = p[n:]
		first, last := rangeOf(int64(len(p)))
		rest, size, refused := s.get(ctx, name, first, last)
		if refused != nil { // the break decides whether the object counts as unreadable
			return fmt.Errorf("%w, and the request for the rest failed: %s", err, refused.Error())
		}
		if n = 0; size == int64(len(p)) { // or else the server has sent another part
			n, err = io.ReadFull(rest, p)
		}
		_ = rest.Close() // it was only read
	}
	return err
}

// Tail implements [Store].
func (s *S3) Tail(ctx context.Context, name string, most int64) (b []byte, err error) {
	err = s.readable(ctx, func() (err error) {
		b, err = s.tail(s.outlasting(ctx), name, most)
		return err
	})
	return b, err
}

func (s *S3) tail(ctx context.Context, name string, most int64) ([]byte, error) {
	ctx, cancel := s.whileMoving(ctx, s.patience)
	defer cancel()
	body, size, err := s.get(ctx, name, 0, -most)
	if errors.Is(err, io.EOF) { // the object is empty, or the server refuses a range that begins before it
		var info minio.ObjectInfo
		body, info, _, err = s.client.GetObject(ctx, s.at.Bucket, s.prefix+name, minio.GetObjectOptions{})
		if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return nil, nil
		}
		if size = info.Size; err == nil && (size < 0 || size > most) {
			err = errors.Join(fmt.Errorf("the S3 server refuses to send the last %d of its %d bytes", most, size), body.Close())
		}
	}
	if err != nil {
		return nil, s.failed(ctx, "read", name, err)
	}
	defer body.Close()
	b := make([]byte, min(most, size))
	err = s.fill(ctx, name, body, b, func(rest int64) (first, last int64) { return 0, -rest })
	return b, s.failed(ctx, "read", name, err)
}

// get asks for a part of an object: the bytes from first to last, or if last is negative, that many from the
// end. The error is io.EOF when the object has none of them.
func (s *S3) get(ctx context.Context, name string, first, last int64) (body io.ReadCloser, size int64, err error) {
	var opts minio.GetObjectOptions
	if err := opts.SetRange(first, last); err != nil {
		return nil, 0, err
	}
	body, info, header, err := s.client.GetObject(ctx, s.at.Bucket, s.prefix+name, opts)
	if answer := minio.ToErrorResponse(err); answer.StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return nil, 0, io.EOF
	}
	if err != nil {
		return nil, 0, err
	}
	if header.Get("Content-Range") == "" && (first > 0 || last < 0 && info.Size > -last) {
		return nil, 0, errors.Join(errors.New("the S3 server sent all of the object instead of a part"), body.Close())
	}
	return body, info.Size, nil
}

// Delete implements [Store].
func (s *S3) Delete(ctx context.Context, name string) error {
	ctx, cancel := s.whileMoving(ctx, s.patience)
	defer cancel()
	err := s.client.RemoveObject(ctx, s.at.Bucket, s.prefix+name, minio.RemoveObjectOptions{})
	return ignore(s.failed(ctx, "remove", name, err), ErrNotExist)
}

// List implements [Store].
func (s *S3) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	return s.ListClasses(ctx, prefix, func(name string, size int64, _ string) error { return visit(name, size) })
}

// ListClasses is List with each object's storage class, such as STANDARD or GLACIER.
func (s *S3) ListClasses(ctx context.Context, prefix string, visit func(string, int64, string) error) error {
	return s.list(ctx, prefix, minio.ListObjectsOptions{}, func(info *minio.ObjectInfo) error {
		name := strings.TrimPrefix(info.Key, s.prefix)
		if name == markerName || strings.HasSuffix(info.Key, "/") { // some programs store folders
			return nil
		}
		return visit(name, info.Size, info.StorageClass)
	})
}

// list visits what a bucket has with a prefix. Each answer has a limited time, without the visits.
func (s *S3) list(ctx context.Context, prefix string, o minio.ListObjectsOptions, visit func(*minio.ObjectInfo) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	slow := time.AfterFunc(s.patience, func() { cancel(fmt.Errorf("the S3 server took longer than %v", s.patience)) })
	defer slow.Stop()
	o.Prefix, o.Recursive = s.prefix+prefix, true
	for info := range s.client.ListObjectsIter(s.outlasting(ctx), s.at.Bucket, o) {
		slow.Stop()
		if info.Err != nil {
			return s.failed(ctx, "list", prefix, info.Err)
		}
		if err := visit(&info); err != nil {
			return err
		}
		slow.Reset(s.patience)
	}
	return s.failed(ctx, "list", prefix, ctx.Err()) // the iterator ends without an error then
}

// Close implements [Store].
func (s *S3) Close() error {
	s.transport.CloseIdleConnections()
	return nil
}
