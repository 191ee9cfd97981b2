package integrity

import (
	"bufio"
	"io"
	"mime/multipart"
	"net/http"
)

// withheldBytes is how many bytes at the end of a body are released only after its verification. A
// reader that stops at a declared size or at a form's last boundary thus cannot miss a mismatch.
const withheldBytes = 4 << 10

// Handler applies [VerifyRequest] to all requests, each of which must carry whole files.
func Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, VerifyRequest(r, Body|File))
	})
}

// VerifyRequest returns a copy of an upload request whose body is read through [NewReader].
func VerifyRequest(r *http.Request, scope Scope) *http.Request {
	if r.Body == nil || r.Method != http.MethodPut && r.Method != http.MethodPost {
		return r
	}
	verified := *r
	verified.Body = struct {
		io.Reader
		io.Closer
	}{NewReader(r.Body, scope, r.Header, r.Trailer), r.Body}
	return &verified
}

// VerifyPart returns a reader for a file in a form that verifies the file's own headers.
func VerifyPart(p *multipart.Part) io.Reader {
	return NewReader(p, Body|File, http.Header(p.Header), nil)
}

// NewReader returns a reader of body that fails with [ErrMismatch] before its last bytes if they
// contradict the header or the trailer. The trailer may be nil. Its values must be set when body
// ends, as those of [http.Request.Trailer] are.
func NewReader(body io.Reader, scope Scope, header, trailer http.Header) io.Reader {
	v := NewVerifier(scope, header)
	if len(trailer) > 0 { // the algorithms of a trailer are known only at the end
		for name, newHash := range algorithms {
			v.hashes[name] = newHash()
		}
	} else if v.IsEmpty() {
		return body
	}
	return &reader{buffer: bufio.NewReaderSize(io.TeeReader(body, v), 16*withheldBytes), verify: func() error {
		v.claims = append(v.claims, parseClaims(trailer, scope)...)
		return v.Verify()
	}}
}

type reader struct {
	buffer *bufio.Reader
	verify func() error
	err    error // why the body has ended; io.EOF if it is complete and verified
}

// Read implements [io.Reader].
func (r *reader) Read(p []byte) (int, error) {
	if r.err == nil {
		if _, r.err = r.buffer.Peek(withheldBytes + 1); r.err == io.EOF && r.verify() != nil {
			r.err = ErrMismatch
		}
	}
	available := r.buffer.Buffered()
	if r.err != io.EOF {
		available -= withheldBytes
	}
	if available <= 0 {
		return 0, r.err
	}
	return r.buffer.Read(p[:min(len(p), available)])
}
