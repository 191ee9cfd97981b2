package p2ptransport

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"redhen/raftnode/network/transport"
)

// TestFrameQueue_DropsOldestFrames checks that the queue for an offline box uses bounded memory and
// keeps the newest frames.
func TestFrameQueue_DropsOldestFrames(t *testing.T) {
	l := &frameQueue{framesAddedCh: make(chan struct{}, 1)}
	for i := range maxQueuedFrames + 5 {
		l.enqueue([]byte{byte(i), byte(i >> 8)})
	}
	if frame, ok := l.dequeue(); !ok || frame[0] != 5 || len(l.frames) != maxQueuedFrames-1 {
		t.Errorf("got frame %v of %d, want the sixth", frame, len(l.frames))
	}
	for range 10 {
		l.enqueue(make([]byte, transport.MaxFrameSize))
	}
	if l.queuedBytes > maxQueuedBytes || len(l.frames) != maxQueuedBytes/transport.MaxFrameSize {
		t.Errorf("%d frames of %d bytes wait", len(l.frames), l.queuedBytes)
	}
	for range len(l.frames) {
		l.dequeue()
	}
	if _, ok := l.dequeue(); ok || l.queuedBytes != 0 {
		t.Errorf("an empty queue has %d bytes", l.queuedBytes)
	}
}

// FuzzAnswersToMarkers checks that the pacer's congestion window stays within its limits whatever a
// box replies to delay probes, and that an unsolicited reply ends the stream.
func FuzzAnswersToMarkers(f *testing.F) {
	f.Add(make([]byte, 5*probeSize))
	f.Add(slices.Concat(slices.Repeat([]byte{0x80}, probeSize), slices.Repeat([]byte{0x7f}, probeSize), slices.Repeat([]byte{0xff}, probeSize+3)))
	f.Fuzz(func(t *testing.T, answers []byte) {
		p := newPacer()
		for range 4 {
			p.recordSent(maxCongestionWindow)
			p.recordProbeSent(time.Now())
		}
		readProbeReplies(bytes.NewReader(answers), p)
		if !(p.congestionWindow >= minCongestionWindow && p.congestionWindow <= maxCongestionWindow) || p.bytesAcked > p.bytesSent {
			t.Errorf("a window of %v, %d of %d bytes passed", p.congestionWindow, p.bytesAcked, p.bytesSent)
		}
	})
}

// TestRateLimiter_PicksUpChangedLimit checks that a change of the limit takes effect within two
// seconds.
func TestRateLimiter_PicksUpChangedLimit(t *testing.T) {
	var s rateLimiter
	now, limit := time.Unix(100, 0), int64(0)
	s.setLimitFunc(func(time.Time) int64 { return limit })
	if s.reserve(now, 1<<20, false); s.reserve(now, 1, false) != 0 {
		t.Error("held back without a limit")
	}
	limit, now = 1000, now.Add(time.Second)
	if s.reserve(now, 5000, false); s.reserve(now, 1, false) != 5*time.Second {
		t.Error("the limit is not taken")
	}
	limit, now = 0, now.Add(time.Second)
	if s.reserve(now, 1, false) != 0 {
		t.Error("the limit was lifted, and holds")
	}
}
