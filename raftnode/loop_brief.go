package raftnode

import (
	"encoding/binary"
	"time"
)

// Most beats say what the one before them said, but for their times. Between boxes that know of it, such a beat goes as a
// brief, a frame of its own: one byte that says whether it has an echo, and with which no other frame begins, and two bytes each
// of Sent, Echo and Lay. The box that gets it makes a whole beat of it again.
const (
	briefBytes = 7
	briefShift = 18                     // times go in units of 2^18 ns, a quarter of a millisecond
	briefSpan  = 1 << (16 + briefShift) // and come round after 17 s
	briefUnit  = int64(1) << briefShift // in nanoseconds
	wholeEvery = 30                     // of so many beats one goes whole, whatever it says
	briefLate  = int64(beatMissing)     // a beat may be overtaken by one that is so much later
)

// briefing is what two boxes have said to each other in their beats, as one of them knows it.
type briefing struct {
	reads   bool  // the other box has sent a sign since its start: it reads briefs, and statusCall.Have
	count   int   // of the beats sent since it was first heard
	said    beat  // the last of them
	changed int64 // Sent of the first that said so
	echoed  int64 // Sent of the last that has arrived
	told    beat  // the last one of the other box
}

// shorten notes a beat that is about to go, and returns its brief; nil where it must go whole. What it says has to
// have arrived, and its clock to have gone on as clocks do.
func (b *briefing) shorten(next beat) []byte {
	if step := time.Duration(next.Sent - b.said.Sent); next.Digest != b.said.Digest || step < 0 || step > 2*beatEvery {
		b.changed = next.Sent &^ (briefUnit - 1)
	}
	b.said = next
	b.count++
	known := b.changed <= b.echoed && b.echoed <= next.Sent && next.Sent-b.echoed < briefLate
	if !b.reads || !known || b.greets() || next.Tally != nil || next.Lay >= briefSpan {
		return nil
	}
	out := make([]byte, 1, briefBytes)
	if next.Echo != 0 {
		out[0] = 1
	}
	for _, t := range []int64{next.Sent, next.Echo, next.Lay} {
		out = binary.BigEndian.AppendUint16(out, uint16(t>>briefShift))
	}
	return out
}

// greets reports whether a sign is to follow the beat that was noted last.
func (b *briefing) greets() bool { return b.count%wholeEvery == 1 }

// hear notes a beat of the other box; fresh: the first one of a while.
func (b *briefing) hear(in beat, fresh bool) {
	if in.Boot != b.told.Boot {
		b.reads, b.echoed = false, 0
	}
	if fresh {
		b.count = 0
	}
	if b.told = in; in.Echo != 0 {
		b.echoed = in.Echo
	}
}

func isBrief(frame []byte) bool { return len(frame) == briefBytes && frame[0] <= 1 }

// lengthen returns the beat that a brief stands for; false before a whole one has come.
func (b *briefing) lengthen(brief []byte) (beat, bool) {
	part := func(i int) int64 { return int64(binary.BigEndian.Uint16(brief[1+2*i:])) << briefShift }
	out := beat{Boot: b.told.Boot, Digest: b.told.Digest, Sent: firstFrom(b.told.Sent-briefLate, part(0))}
	if brief[0] == 1 {
		out.Echo, out.Lay = firstFrom(b.said.Sent-briefSpan+1, part(1)), part(2)
	}
	return out, b.told.Sent != 0
}

// firstFrom returns the first time from one on whose remainder by briefSpan is rest.
func firstFrom(from, rest int64) int64 { return from + (rest-from)&(briefSpan-1) }
