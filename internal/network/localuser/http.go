package localuser

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
)

// TellHTTP is a [Guard.Tell] that answers a request with the status 403 and the cause.
func TellHTTP(conn net.Conn, cause error) {
	Forbid(conn, "text/plain; charset=utf-8", []byte(cause.Error()+"\n"))
}

// Forbid answers a request of HTTP/1 with the status 403.
func Forbid(conn net.Conn, contentType string, body []byte) {
	const maxHeader = 64 << 10
	request, err := http.ReadRequest(bufio.NewReader(io.LimitReader(conn, maxHeader)))
	if err != nil {
		return
	}
	answer := http.Response{
		StatusCode: http.StatusForbidden, ProtoMajor: 1, ProtoMinor: 1, Request: request, Close: true,
		Header: http.Header{"Content-Type": {contentType}},
		Body:   io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body)),
	}
	_ = answer.Write(conn) // the peer may have left
}
