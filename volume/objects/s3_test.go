package objects

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/gravenio/graven/test/miniotest"
)

// env returns a getenv that knows only these variables.
func env(variables ...string) func(string) string {
	return func(name string) string {
		for _, v := range variables {
			if value, ok := strings.CutPrefix(v, name+"="); ok {
				return value
			}
		}
		return ""
	}
}

// newStore makes a store at a location and opens it.
func newStore(t testing.TB, l Location, getenv func(string) string) *S3 {
	t.Helper()
	s, err := newS3(l, getenv)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	id, err := s.create(context.Background(), "")
	if err != nil {
		t.Fatal(err)
	}
	if err := s.recognize(context.Background(), id); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestS3(t *testing.T) {
	t.Parallel()
	server := miniotest.Start(t)
	server.MakeBucket(t, "disks")
	for _, prefix := range []string{"", "a b/ü%+"} {
		s := newStore(t, Location{Bucket: "disks", Prefix: prefix, Endpoint: server.Endpoint}, env(server.Env()...))
		conform(t, s)
		if s.signs.Load() {
			t.Error("a server that compares checksums was sent signed content")
		}
		s.signs.Store(true)
		conform(t, s)
	}
}

// Of several users who create a store at once, all get the same one.
func TestS3IsCreatedOnce(t *testing.T) {
	t.Parallel()
	server := miniotest.Start(t)
	server.MakeBucket(t, "disks")
	ids := make([]string, 16)
	var all sync.WaitGroup
	for i := range ids {
		s := client(t, server.Endpoint, env(server.Env()...))
		all.Go(func() {
			var err error
			if ids[i], err = s.create(context.Background(), ""); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	for _, id := range ids {
		if id != ids[0] {
			t.Errorf("different stores: %q", ids)
			break
		}
	}
	s := client(t, server.Endpoint, env(server.Env()...))
	if err := s.recognize(context.Background(), strings.Repeat("0", 36)); !errors.Is(err, ErrForeign) {
		t.Errorf("another store's ID: %v", err)
	}
	s.prefix = "elsewhere/"
	if err := s.recognize(context.Background(), ids[0]); !errors.Is(err, ErrNoStore) {
		t.Errorf("a prefix without a store: %v", err)
	}
}

// client returns a client for the bucket disks.
func client(t *testing.T, endpoint string, getenv func(string) string) *S3 {
	t.Helper()
	s, err := newS3(Location{Bucket: "disks", Endpoint: endpoint}, getenv)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// serve starts an HTTP server on the loopback interface.
func serve(t *testing.T, handler http.Handler) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// before returns a proxy in front of a server. The function may change a request or answer it itself; then it
// returns true.
func before(t *testing.T, server *miniotest.Server, answer func(http.ResponseWriter, *http.Request) bool, change func(*http.Response) error) string {
	t.Helper()
	target, err := url.Parse(server.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{DisableKeepAlives: true}
	proxy := &httputil.ReverseProxy{
		Transport: transport, ModifyResponse: change,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Host = r.In.Host // it is signed
		},
	}
	return serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answer == nil || !answer(w, r) {
			proxy.ServeHTTP(w, r)
		}
	}))
}

// refuse answers as an S3 server that doesn't know a header.
func refuse(header string) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get(header) == "" {
			return false
		}
		w.WriteHeader(http.StatusNotImplemented)
		_, _ = io.WriteString(w, `<Error><Code>NotImplemented</Code><Message>A header is not implemented</Message></Error>`)
		return true
	}
}

// A firewall ends a connection with a reset.
func TestS3GoesOnAfterAReset(t *testing.T) {
	t.Parallel()
	got, rest := make([]byte, 10), io.MultiReader(strings.NewReader("01234"), iotest.ErrReader(syscall.ECONNRESET))
	s := client(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "", time.Unix(1, 0), strings.NewReader("0123456789"))
	})), env("AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"))
	err := s.fill(t.Context(), "a", rest, got, func(rest int64) (first, last int64) { return 0, -rest })
	if err != nil || string(got) != "0123456789" {
		t.Errorf("got %q and %v", got, err)
	}
}

func TestS3SaysWhyADownloadDoesNotGoOn(t *testing.T) {
	t.Parallel()
	s := client(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { refuse("Range")(w, r) })),
		env("AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"))
	err := s.fill(t.Context(), "a", strings.NewReader("01234"), make([]byte, 10),
		func(rest int64) (first, last int64) { return 0, -rest })
	if !errors.Is(err, io.ErrUnexpectedEOF) || !strings.Contains(err.Error(), "A header is not implemented") {
		t.Errorf("got %v, want the break and the refusal", err)
	}
}

// A bad link passes small objects, and breaks each longer download off.
func TestMinIOBehindALinkThatCutsDownloads(t *testing.T) {
	t.Parallel()
	server := miniotest.Start(t)
	server.MakeBucket(t, "disks")
	endpoint := before(t, server, nil, func(r *http.Response) error {
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.LimitReader(r.Body, 100_000), r.Body}
		return nil
	})
	s := newStore(t, Location{Bucket: "disks", Endpoint: endpoint, Region: "us-east-1"}, env(server.Env()...))
	var want []byte
	for i := range 100_000 {
		want = fmt.Append(want, i)
	}
	if err := s.Put(t.Context(), "v1/s/1", want); err != nil {
		t.Fatal(err)
	}

	if got, err := s.Tail(t.Context(), "v1/s/1", 1<<20); err != nil || !bytes.Equal(got, want) {
		t.Errorf("Tail: %d bytes, equal: %t; %v", len(got), bytes.Equal(got, want), err)
	}
	got := make([]byte, 350_000)
	if err := s.Get(t.Context(), "v1/s/1", 7, got); err != nil || !bytes.HasPrefix(want[7:], got) {
		t.Errorf("Get: other data, or %v", err)
	}
	if err := s.Get(t.Context(), "v1/s/1", 200_000, got); !errors.Is(err, ErrShort) {
		t.Errorf("Get beyond the end: %v", err)
	}
}

// Servers other than MinIO lack some of its features.
func TestS3WithFewerFeatures(t *testing.T) {
	t.Parallel()
	server := miniotest.Start(t)
	server.MakeBucket(t, "disks")
	for name, c := range map[string]struct {
		answer func(http.ResponseWriter, *http.Request) bool
		change func(*http.Response) error
		signs  bool
	}{
		"ignores-checksums": {change: func(r *http.Response) error {
			r.Header.Del("X-Amz-Checksum-Crc32c")
			return nil
		}, signs: true},
		"refuses-checksums":        {answer: refuse("X-Amz-Checksum-Crc32c"), signs: true},
		"refuses-conditional-puts": {answer: refuse("If-None-Match")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at := Location{Bucket: "disks", Prefix: name, Endpoint: before(t, server, c.answer, c.change)}
			s := newStore(t, at, env(server.Env()...))
			conform(t, s)
			if s.signs.Load() != c.signs {
				t.Errorf("content is signed: %v", s.signs.Load())
			}
		})
	}
}

// The server refuses content that was changed on its way.
func TestS3RefusesChangedContent(t *testing.T) {
	t.Parallel()
	server := miniotest.Start(t)
	server.MakeBucket(t, "disks")
	var changed atomic.Int32
	proxy := before(t, server, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut {
			b, err := io.ReadAll(r.Body)
			if err != nil {
				t.Error(err)
			}
			b[len(b)/2] ^= 1
			r.Body = io.NopCloser(bytes.NewReader(b))
			changed.Add(1)
		}
		return false
	}, nil)
	s := client(t, proxy, env(server.Env()...))
	for _, signs := range []bool{false, true} {
		s.signs.Store(signs)
		if err := s.Put(context.Background(), "v1/s/1", make([]byte, 100<<10)); err == nil {
			t.Errorf("signed %v: changed content was stored", signs)
		}
		if s.signs.Load() != signs {
			t.Error("a wrong checksum was taken for one that the server doesn't know")
		}
	}
	if _, err := s.Tail(context.Background(), "v1/s/1", 1); !errors.Is(err, ErrNotExist) {
		t.Errorf("the object exists: %v", err)
	}
	if changed.Load() != 2 {
		t.Errorf("%d requests were changed", changed.Load())
	}
}

// What users do wrong gives an error that says what to do.
func TestS3Errors(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	server := miniotest.Start(t)
	server.MakeBucket(t, "disks")
	right := env(server.Env()...)
	check := func(what string, err, kind error, want string) {
		t.Helper()
		if err == nil || kind != nil && !errors.Is(err, kind) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v; want an error with %q", what, err, want)
		}
	}

	s := client(t, server.Endpoint, right)
	s.at.Bucket = "none"
	_, err := s.create(ctx, "")
	check("a missing bucket", err, ErrNoStore, "has no bucket none; create it")
	check("a missing bucket", s.Put(ctx, "a", []byte("x")), ErrNoStore, "create it")
	check("a missing bucket", s.List(ctx, "", nil), ErrNoStore, "create it")

	_, err = client(t, server.Endpoint, env("AWS_ACCESS_KEY_ID="+server.AccessKey, "AWS_SECRET_ACCESS_KEY=wrong")).create(ctx, "")
	check("a wrong secret key", err, nil, "(SignatureDoesNotMatch): check the S3 keys")
	_, err = client(t, server.Endpoint, env("AWS_ACCESS_KEY_ID=wrong", "AWS_SECRET_ACCESS_KEY=wrong")).create(ctx, "")
	check("a wrong access key", err, nil, "(InvalidAccessKeyId): check the S3 keys")
	_, err = client(t, server.Endpoint, env("HOME="+t.TempDir())).create(ctx, "")
	check("no keys", err, nil, "no keys for S3 were found; S3 keys are read from $AWS_ACCESS_KEY_ID")

	_, err = client(t, server.Endpoint, readOnlyKeys(t, server)).create(ctx, "")
	check("keys that may only read", err, nil, "(AccessDenied): check the S3 keys and what they permit")

	_, err = client(t, strings.Replace(server.Endpoint, "http:", "https:", 1), right).create(ctx, "")
	check("HTTPS to an HTTP server", err, nil, "give the endpoint as http://")
	secure := httptest.NewUnstartedServer(nil)
	secure.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	secure.StartTLS()
	defer secure.Close()
	_, err = client(t, secure.URL, right).create(ctx, "")
	check("an unknown certificate", err, nil, "$SSL_CERT_FILE")

	replaced := filepath.Join(t.TempDir(), "credentials")
	write := func(secret string) {
		if err := os.WriteFile(replaced, []byte("[default]\naws_access_key_id="+server.AccessKey+"\naws_secret_access_key="+secret), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("old")
	s = client(t, server.Endpoint, env("AWS_SHARED_CREDENTIALS_FILE="+replaced))
	check("an old key in the file", s.Put(ctx, "a", []byte("x")), nil, "check the S3 keys")
	write(server.SecretKey)
	if err := s.Put(ctx, "a", []byte("x")); err != nil {
		t.Errorf("after the key was replaced in the file: %v", err)
	}

	server.Stop(t)
	check("a server that is down", client(t, server.Endpoint, right).Put(ctx, "a", []byte("x")), nil, "connection refused")
	server.Restart(t)
	if err := client(t, server.Endpoint, right).Put(ctx, "a", []byte("x")); err != nil {
		t.Errorf("after a restart: %v", err)
	}
}

// readOnlyKeys returns an environment with temporary keys that may only read.
func readOnlyKeys(t *testing.T, server *miniotest.Server) func(string) string {
	t.Helper()
	policy, err := json.Marshal(map[string]any{
		"Version":   "2012-10-17",
		"Statement": []any{map[string]any{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::*"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	provider := &credentials.STSAssumeRole{
		Client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, STSEndpoint: server.Endpoint,
		Options: credentials.STSAssumeRoleOptions{AccessKey: server.AccessKey, SecretKey: server.SecretKey, Policy: string(policy)},
	}
	keys, err := provider.RetrieveWithCredContext(&credentials.CredContext{Client: provider.Client})
	if err != nil {
		t.Fatal(err)
	}
	return env("AWS_ACCESS_KEY_ID="+keys.AccessKeyID, "AWS_SECRET_ACCESS_KEY="+keys.SecretAccessKey, "AWS_SESSION_TOKEN="+keys.SessionToken)
}

// Answers that a server gives only in circumstances that are hard to make.
func TestS3Answers(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	for _, c := range []struct {
		status int
		body   string
		kind   error
		want   string
	}{
		{http.StatusInsufficientStorage, `<Error><Code>XMinioStorageFull</Code><Message>No room</Message></Error>`, ErrFull, "No room"},
		{http.StatusForbidden, `<Error><Code>QuotaExceeded</Code></Error>`, ErrFull, "QuotaExceeded"},
		{http.StatusInsufficientStorage, ``, ErrFull, "507"},
		{http.StatusForbidden, `<Error><Code>RequestTimeTooSkewed</Code><Message>Wrong time</Message></Error>`, nil, "set this host's clock"},
		{http.StatusBadRequest, `<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-1</Region></Error>`, nil, "with region=eu-1"},
		{http.StatusNotFound, `<html>no such page</html>`, nil, "check the endpoint"},
		{http.StatusBadGateway, "<html>\n<p>no server</html>", nil, "status 502 (Bad Gateway), but not as an S3 server does"},
		{http.StatusServiceUnavailable, `<Error><Code>SlowDown</Code><Message>Wait</Message></Error>`, nil, "Wait (SlowDown)"},
	} {
		var requests atomic.Int32
		s := client(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		})), env("AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"))
		err := s.Put(ctx, "v1/s/1", []byte("x"))
		if err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, ErrFull) != (c.kind != nil) || errors.Is(err, ErrNotExist) {
			t.Errorf("status %d, %s: %v", c.status, c.body, err)
		}
		if err := s.Get(ctx, "v1/s/1", 0, make([]byte, 1)); err == nil || errors.Is(err, ErrNotExist) {
			t.Errorf("status %d, %s: %v", c.status, c.body, err)
		}
		if requests.Load() != 2 {
			t.Errorf("status %d, %s: %d requests instead of 2", c.status, c.body, requests.Load())
		}
	}
}

// Connections and servers that don't do what they should.
func TestS3Connections(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	keys := env("AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b")

	cut := client(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "10")
		w.Header().Set("Last-Modified", time.Unix(0, 0).UTC().Format(http.TimeFormat))
		_, _ = io.WriteString(w, "01234")
	})), keys)
	if err := cut.Get(ctx, "a", 0, make([]byte, 10)); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a connection that ends early: %v", err)
	}
	if err := cut.Get(ctx, "a", 5, make([]byte, 5)); err == nil || !strings.Contains(err.Error(), "instead of a part") {
		t.Errorf("a server that ignores ranges: %v", err)
	}

	empty := client(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
	})), keys)
	if b, err := empty.Tail(ctx, "a", 10); err != nil || len(b) > 0 {
		t.Errorf("a server that has no end of an empty object: %q, %v", b, err)
	}

	var reached atomic.Bool
	other := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Store(true) }))
	if err := client(t, serve(t, http.RedirectHandler(other, http.StatusTemporaryRedirect)), keys).Get(ctx, "a", 0, make([]byte, 1)); err == nil || reached.Load() {
		t.Errorf("a redirection: %v; followed: %v", err, reached.Load())
	}

	ended := make(chan struct{})
	silent := client(t, serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-r.Context().Done():
		case <-ended:
		}
	})), keys)
	defer close(ended)
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	if err := silent.List(canceled, "", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("a list that is canceled: %v", err)
	}
	silent.patience = time.Millisecond
	_, tailErr := silent.Tail(ctx, "a", 1<<40)
	for what, err := range map[string]error{
		"Get": silent.Get(ctx, "a", 0, make([]byte, 1)), "List": silent.List(ctx, "", nil), "Tail": tailErr,
	} {
		if err == nil || !strings.Contains(err.Error(), "1ms") {
			t.Errorf("%s from a silent server: %v", what, err)
		}
	}
}

// MinIO's own disk has damaged an object.
func TestMinIODamagedObjects(t *testing.T) {
	t.Parallel()
	server := miniotest.Start(t)
	server.MakeBucket(t, "disks")
	s := newStore(t, Location{Bucket: "disks", Endpoint: server.Endpoint, Region: "us-east-1"}, env(server.Env()...))
	for how, damage := range map[string]func(folder string) error{
		"data cut off": func(folder string) error {
			parts, err := filepath.Glob(filepath.Join(folder, "*", "part.1"))
			if err != nil || len(parts) != 1 {
				return fmt.Errorf("%v, %w", parts, err)
			}
			return os.Truncate(parts[0], 1<<20)
		},
		"metadata damaged": func(folder string) error {
			return os.WriteFile(filepath.Join(folder, "xl.meta"), bytes.Repeat([]byte{7}, 400), 0o600)
		},
		"all removed": os.RemoveAll,
	} {
		name := "v1/s/" + strings.ReplaceAll(how, " ", "-")
		err := s.Put(t.Context(), name, bytes.Repeat([]byte("graven"), 1<<20))
		if err == nil {
			err = damage(server.Folder("disks", name))
		}
		if err != nil {
			t.Fatal(err)
		}
		err = s.Get(t.Context(), name, 3<<20, make([]byte, 4096))
		if !errors.Is(err, ErrUnreadable) && !errors.Is(err, ErrNotExist) {
			t.Errorf("%s: Get: %v", how, err)
		}
	}
}

// An object that the server can't read is told from a server that does not work.
func TestS3Unreadable(t *testing.T) {
	t.Parallel()
	var down atomic.Bool
	for how, answer := range map[string]func(w http.ResponseWriter){
		"breaks off": func(w http.ResponseWriter) {
			w.Header().Set("Content-Length", "100")
			w.Header().Set("Content-Range", "bytes 0-99/1000")
			w.WriteHeader(http.StatusPartialContent)
			_, _ = io.WriteString(w, "half")
		},
		"fails": func(w http.ResponseWriter) {
			w.Header().Set("Content-Type", "application/xml")
			w.WriteHeader(http.StatusInternalServerError)
			_, _ = io.WriteString(w, "<Error><Code>InternalError</Code><Message>We encountered an internal error</Message></Error>")
		},
	} {
		s := client(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Last-Modified", "Thu, 01 Jan 2026 00:00:00 GMT")
			w.Header().Set("ETag", `"e"`)
			if strings.HasSuffix(r.URL.Path, markerName) && !down.Load() {
				w.Header().Set("Content-Length", "37")
				_, _ = io.WriteString(w, "00000000-0000-4000-8000-000000000000\n")
				return
			}
			answer(w)
		})), env("AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"))
		s.patience = time.Second
		for _, gone := range []bool{false, true} {
			down.Store(gone)
			_, tail := s.Tail(t.Context(), "v1/s/1", 100)
			for what, err := range map[string]error{"Get": s.Get(t.Context(), "v1/s/1", 0, make([]byte, 100)), "Tail": tail} {
				if err == nil || errors.Is(err, ErrUnreadable) == gone {
					t.Errorf("the server %s; for all objects: %v; %s: %v", how, gone, what, err)
				}
			}
		}
	}
}

// Versions that can't be listed, or not be removed for now, are told from those that the bucket keeps.
func TestRemoveVersionsFails(t *testing.T) {
	t.Parallel()
	const one = `<ListVersionsResult><Name>b</Name><Version><Key>v1/s/1</Key><VersionId>1</VersionId><IsLatest>true</IsLatest><Size>1</Size></Version></ListVersionsResult>`
	for what, tt := range map[string]struct {
		list, remove int
		versions     int
		kept, failed bool
	}{
		"listing is not permitted":  {list: 403, kept: true},
		"removing is not permitted": {list: 200, remove: 403, kept: true, versions: 1},
		"the server is busy":        {list: 200, remove: 503, failed: true},
		"the server hangs":          {failed: true},
		"all is well":               {list: 200, remove: 204},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			s := client(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				status := tt.remove
				if r.Method == http.MethodGet {
					status = tt.list
				}
				if status == 0 {
					<-r.Context().Done()
					return
				}
				w.Header().Set("Content-Type", "application/xml")
				w.WriteHeader(status)
				if status >= 300 {
					_, _ = io.WriteString(w, "<Error><Code>AccessDenied</Code><Message>no</Message></Error>")
				} else if status == 200 {
					_, _ = io.WriteString(w, one)
				}
			})), env("AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"))
			if tt.list == 0 { // it hangs
				s.patience = 200 * time.Millisecond
			}
			err := s.removeVersions(context.Background(), "v1/", func() {})
			kept := (*KeptError)(nil)
			if errors.As(err, &kept) != tt.kept || (err != nil) != (tt.kept || tt.failed) || kept != nil && kept.Versions != tt.versions {
				t.Errorf("%v", err)
			}
		})
	}
}

// A private authority is trusted as by other Go programs. They read the file once, so the client runs in a
// process of its own.
func TestS3TrustsTheCertificateFile(t *testing.T) {
	t.Parallel()
	const variable = "OBJECTS_TEST_ENDPOINT"
	if endpoint := os.Getenv(variable); endpoint != "" {
		s := client(t, endpoint, env("AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"))
		if err := s.Put(context.Background(), "a", []byte("x")); err != nil {
			t.Error(err)
		}
		return
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	path := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "SSL_CERT_FILE="+path, variable+"="+server.URL)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// The same authorities apply to a proxy with TLS. The endpoint's certificate is then not to blame.
func TestS3NamesTheCertificateOfAProxy(t *testing.T) {
	t.Parallel()
	unknown := httptest.NewUnstartedServer(nil)
	unknown.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	unknown.StartTLS()
	defer unknown.Close()
	for _, isProxy := range []bool{false, true} {
		s := client(t, unknown.URL, env("AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"))
		if isProxy {
			s.transport.Proxy = http.ProxyURL(&url.URL{Scheme: "https", Host: unknown.Listener.Addr().String()})
		}
		err := s.Put(t.Context(), "a", []byte("x"))
		if err == nil || strings.Contains(err.Error(), "the certificate of the proxy") != isProxy {
			t.Errorf("with a proxy: %t; got %v", isProxy, err)
		}
	}
}

func TestS3Keys(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, ".aws", "credentials")
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	text := "[default]\naws_access_key_id = a\naws_secret_access_key = b/+=\n[half]\naws_access_key_id = hush\n" +
		"[other]\naws_access_key_id=c\naws_secret_access_key=d\naws_session_token=e\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		env  []string
		want string
	}{
		{[]string{"HOME=" + dir}, "a b/+= "},
		{[]string{"HOME=" + dir, "AWS_PROFILE=other"}, "c d e"},
		{[]string{"AWS_SHARED_CREDENTIALS_FILE=" + path, "AWS_ACCESS_KEY_ID=only"}, "a b/+= "},
		{[]string{"HOME=" + dir, "MINIO_ROOT_USER=m", "MINIO_ROOT_PASSWORD=n"}, "m n "},
		{[]string{"AWS_ACCESS_KEY_ID=x", "AWS_SECRET_ACCESS_KEY=y", "AWS_SESSION_TOKEN=z", "MINIO_ROOT_USER=m", "MINIO_ROOT_PASSWORD=n"}, "x y z"},
	} {
		v, err := (&keys{getenv: env(c.env...)}).Retrieve()
		if got := v.AccessKeyID + " " + v.SecretAccessKey + " " + v.SessionToken; err != nil || got != c.want {
			t.Errorf("%q gives %q, %v", c.env, got, err)
		}
	}
	for _, profile := range []string{"half", "none"} {
		_, err := (&keys{getenv: env("HOME="+dir, "AWS_PROFILE="+profile)}).Retrieve()
		if err == nil || !strings.Contains(err.Error(), path+" has no S3 keys for the profile") || strings.Contains(err.Error(), "hush") {
			t.Errorf("profile %s: %v", profile, err)
		}
	}
}

// What the AWS tools read is read here, too. The wanted values are those of Python's RawConfigParser, which these tools use.
func TestAWSFile(t *testing.T) {
	t.Parallel()
	text := "# a comment\n[default]\naws_access_key_id = a#b\nAWS_SECRET_ACCESS_KEY=c;d # no comment %(x)s \\\n; another\n\n" +
		"[other]\naws_secret_access_key: \"e=f\"\ns3 =\n  aws_secret_access_key = nested\n" +
		"[my own]\nregion = r1\n" +
		"[profile \"my own\"]\n  aws_access_key_id = g\r\n  aws_secret_access_key = h\r\n"
	for _, c := range [][3]string{
		{"default", "aws_access_key_id", "a#b"},
		{"default", "aws_secret_access_key", `c;d # no comment %(x)s \`},
		{"other", "aws_secret_access_key", `"e=f"`},
		{"my own", "aws_access_key_id", "g"},
		{"my own", "aws_secret_access_key", "h"},
	} {
		if got, err := awsProfile([]byte(text), c[0]); err != nil || got[c[1]] != c[2] {
			t.Errorf("[%s] %s is %q, with %v; want %q", c[0], c[1], got[c[1]], err, c[2])
		}
	}
	if _, err := awsProfile([]byte("[default hush\n"), "default"); err == nil || strings.Contains(err.Error(), "hush") {
		t.Errorf("a damaged file: got %v, want an error without its text", err)
	}
}

// A bucket with versioning keeps what was removed, until its versions are, too. Those under retention stay, which has to be said.
func TestRemoveAllVersions(t *testing.T) {
	t.Parallel()
	server := miniotest.Start(t)
	for bucket, locked := range map[string]bool{"versions": false, "locked": true} {
		s, err := newS3(Location{Bucket: bucket, Endpoint: server.Endpoint, Region: "us-east-1"}, env(server.Env()...))
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		ctx := t.Context()
		if err := s.client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{ObjectLocking: locked}); err != nil {
			t.Fatal(err)
		}
		if locked {
			mode, days, unit := minio.Compliance, uint(1), minio.Days
			err = s.client.SetObjectLockConfig(ctx, bucket, &mode, &days, &unit)
		} else {
			err = s.client.EnableVersioning(ctx, bucket)
		}
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := errors.Join(s.Put(ctx, "v1/s/1", []byte("x")), s.Put(ctx, "v2/s/1", []byte("x"))); err != nil {
				t.Fatal(err)
			}
		}
		err = RemoveAll(ctx, s, "v1", func() {})
		if kept := (*KeptError)(nil); errors.As(err, &kept) != locked || locked && kept.Versions != 2 || err != nil && !locked {
			t.Errorf("bucket %s: %v", bucket, err)
		}
		if err := s.List(ctx, "v1/", func(name string, _ int64) error { return fmt.Errorf("%s is there again", name) }); err != nil {
			t.Errorf("bucket %s: %v", bucket, err)
		}
		left := map[string]int{}
		for v := range s.client.ListObjectsIter(ctx, bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
			if !v.IsDeleteMarker {
				left[v.Key]++
			}
		}
		if left["v2/s/1"] != 2 || left["v1/s/1"] > 0 != locked {
			t.Errorf("bucket %s has %v", bucket, left)
		}
	}
}

// An object that is removed or replaced takes no space in a bucket with versioning either. A bucket without it is asked
// for versions once.
func TestRemoveVersionsOfOne(t *testing.T) {
	t.Parallel()
	server := miniotest.Start(t)
	for bucket, versioned := range map[string]bool{"versions": true, "plain": false} {
		s, err := newS3(Location{Bucket: bucket, Endpoint: server.Endpoint, Region: "us-east-1"}, env(server.Env()...))
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		ctx := t.Context()
		if err = s.client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}); err == nil && versioned {
			err = s.client.EnableVersioning(ctx, bucket)
		}
		for _, name := range []string{"v1/s/1", "v1/s/2", "v1/s/3"} {
			err = errors.Join(err, s.Put(ctx, name, []byte("x")))
		}
		for _, name := range []string{"v1/s/1", "v1/s/3"} {
			err = errors.Join(err, Remove(ctx, s, name))
		}
		for range 3 {
			err = errors.Join(err, Replace(ctx, s, "v1/s/2", []byte("y")))
		}
		if err != nil || s.unpruned.Load() == versioned {
			t.Fatalf("bucket %s: %v, unpruned is %v", bucket, err, s.unpruned.Load())
		}
		var left []string
		for v := range s.client.ListObjectsIter(ctx, bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
			left = append(left, v.Key)
		}
		if !slices.Equal(left, []string{"v1/s/2"}) || s.plain.Load() == versioned {
			t.Errorf("bucket %s has %q, plain is %v", bucket, left, s.plain.Load())
		}
	}
}
