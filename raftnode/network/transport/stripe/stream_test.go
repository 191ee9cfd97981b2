package stripe

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// pipeStream adapts one end of a [net.Pipe] to p2papi.Stream.
type pipeStream struct{ net.Conn }

func (s pipeStream) CloseWrite() error { return s.Close() }
func (s pipeStream) Reset() error      { return s.Close() }

const testHeader = "\x00\x00\x00\x0b12345678put"

// acceptParts accepts a stream on which the parts arrive, with a pause of a second after each.
func acceptParts(t *testing.T, parts ...string) (*Stream, error) {
	local, remote := net.Pipe()
	done := make(chan struct{})
	t.Cleanup(func() { local.Close(); <-done })
	go func() {
		defer close(done)
		defer remote.Close()
		for _, part := range parts {
			io.WriteString(remote, part)
			time.Sleep(time.Second)
		}
	}()
	s, _, err := NewRegistry().Accept(pipeStream{local}, "box", nil)
	return s, err
}

func TestStream_ReportsIncompleteRecords(t *testing.T) {
	for records, want := range map[string]error{
		"\x00\x00\x01a\x00\x00\x01b": nil,
		"\x00\x00\x02ab\x00":         io.ErrUnexpectedEOF,
		"\x00\x00\x03ab":             io.ErrUnexpectedEOF,
		"\x00\x00\x02ab\x07\x00\x01": errMissingSubstream,
	} {
		synctest.Test(t, func(t *testing.T) {
			s, err := acceptParts(t, testHeader+records)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(s); string(got) != "ab" || !errors.Is(err, want) {
				t.Errorf("%q: got %q, %v; want ab, %v", records, got, err, want)
			}
		})
	}
}

func TestStream_ResumesAfterReadTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := acceptParts(t, testHeader+"\x00\x00", "\x02ab")
		if err != nil {
			t.Fatal(err)
		}
		s.SetReadDeadline(time.Now().Add(time.Millisecond))
		if _, err := io.ReadAll(s); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("got %v, want a timeout", err)
		}
		s.SetReadDeadline(time.Time{})
		if got, err := io.ReadAll(s); string(got) != "ab" || err != nil {
			t.Errorf("got %q, %v after the timeout", got, err)
		}
	})
}

// FuzzStream checks that reading ends for any input, and returns only bytes of that input in order.
func FuzzStream(f *testing.F) {
	f.Add([]byte(testHeader + "\x00\x00\x00\x00\x00\x02ab\x01\xff\xff"))
	f.Add([]byte("\x00\x00\x00\x01a"))
	f.Fuzz(func(t *testing.T, input []byte) {
		synctest.Test(t, func(t *testing.T) {
			s, err := acceptParts(t, string(input))
			if err != nil {
				return
			}
			got, _ := io.ReadAll(s)
			for _, b := range got {
				var found bool
				if _, input, found = bytes.Cut(input, []byte{b}); !found {
					t.Fatalf("read %q, which was not sent", got)
				}
			}
		})
	})
}
