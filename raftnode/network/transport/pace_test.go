package transport

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
)

const (
	testTrip = 100 * time.Millisecond
	testRate = 256 << 10
)

// village is three boxes, each with an uplink of testRate that queues without end.
type village struct {
	*Mesh
	t       *testing.T
	peers   map[ident.BoxID]*Peers
	echoes  chan struct{} // of the frames that anna sends
	streams []Stream
	writers sync.WaitGroup
}

// oldHost is that of a release without markers.
type oldHost struct{ *meshHost }

func (h oldHost) Handle(protocol string, who p2p.Access, fn func(context.Context, ident.BoxID, p2p.Stream)) {
	if protocol == protocolOf(markerService) {
		protocol, fn = pingProtocol, func(_ context.Context, _ ident.BoxID, s p2p.Stream) {
			s.SetDeadline(time.Now().Add(30 * time.Second))
			io.Copy(s, s)
		}
	}
	h.meshHost.Handle(protocol, who, fn)
}

func inVillage(t *testing.T, old bool, fn func(v *village)) {
	synctest.Test(t, func(t *testing.T) {
		v := &village{Mesh: NewMesh(1), t: t, peers: map[ident.BoxID]*Peers{}, echoes: make(chan struct{}, 1)}
		v.SetLinks(Link{Latency: testTrip / 2})
		for _, box := range []ident.BoxID{annas, berts, carls} {
			h := newMeshHost(v.Mesh, box)
			p, stop := runPeers(t, map[bool]Host{false: h, true: oldHost{h}}[old])
			defer stop()
			v.SetUpload(box, testRate)
			v.peers[box] = p
			p.Receive(func(from ident.BoxID, frame []byte) { p.Send(from, frame) })
			p.Handle("drop", func(_ context.Context, _ ident.BoxID, s Stream) { io.Copy(io.Discard, s) })
		}
		v.peers[annas].Receive(func(ident.BoxID, []byte) { v.echoes <- struct{}{} })
		synctest.Wait()
		defer v.writers.Wait()
		defer v.Close()
		fn(v)
		for _, s := range v.streams {
			s.Reset()
		}
	})
}

// flood counts what is sent without end.
type flood struct {
	Stream
	bytes atomic.Int64
}

func (v *village) flood(from, to ident.BoxID, r Rank) *flood {
	f := &flood{Stream: dial(v.t, v.peers[from], to, "drop")}
	SetRank(f.Stream, r)
	v.streams = append(v.streams, f)
	v.writers.Go(func() {
		for b := make([]byte, bulkWrite); ; f.bytes.Add(bulkWrite) {
			if _, err := f.Write(b); err != nil {
				return
			}
		}
	})
	return f
}

// watch returns for some seconds the part of a line that each flood had, and the
// round trip of a frame from anna to bert that nine of ten kept. Up to ten seconds, that is the longest.
func (v *village) watch(seconds int, floods ...*flood) (parts []float64, trip time.Duration) {
	began := time.Now()
	for _, f := range floods {
		f.bytes.Store(0)
	}
	var trips []time.Duration
	for range seconds {
		sent := time.Now()
		v.peers[annas].Send(berts, []byte("beat"))
		<-v.echoes
		trips = append(trips, time.Since(sent))
		time.Sleep(time.Second - time.Since(sent))
	}
	for _, f := range floods {
		parts = append(parts, float64(f.bytes.Load())/time.Since(began).Seconds()/testRate)
	}
	slices.Sort(trips)
	trip = trips[len(trips)*9/10]
	v.t.Logf("parts of a line %.2f, frames after %v", parts, trip)
	return parts, trip
}

// Also after minutes, in which a queue must not come to be taken for the way; and to a box of an older release.
func TestBulkFillsTheLineAndFramesKeepTheirTime(t *testing.T) {
	for _, old := range []bool{false, true} {
		inVillage(t, old, func(v *village) {
			f := v.flood(annas, berts, Usual)
			for _, seconds := range map[bool][]int{false: {15, 120, 40}, true: {40}}[old] {
				if parts, trip := v.watch(seconds, f); parts[0] < 0.95 || trip > testTrip+3*queueFor {
					t.Errorf("old: %v; in %d s", old, seconds)
				}
			}
		})
	}
}

// The second house passes on what it gets, and its household uploads, too.
func TestAQueueOnTheWayBackHoldsNothingUp(t *testing.T) {
	inVillage(t, false, func(v *village) {
		f := v.flood(annas, berts, Usual)
		v.watch(3)
		v.SetLink(berts, annas, Link{Latency: testTrip/2 + 200*time.Millisecond})
		v.watch(3)
		if parts, _ := v.watch(30, f); parts[0] < 0.95 {
			t.Error("the line is not full")
		}
	})
}

func TestBulkGivesWayToTheHousehold(t *testing.T) {
	inVillage(t, false, func(v *village) {
		f := v.flood(annas, berts, Usual)
		v.watch(3)
		call := dial(t, v.peers[annas].cfg.Host.(*meshHost).net, carls, protocolOf("drop"))
		v.streams = append(v.streams, call)
		v.writers.Go(func() { // it takes half of the line, whatever happens
			for b := make([]byte, testRate/2/50); ; time.Sleep(time.Second / 50) {
				if _, err := call.Write(b); err != nil {
					return
				}
			}
		})
		v.watch(2)
		if parts, trip := v.watch(10, f); parts[0] < 0.45 || trip > testTrip+4*queueFor {
			t.Error("beside a video call")
		}
		call.Reset()
		v.watch(1)
		if parts, _ := v.watch(10, f); parts[0] < 0.95 {
			t.Error("after it")
		}
	})
}

func TestBulkToTwoBoxesSharesOneQueue(t *testing.T) {
	inVillage(t, false, func(v *village) {
		first := v.flood(annas, berts, Usual)
		v.watch(3)
		second := v.flood(annas, carls, Usual)
		v.watch(5)
		if parts, trip := v.watch(30, first, second); min(parts[0], parts[1]) < 0.3 || parts[0]+parts[1] < 0.95 || trip > testTrip+4*queueFor {
			t.Error("not evenly, or with a long queue")
		}
	})
}

func TestAHigherRankGoesFirst(t *testing.T) {
	for _, tt := range []struct {
		low, high Rank
		to        ident.BoxID
		limit     int64
		want      float64
	}{
		{Behind, Usual, berts, 0, 0.9}, {Behind, Usual, carls, 0, 0.9}, {Behind, Awaited, berts, 0, 0.9},
		{Usual, Awaited, carls, 0, 0.75}, {Behind, Usual, carls, testRate / 2, 0.45},
	} {
		inVillage(t, false, func(v *village) {
			v.peers[annas].SetLimit(func(time.Time) int64 { return tt.limit })
			low := v.flood(annas, berts, tt.low)
			v.watch(2)
			high := v.flood(annas, tt.to, tt.high)
			v.watch(1)
			if parts, _ := v.watch(10, low, high); parts[0] == 0 || parts[1] < tt.want {
				t.Errorf("%+v", tt)
			}
			high.Reset()
			v.watch(2)
			if parts, _ := v.watch(5, low); parts[0] < tt.want {
				t.Errorf("%+v: afterwards", tt)
			}
		})
	}
}

// A stream that nobody reads has its turn for ever, and takes nothing of the line.
func TestAHigherRankThatIsStuckLeavesTheLineToOthers(t *testing.T) {
	inVillage(t, false, func(v *village) {
		v.peers[carls].Handle("drop", func(ctx context.Context, _ ident.BoxID, _ Stream) { <-ctx.Done() })
		v.flood(annas, carls, Awaited)
		v.watch(6)
		if parts, _ := v.watch(10, v.flood(annas, berts, Behind)); parts[0] < 0.5 {
			t.Error("the line is idle")
		}
	})
}

func TestTheStartOfAStreamIsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMesh(1)
		defer m.Close()
		a, b := m.Join(annas), m.Join(berts)
		b.Handle("drop", func(_ context.Context, _ ident.BoxID, s Stream) { io.Copy(io.Discard, s) })
		p := newPacer()
		p.see()
		p.wrote(1 << 20) // others are sending
		s := newPaced(dial(t, a, berts, "drop"), p, &uplink{}, false)
		begin := time.Now()
		for range 4 {
			if _, err := s.Write(make([]byte, freeBytes/4)); err != nil || time.Since(begin) != 0 {
				t.Errorf("the first 64 KiB took %v, %v", time.Since(begin), err)
			}
		}
		s.SetWriteDeadline(time.Now().Add(time.Second))
		n, err := s.Write(make([]byte, 100))
		if n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(begin) != time.Second {
			t.Errorf("held back: %d, %v after %v", n, err, time.Since(begin))
		}
		s.SetDeadline(time.Time{})
		time.AfterFunc(time.Second, func() { s.Reset() })
		if _, err := s.Write(make([]byte, 100)); !errors.Is(err, ErrReset) || time.Since(begin) != 2*time.Second {
			t.Errorf("reset while held back: %v after %v", err, time.Since(begin))
		}
	})
}

// zeros is an endless source.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) { return len(b), nil }

// Whatever a box answers, the window stays within its bounds, and answers that nobody asked for end the stream.
func FuzzAnswersToMarkers(f *testing.F) {
	f.Add(make([]byte, 5*markerBytes))
	f.Add(slices.Concat(slices.Repeat([]byte{0x80}, markerBytes), slices.Repeat([]byte{0x7f}, markerBytes), slices.Repeat([]byte{0xff}, markerBytes+3)))
	f.Fuzz(func(t *testing.T, answers []byte) {
		p := newPacer()
		for range 4 {
			p.wrote(mostWindow)
			p.mark(time.Now())
		}
		readAnswers(bytes.NewReader(answers), p)
		if !(p.window >= leastWindow && p.window <= mostWindow) || p.passed > p.written {
			t.Errorf("a window of %v, %d of %d bytes passed", p.window, p.passed, p.written)
		}
	})
}
