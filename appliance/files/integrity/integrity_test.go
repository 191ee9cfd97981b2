package integrity

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
)

// The values describe the text "abc". They are the test vectors of each algorithm.
var headersForABC = [][2]string{
	{"Content-MD5", "kAFQmDzST7DWlj99KOF/cg=="},
	{"X-File-MD5", "900150983CD24FB0D6963F7D28E17F72"},
	{"OC-Checksum", "SHA1:a9993e364706816aba3e25717850c26c9cd0d89d"},
	{"OC-Checksum", "Adler32:24d0127"},
	{"OC-Checksum", "OTHER:1 ADLER32:024d0127 MD5:900150983cd24fb0d6963f7d28e17f72"},
	{"OC-Checksum", "SHA3-256:3a985da74fe225b2045c172d6bd390bd855f086e3e9d525b46bfe24511431532"},
	{"Digest", "UNIXsum=1,SHA=qZk+NkcGgWq6PiVxeFDCbJzQ2J0="},
	{"Digest", "crc32c=364b3fb7"},
	{"Content-Digest", "other=:AAAA:, sha-256=:ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0=:;p=1"},
	{"Repr-Digest", "sha-512=:3a81oZNherrMQXNJriBBMRLm+k6JqX6iCp7u5ktV05ohkpkqJ0/BqDa6PCOj/uu9RU1EI2Q86A4qmslPpUyknw==:"},
	{"Upload-Checksum", "sha1 qZk+NkcGgWq6PiVxeFDCbJzQ2J0="},
	{"OC-Total-Length", "3"},
	{"X-Expected-Entity-Length", "3"},
}

func header(name, value string) http.Header {
	return http.Header{http.CanonicalHeaderKey(name): {value}}
}

func TestReader_VerifiesHeadersAndTrailers(t *testing.T) {
	for _, row := range headersForABC {
		for body, want := range map[string]error{"abc": nil, "ab": ErrMismatch, "abcd": ErrMismatch, "": ErrMismatch} {
			for _, h := range [][2]http.Header{{header(row[0], row[1]), nil}, {nil, header(row[0], row[1])}} {
				got, err := io.ReadAll(NewReader(strings.NewReader(body), Body|File, h[0], h[1]))
				if !errors.Is(err, want) || err == nil && string(got) != body || err != nil && len(got) > 0 {
					t.Errorf("%v: read %q of %q, %v", h, got, body, err)
				}
			}
		}
	}
}

func TestVerifier_IgnoresOnlyWhatDeclaresNothing(t *testing.T) {
	for row, want := range map[[2]string]error{
		{"OC-Checksum", "WHIRLPOOL:00"}: nil, {"OC-Checksum", "SHA1:"}: nil, {"OC-Total-Length", "-1"}: nil,
		{"OC-Checksum", "SHA1:hen"}: ErrMismatch, {"Content-MD5", "hen"}: ErrMismatch, {"OC-Total-Length", "many"}: ErrMismatch,
		{"Digest", strings.Repeat("crc32=0,", 10)}: nil, {"Digest", strings.Repeat("crc32=0,", 1000)}: ErrMismatch,
	} {
		if err := NewVerifier(Body|File, header(row[0], row[1])).Verify(); !errors.Is(err, want) {
			t.Errorf("%.40q: %v, want %v", row, err, want)
		}
	}
}

func FuzzReader(f *testing.F) {
	for i, row := range headersForABC {
		f.Add(row[1], uint32(i*i*1024))
	}
	f.Fuzz(func(t *testing.T, value string, size uint32) {
		body := strings.Repeat("a", int(size%200_000))
		NewVerifier(Body, header("Digest", value)).Verify()
		h := header("OC-Checksum", fmt.Sprintf("SHA256:%x", sha256.Sum256([]byte(body))))
		if got, err := io.ReadAll(NewReader(iotest.DataErrReader(strings.NewReader(body)), File, h, nil)); err != nil || string(got) != body {
			t.Errorf("read %d of %d bytes, %v", len(got), len(body), err)
		}
		if _, err := io.ReadFull(NewReader(strings.NewReader(body+"b"), File, h, nil), make([]byte, len(body)+1)); err != ErrMismatch {
			t.Errorf("a reader that stops at the last byte got %v", err)
		}
	})
}
