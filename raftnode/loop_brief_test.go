package raftnode

import (
	"sync/atomic"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/watermark"
)

// Rule: a brief gives its beat again, to a quarter of a millisecond, whatever the two clocks show; what it cannot say goes whole.
func TestABriefStandsForItsBeat(t *testing.T) {
	var here, there briefing
	now, ahead, digest := time.Date(2026, 1, 1, 0, 0, 0, 7, time.UTC).UnixNano(), int64(400*time.Hour), uint64(5)
	send := func(news *watermark.News, arrives bool) (short bool) {
		t.Helper()
		now += int64(beatEvery) + 12345
		want := beat{Boot: 1, Digest: digest, Sent: now, Echo: there.said.Sent, Lay: int64(300 * time.Millisecond), Tally: news}
		got, brief := want, here.shorten(want)
		if brief != nil {
			got, _ = there.lengthen(brief)
		}
		near := func(a, b int64) bool { return a <= b && b-a < briefUnit }
		if got.Boot != 1 || got.Digest != digest || got.Tally != news || !near(got.Sent, now) || !near(got.Echo, want.Echo) || !near(got.Lay, want.Lay) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
		back := beat{Boot: 2, Sent: now + ahead}
		if arrives {
			there.hear(got, false)
			back.Echo = got.Sent
		}
		there.shorten(back)
		here.hear(back, false)
		here.reads = true
		return brief != nil
	}
	briefs := 0
	for range 2 * wholeEvery {
		if send(nil, true) {
			briefs++
		}
	}
	if briefs != 2*wholeEvery-2 {
		t.Errorf("%d briefs", briefs)
	}
	send(nil, true)
	digest++
	if send(nil, false) || send(nil, true) || !send(nil, true) {
		t.Error("another digest goes whole until it has arrived, and no longer")
	}
	if send(&watermark.News{}, true) {
		t.Error("a tally was left out")
	}
	for _, jump := range []time.Duration{time.Hour, -time.Hour} {
		if now += int64(jump); send(nil, true) || !send(nil, true) {
			t.Errorf("after a jump of %v one beat goes whole", jump)
		}
	}
}

// Rule: a box of an earlier release, which gives no signs, gets a whole beat every second and no frame that it cannot read;
// also when it was of this release before its last start.
func TestAnOldBoxGetsWholeBeats(t *testing.T) {
	other := boxNamed(t, "other").BoxID()
	alone(t, func(t *testing.T, n *lone) {
		var whole, briefs, sent atomic.Int64
		net := n.mesh.Join(other)
		net.Receive(func(_ ident.BoxID, b []byte) {
			if f, err := decodeFrame(b); err != nil {
				briefs.Add(1)
			} else if f.Beat != nil {
				whole.Add(1)
				sent.Store(f.Beat.Sent)
			}
		})
		n.peers.Add([]ident.BoxID{other})
		time.Sleep(beatEvery / 2)
		run := func(boot uint64, signs bool) {
			whole.Store(0)
			briefs.Store(0)
			for range 10 {
				net.Send(n.cfg.Box, encodeFrame(&frame{Beat: &beat{Boot: boot, Sent: time.Now().UnixNano(), Echo: sent.Load()}}))
				if signs {
					net.Send(n.cfg.Box, encodeFrame(&frame{}))
				}
				time.Sleep(beatEvery)
			}
		}
		if run(1, true); briefs.Load() == 0 {
			t.Error("no brief for a box that reads them")
		}
		if run(2, false); whole.Load() != 10 || briefs.Load() != 0 {
			t.Errorf("%d whole beats and %d briefs in ten seconds", whole.Load(), briefs.Load())
		}
	})
}

func FuzzBrief(f *testing.F) {
	f.Add([]byte{1, 0, 1, 0xff, 0xff, 3, 4}, int64(1))
	f.Add([]byte{0, 0, 0, 0, 0, 0, 0}, int64(-1<<40))
	f.Add(encodeFrame(&frame{Wake: []wakeCall{{24}}}), int64(1<<60))
	f.Fuzz(func(t *testing.T, b []byte, last int64) {
		if !isBrief(b) {
			return
		}
		if _, err := decodeFrame(b); err == nil {
			t.Fatal("it is a frame, too")
		}
		got, _ := (&briefing{told: beat{Sent: last}}).lengthen(b)
		if step := got.Sent - last; step < -briefLate || step >= briefSpan || got.Lay < 0 {
			t.Fatalf("%+v after %d", got, last)
		}
	})
}
