package life

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// bucket is an S3 server with one bucket, whose objects are the files in a folder.
type bucket struct {
	dir      string
	fault    atomic.Pointer[fault]
	archived sync.Map // the names of the objects in Glacier
}

// fault is called before each request, and may block. It returns the error of the answer, or zero.
type fault func(r *http.Request, object string) s3Error

type s3Error struct {
	status        int
	code, message string
}

func denied() s3Error { return s3Error{http.StatusForbidden, "AccessDenied", "Access Denied"} }

func away() s3Error { return s3Error{http.StatusRequestTimeout, "RequestTimeout", "Please try again"} }

// refusing returns a fault for the requests with a method whose objects have a prefix.
func refusing(method, prefix string, answer s3Error) fault {
	return func(r *http.Request, object string) s3Error {
		if r.Method == method && strings.HasPrefix(object, prefix) {
			return answer
		}
		return s3Error{}
	}
}

// suffer applies a fault until the result is called.
func (b *bucket) suffer(f fault) (end func()) {
	b.fault.Store(&f)
	return func() { b.fault.Store(nil) }
}

func (b *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, object, _ := strings.Cut(r.URL.Path[1:], "/")
	body, err := io.ReadAll(r.Body)
	var answer s3Error
	if f := b.fault.Load(); f != nil {
		answer = (*f)(r, object)
	}
	if b.classOf(object) == "GLACIER" && r.Method == http.MethodGet {
		answer = s3Error{http.StatusForbidden, "InvalidObjectState", "not valid for the object's storage class"}
	}
	if err == nil && answer.status == 0 {
		err = b.serve(w, r, object, body)
	}

	if errors.Is(err, fs.ErrNotExist) {
		answer = s3Error{http.StatusNotFound, "NoSuchKey", "no such key"}
	} else if err != nil {
		answer = away()
	}
	if answer.status != 0 {
		w.WriteHeader(answer.status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", answer.code, answer.message)
	}
}

func (b *bucket) serve(w http.ResponseWriter, r *http.Request, object string, body []byte) error {
	file := filepath.Join(b.dir, object)
	switch {
	case object == "":
		b.list(w, r.URL.Query().Get("prefix"))
		return nil
	case r.Method == http.MethodPut:
		const checksum = "X-Amz-Checksum-Crc32c"
		w.Header().Set(checksum, r.Header.Get(checksum))
		whole := fmt.Sprintf("%s-%p", b.dir, r)
		return cmp.Or(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(whole, body, 0o600), os.Rename(whole, file))
	case r.Method == http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
		return os.RemoveAll(file)
	}
	content, err := os.ReadFile(file)
	if err == nil {
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(content))
	}
	return err
}

func (b *bucket) classOf(object string) string {
	if _, is := b.archived.Load(object); is {
		return "GLACIER"
	}
	return "STANDARD"
}

func (b *bucket) list(w io.Writer, prefix string) {
	fmt.Fprint(w, "<ListBucketResult>")
	for _, name := range filesIn(b.dir, prefix) {
		if info, err := os.Stat(filepath.Join(b.dir, name)); err == nil {
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size><StorageClass>%s</StorageClass></Contents>",
				name, info.Size(), b.classOf(name))
		}
	}
	fmt.Fprint(w, "</ListBucketResult>")
}

// filesIn returns the sorted names with a prefix. Files may go meanwhile.
func filesIn(dir, prefix string) (all []string) {
	_ = fs.WalkDir(os.DirFS(dir), path.Dir(prefix), func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.HasPrefix(name, prefix) {
			all = append(all, name)
		}
		return nil
	})
	return all
}
