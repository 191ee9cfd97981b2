package raftnode

import (
	"encoding/binary"
	"time"
)

// Most beats say what the one before them said, but for their times. Between boxes that know of it, such a beat goes as a
// brief, a frame of its own: one byte that says whether it has an echo, and with which no other frame begins, and two bytes each
// of Sent, Echo and Lay. The box that gets it makes a whole beat of it again.
const (
	shortHeartbeatSize      = 7
	shortHeartbeatTimeShift = 18                                  // times go in units of 2^18 ns, a quarter of a millisecond
	shortHeartbeatWrap      = 1 << (16 + shortHeartbeatTimeShift) // and come round after 17 s
	shortHeartbeatTimeUnit  = int64(1) << shortHeartbeatTimeShift // in nanoseconds
	fullHeartbeatEvery      = 30                                  // of so many beats one goes whole, whatever it says
	maxHeartbeatReorder     = int64(offlineTimeout)               // a beat may be overtaken by one that is so much later
)

// heartbeatCodec is what two boxes have said to each other in their beats, as one of them knows it.
type heartbeatCodec struct {
	supportsShort    bool      // the other box has sent a sign since its start: it reads briefs, and statusRequest.ShardsHash
	sentCount        int       // of the beats sent since it was first heard
	lastSent         heartbeat // the last of them
	contentChangedAt int64     // Sent of the first that said so
	lastEchoed       int64     // Sent of the last that has arrived
	lastReceived     heartbeat // the last one of the other box
}

// encodeShort notes a beat that is about to go, and returns its brief; nil where it must go whole. What it says has to
// have arrived, and its clock to have gone on as clocks do.
func (b *heartbeatCodec) encodeShort(next heartbeat) []byte {
	if step := time.Duration(next.SentAt - b.lastSent.SentAt); next.SleepDigest != b.lastSent.SleepDigest || step < 0 || step > 2*heartbeatInterval {
		b.contentChangedAt = next.SentAt &^ (shortHeartbeatTimeUnit - 1)
	}
	b.lastSent = next
	b.sentCount++
	known := b.contentChangedAt <= b.lastEchoed && b.lastEchoed <= next.SentAt && next.SentAt-b.lastEchoed < maxHeartbeatReorder
	if !b.supportsShort || !known || b.shouldSendKeepalive() || next.Watermarks != nil || next.EchoDelay >= shortHeartbeatWrap {
		return nil
	}
	out := make([]byte, 1, shortHeartbeatSize)
	if next.Echo != 0 {
		out[0] = 1
	}
	for _, t := range []int64{next.SentAt, next.Echo, next.EchoDelay} {
		out = binary.BigEndian.AppendUint16(out, uint16(t>>shortHeartbeatTimeShift))
	}
	return out
}

// shouldSendKeepalive reports whether a sign is to follow the beat that was noted last.
func (b *heartbeatCodec) shouldSendKeepalive() bool { return b.sentCount%fullHeartbeatEvery == 1 }

// recordReceived notes a beat of the other box; fresh: the first one of a while.
func (b *heartbeatCodec) recordReceived(in heartbeat, fresh bool) {
	if in.BootID != b.lastReceived.BootID {
		b.supportsShort, b.lastEchoed = false, 0
	}
	if fresh {
		b.sentCount = 0
	}
	if b.lastReceived = in; in.Echo != 0 {
		b.lastEchoed = in.Echo
	}
}

func isShortHeartbeat(frame []byte) bool { return len(frame) == shortHeartbeatSize && frame[0] <= 1 }

// decodeShort returns the beat that a brief stands for; false before a whole one has come.
func (b *heartbeatCodec) decodeShort(short []byte) (heartbeat, bool) {
	part := func(i int) int64 { return int64(binary.BigEndian.Uint16(short[1+2*i:])) << shortHeartbeatTimeShift }
	out := heartbeat{BootID: b.lastReceived.BootID, SleepDigest: b.lastReceived.SleepDigest, SentAt: unwrapTime(b.lastReceived.SentAt-maxHeartbeatReorder, part(0))}
	if short[0] == 1 {
		out.Echo, out.EchoDelay = unwrapTime(b.lastSent.SentAt-shortHeartbeatWrap+1, part(1)), part(2)
	}
	return out, b.lastReceived.SentAt != 0
}

// unwrapTime returns the first time from one on whose remainder by shortHeartbeatWrap is rest.
func unwrapTime(from, rest int64) int64 { return from + (rest-from)&(shortHeartbeatWrap-1) }
