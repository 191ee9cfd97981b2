package p2ptransport

import (
	"errors"
	"os"
	"testing"
	"time"

	"redhen/provision/p2p/p2papi"
	"redhen/raftnode/network/transport"
)

// slowStream takes bytes at a fixed rate, and fails a write that would end after its deadline.
type slowStream struct {
	p2papi.Stream
	bytesPerSecond int
	timeLeft       time.Duration
}

func (s *slowStream) SetWriteDeadline(t time.Time) error {
	s.timeLeft = time.Until(t)
	return nil
}

func (s *slowStream) Write(b []byte) (int, error) {
	s.timeLeft -= time.Duration(len(b)) * time.Second / time.Duration(s.bytesPerSecond)
	if s.timeLeft < 0 {
		return 0, os.ErrDeadlineExceeded
	}
	return len(b), nil
}

func TestPieceWriter_FailsOnlyIfTheLineStalls(t *testing.T) {
	frame := make([]byte, transport.MaxFrameSize)
	for bytesPerSecond, want := range map[int]error{16_000: nil, 100: os.ErrDeadlineExceeded} {
		n, err := pieceWriter{&slowStream{bytesPerSecond: bytesPerSecond}}.Write(frame)
		if !errors.Is(err, want) || (n == len(frame)) != (want == nil) {
			t.Errorf("at %d bytes a second: wrote %d bytes, error %v, want %v", bytesPerSecond, n, err, want)
		}
	}
}
