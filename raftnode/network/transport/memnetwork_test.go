package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
)

const (
	annaBox = ident.BoxID("box-anna")
	bertBox = ident.BoxID("box-bert")
	carlBox = ident.BoxID("box-carl")
)

// frameRecorder records the frames that a box receives.
type frameRecorder struct {
	mu           sync.Mutex
	frames       []string
	arrivalTimes []time.Duration
	startedAt    time.Time
}

func recordFrames(n Network) *frameRecorder {
	in := &frameRecorder{startedAt: time.Now()}
	n.Receive(func(from ident.BoxID, frame []byte) {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.frames = append(in.frames, string(from)+" "+string(frame))
		in.arrivalTimes = append(in.arrivalTimes, time.Since(in.startedAt))
	})
	return in
}

func (in *frameRecorder) receivedFrames() []string {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.frames)
}

// advanceTime advances virtual time by d and waits until all resulting events have been handled.
func advanceTime(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// echoHandler is a stream handler that sends back everything it reads.
func echoHandler(_ context.Context, _ ident.BoxID, s Stream) {
	io.Copy(s, s)
	s.CloseWrite()
}

func mustDial(t *testing.T, n Network, to ident.BoxID, service string) Stream {
	t.Helper()
	s, err := n.Dial(t.Context(), to, service)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestMemNetwork_CopiesFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		a, b := m.Join(annaBox), m.Join(bertBox)
		in := recordFrames(b)
		frame := []byte("egg")
		a.Send(bertBox, frame)
		copy(frame, "bad")
		synctest.Wait()
		if got, want := in.receivedFrames(), []string{"box-anna egg"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestMemNetwork_AppliesLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		m.SetLink(annaBox, bertBox, LinkConfig{Latency: 70 * time.Millisecond})
		a, b := m.Join(annaBox), m.Join(bertBox)
		ina, inb := recordFrames(a), recordFrames(b)
		a.Send(bertBox, []byte("there"))
		b.Send(annaBox, []byte("back"))
		advanceTime(time.Second)
		if !slices.Equal(inb.arrivalTimes, []time.Duration{70 * time.Millisecond}) || !slices.Equal(ina.arrivalTimes, []time.Duration{0}) {
			t.Errorf("arrived there after %v, back after %v; want 70 ms and 0", inb.arrivalTimes, ina.arrivalTimes)
		}
	})
}

// TestMemNetwork_SlowLinkDoesNotDelayFastLink checks that a frame on a slow link does not delay a
// later frame on a fast link.
func TestMemNetwork_SlowLinkDoesNotDelayFastLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		m.SetLink(annaBox, carlBox, LinkConfig{Latency: time.Second})
		a, b, c := m.Join(annaBox), m.Join(bertBox), m.Join(carlBox)
		in := recordFrames(c)
		a.Send(carlBox, []byte("slow"))
		synctest.Wait()
		b.Send(carlBox, []byte("fast"))
		advanceTime(2 * time.Second)
		if got, want := in.receivedFrames(), []string{"box-bert fast", "box-anna slow"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// sendOverLossyLink sends 300 frames over a link with jitter, loss and duplication, and returns the
// frames that arrived.
func sendOverLossyLink(t *testing.T, seed uint64) (got []string) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(seed)
		m.SetDefaultLink(LinkConfig{Latency: 10 * time.Millisecond, Jitter: 20 * time.Millisecond, LossRate: 0.3, DuplicateRate: 0.2})
		a, b := m.Join(annaBox), m.Join(bertBox)
		in := recordFrames(b)
		for i := range 300 {
			a.Send(bertBox, fmt.Append(nil, i))
			time.Sleep(time.Millisecond)
		}
		advanceTime(time.Second)
		got = in.receivedFrames()
	})
	return got
}

func TestMemNetwork_IsDeterministicForSeed(t *testing.T) {
	first := sendOverLossyLink(t, 7)
	if !slices.Equal(first, sendOverLossyLink(t, 7)) {
		t.Error("the same seed gave another run")
	}
	if slices.Equal(first, sendOverLossyLink(t, 8)) {
		t.Error("another seed gave the same run")
	}
	distinct := slices.Compact(slices.Sorted(slices.Values(first)))
	if n := len(distinct); n < 180 || n > 240 {
		t.Errorf("%d of 300 frames arrived at a loss of 0.3", n)
	}
	if twice := len(first) - len(distinct); twice < 20 || twice > 70 {
		t.Errorf("%d of %d frames came twice at a rate of 0.2", twice, len(distinct))
	}
	if slices.IsSorted(first) {
		t.Error("jitter reordered nothing")
	}
}

func TestMemNetwork_CutDropsFramesInOneDirection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		m.SetDefaultLink(LinkConfig{Latency: 10 * time.Millisecond})
		a, b := m.Join(annaBox), m.Join(bertBox)
		ina, inb := recordFrames(a), recordFrames(b)
		a.Send(bertBox, []byte("lost on the way"))
		m.CutLink(annaBox, bertBox)
		a.Send(bertBox, []byte("lost"))
		b.Send(annaBox, []byte("heard"))
		advanceTime(time.Second)
		m.RestoreLink(annaBox, bertBox)
		a.Send(bertBox, []byte("mended"))
		advanceTime(time.Second)
		if got, want := inb.receivedFrames(), []string{"box-anna mended"}; !slices.Equal(got, want) {
			t.Errorf("bert got %q, want %q", got, want)
		}
		if got, want := ina.receivedFrames(), []string{"box-bert heard"}; !slices.Equal(got, want) {
			t.Errorf("anna got %q, want %q", got, want)
		}
	})
}

func TestMemNetwork_PartitionAndHeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		nets := map[ident.BoxID]Network{}
		in := map[ident.BoxID]*frameRecorder{}
		for _, box := range []ident.BoxID{annaBox, bertBox, carlBox} {
			nets[box] = m.Join(box)
			in[box] = recordFrames(nets[box])
		}
		everybodySends := func(what string) {
			for from := range nets {
				for to := range nets {
					nets[from].Send(to, []byte(what))
				}
			}
			synctest.Wait()
		}
		m.Partition([]ident.BoxID{annaBox})
		everybodySends("apart")
		m.Heal()
		everybodySends("together")
		for box, want := range map[ident.BoxID][]string{
			annaBox: {"box-bert together", "box-carl together"},
			bertBox: {"box-anna together", "box-carl apart", "box-carl together"},
			carlBox: {"box-anna together", "box-bert apart", "box-bert together"},
		} {
			if got := slices.Sorted(slices.Values(in[box].receivedFrames())); !slices.Equal(got, want) {
				t.Errorf("%s got %q, want %q", box, got, want)
			}
		}
	})
}

func TestMemNetwork_JoinAgainSimulatesRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		m.SetDefaultLink(LinkConfig{Latency: 10 * time.Millisecond})
		a, old := m.Join(annaBox), m.Join(bertBox)
		before := recordFrames(old)
		ended := false
		old.Handle("wait", func(ctx context.Context, _ ident.BoxID, s Stream) {
			<-ctx.Done()
			ended = true
		})
		s := mustDial(t, a, bertBox, "wait")
		a.Send(bertBox, []byte("to the dead"))
		time.Sleep(time.Millisecond)
		again := m.Join(bertBox)
		after := recordFrames(again)
		old.Send(annaBox, []byte("from the dead"))
		a.Send(bertBox, []byte("to the living"))
		advanceTime(time.Second)
		if _, err := s.Read(make([]byte, 1)); !errors.Is(err, ErrStreamReset) {
			t.Errorf("stream to the dead: got %v, want ErrReset", err)
		}
		if !ended {
			t.Error("the handler's context did not end")
		}
		if len(before.receivedFrames()) != 0 || !slices.Equal(after.receivedFrames(), []string{"box-anna to the living"}) {
			t.Errorf("the dead got %q, the living %q", before.receivedFrames(), after.receivedFrames())
		}
		if _, err := old.Dial(t.Context(), annaBox, "echo"); !errors.Is(err, ErrUnreachable) {
			t.Errorf("dial by the dead: got %v, want ErrUnreachable", err)
		}
	})
}

func TestMemNetwork_LimitsFramesInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		m.SetDefaultLink(LinkConfig{Latency: time.Second})
		a, b := m.Join(annaBox), m.Join(bertBox)
		in := recordFrames(b)
		for range maxLinkFrames + 100 {
			a.Send(bertBox, []byte("x"))
		}
		advanceTime(2 * time.Second)
		if got := len(in.receivedFrames()); got != maxLinkFrames {
			t.Errorf("%d frames arrived, want %d", got, maxLinkFrames)
		}
		if got := m.Traffic(annaBox, bertBox).Frames; got != maxLinkFrames+100 {
			t.Errorf("traffic: %d frames, want %d", got, maxLinkFrames+100)
		}
		a.Send(bertBox, []byte("x"))
		advanceTime(2 * time.Second)
		if got := len(in.receivedFrames()); got != maxLinkFrames+1 {
			t.Error("the link did not recover")
		}
	})
}

func TestMemNetwork_FilterDropsFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		a, b := m.Join(annaBox), m.Join(bertBox)
		in := recordFrames(b)
		m.SetFrameFilter(func(from, to ident.BoxID, frame []byte) bool { return string(frame) != "vote" })
		a.Send(bertBox, []byte("vote"))
		a.Send(bertBox, []byte("beat"))
		synctest.Wait()
		if got, want := in.receivedFrames(), []string{"box-anna beat"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestMemNetwork_StreamsAndFramesShareUplink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		a, b := m.Join(annaBox), m.Join(bertBox)
		m.SetUploadRate(annaBox, 1<<20)
		b.Handle("echo", echoHandler)
		in := recordFrames(b)
		s := mustDial(t, a, bertBox, "echo")
		if _, err := s.Write(make([]byte, 512<<10)); err != nil {
			t.Fatal(err)
		}
		a.Send(bertBox, []byte("behind"))
		begin := time.Now()
		s.CloseWrite()
		if _, err := io.Copy(io.Discard, s); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(begin); took.Round(time.Millisecond) != 500*time.Millisecond {
			t.Errorf("512 KiB at 1 MiB/s took %v", took)
		}
		synctest.Wait()
		if len(in.arrivalTimes) != 1 || in.arrivalTimes[0] < 500*time.Millisecond {
			t.Errorf("the frame arrived after %v, want after the stream's bytes", in.arrivalTimes)
		}
		s.Close()
	})
}

func TestMemNetwork_WriteBlocksOnSlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		a, b := m.Join(annaBox), m.Join(bertBox)
		b.Handle("sleep", func(ctx context.Context, _ ident.BoxID, s Stream) { <-ctx.Done() })
		s := mustDial(t, a, bertBox, "sleep")
		s.SetWriteDeadline(time.Now().Add(time.Minute))
		n, err := s.Write(make([]byte, 4<<20))
		if n != memStreamWindow || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("wrote %d, %v; want %d and a deadline", n, err, memStreamWindow)
		}
		m.Close()
		if _, err := s.Write([]byte("x")); !errors.Is(err, ErrStreamReset) {
			t.Errorf("after Close: got %v, want ErrReset", err)
		}
	})
}

func TestMemNetwork_DetectsCutAfterDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		m.SetFailureDetectionDelay(5 * time.Second)
		a, b := m.Join(annaBox), m.Join(bertBox)
		b.Handle("echo", echoHandler)
		s := mustDial(t, a, bertBox, "echo")
		s.Write([]byte("one"))
		read := func(n int) (string, error) {
			buf := make([]byte, n)
			_, err := io.ReadFull(s, buf)
			return string(buf), err
		}
		if got, err := read(3); got != "one" || err != nil {
			t.Fatalf("got %q, %v", got, err)
		}
		m.CutLink(annaBox, bertBox)
		s.Write([]byte("two"))
		s.SetReadDeadline(time.Now().Add(3 * time.Second))
		if _, err := read(3); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("while cut: got %v, want a deadline", err)
		}
		m.Heal()
		s.SetReadDeadline(time.Time{})
		if got, err := read(3); got != "two" || err != nil {
			t.Errorf("mended in time: got %q, %v", got, err)
		}
		m.CutLink(bertBox, annaBox)
		begin := time.Now()
		if _, err := read(1); !errors.Is(err, ErrStreamReset) || time.Since(begin) != 5*time.Second {
			t.Errorf("cut for good: got %v after %v, want ErrReset after 5 s", err, time.Since(begin))
		}
		begin = time.Now()
		if _, err := a.Dial(t.Context(), bertBox, "echo"); !errors.Is(err, ErrUnreachable) || time.Since(begin) != 5*time.Second {
			t.Errorf("dial while cut: got %v after %v", err, time.Since(begin))
		}
	})
}

func TestMemNetwork_ReleasesClosedStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		a, b := m.Join(annaBox), m.Join(bertBox)
		b.Handle("echo", echoHandler)
		for range 10 {
			s := mustDial(t, a, bertBox, "echo")
			s.Close()
			mustDial(t, a, bertBox, "echo").Reset()
		}
		synctest.Wait()
		if n := len(m.streams); n != 0 {
			t.Errorf("%d streams are remembered", n)
		}
	})
}

// TestMemNetwork_WorksInRealTime checks that the network also works in real time, which tests with
// real files need.
func TestMemNetwork_WorksInRealTime(t *testing.T) {
	m := NewMemNetwork(1)
	m.SetDefaultLink(LinkConfig{Latency: time.Millisecond})
	a, b := m.Join(annaBox), m.Join(bertBox)
	testNetworkConformance(t, a, annaBox, b, bertBox)
	m.Close()
}

func TestMemNetwork_Conformance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		m.SetDefaultLink(LinkConfig{Latency: 30 * time.Millisecond, Jitter: 10 * time.Millisecond})
		a, b := m.Join(annaBox), m.Join(bertBox)
		testNetworkConformance(t, a, annaBox, b, bertBox)
		m.Close()
	})
}

// testNetworkConformance is the conformance suite for [Network] implementations. The two boxes must
// be able to reach each other.
func testNetworkConformance(t *testing.T, a Network, aID ident.BoxID, b Network, bID ident.BoxID) {
	t.Helper()
	frames := make(chan []byte, 100)
	b.Receive(func(from ident.BoxID, frame []byte) {
		if from != aID {
			t.Errorf("frame of %s, want %s", from, aID)
		}
		frames <- frame
	})
	b.Handle("echo", func(ctx context.Context, from ident.BoxID, s Stream) {
		if from != aID {
			t.Errorf("stream of %s, want %s", from, aID)
		}
		echoHandler(ctx, from, s)
	})
	b.Handle("reset", func(_ context.Context, _ ident.BoxID, s Stream) { s.Reset() })
	b.Handle("silent", func(_ context.Context, _ ident.BoxID, s Stream) { io.Copy(io.Discard, s) })
	b.Handle("close", func(context.Context, ident.BoxID, Stream) {})

	largest := bytes.Repeat([]byte("x"), MaxFrameSize)
	a.Send(bID, largest)
	for _, want := range [][]byte{largest, {}, []byte("small")} {
		got := sendUntilReceived(t, a, bID, want, frames)
		if !bytes.Equal(got, want) {
			t.Errorf("a frame of %d bytes arrived with %d", len(want), len(got))
		}
	}
	testEcho(t, a, bID)
	testStreamErrors(t, a, bID)
}

// sendUntilReceived resends a frame until it arrives, because frames may be lost.
func sendUntilReceived(t *testing.T, n Network, to ident.BoxID, frame []byte, frames <-chan []byte) []byte {
	t.Helper()
	for range 600 {
		n.Send(to, frame)
		deadline := time.After(200 * time.Millisecond)
		for open := true; open; {
			select {
			case got := <-frames:
				if bytes.Equal(got, frame) {
					return got
				}
			case <-deadline:
				open = false
			}
		}
	}
	t.Fatalf("a frame of %d bytes never arrived", len(frame))
	return nil
}

func testEcho(t *testing.T, a Network, bID ident.BoxID) {
	s := mustDial(t, a, bID, "echo")
	defer s.Close()
	s.SetDeadline(time.Now().Add(2 * time.Minute))
	want := bytes.Repeat([]byte("redhen "), 300_000) // larger than a stream's window
	var wg sync.WaitGroup
	wg.Go(func() {
		if _, err := s.Write(want); err != nil {
			t.Error(err)
		}
		s.CloseWrite()
	})
	got, err := io.ReadAll(s)
	wg.Wait()
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d of %d bytes came back, %v", len(got), len(want), err)
	}
}

func testStreamErrors(t *testing.T, a Network, bID ident.BoxID) {
	read := func(service string, setup func(Stream)) error {
		s, err := a.Dial(t.Context(), bID, service)
		if err != nil {
			return err
		}
		defer s.Reset()
		s.SetDeadline(time.Now().Add(2 * time.Minute))
		s.Write([]byte("hello"))
		setup(s)
		_, err = s.Read(make([]byte, 1))
		return err
	}
	nothing := func(Stream) {}
	if err := read("reset", nothing); err == nil || err == io.EOF || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("reset: got %v", err)
	}
	if err := read("close", nothing); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("handler has returned: got %v, want an end", err)
	}
	if err := read("no such", nothing); err == nil || err == io.EOF || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("no such service: got %v", err)
	}
	if err := read("silent", func(s Stream) { s.SetReadDeadline(time.Now().Add(50 * time.Millisecond)) }); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("deadline: got %v", err)
	}
	if err := read("silent", func(s Stream) { time.AfterFunc(50*time.Millisecond, func() { s.Reset() }) }); err == nil || err == io.EOF {
		t.Errorf("own reset while reading: got %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := a.Dial(ctx, bID, "echo"); err == nil {
		t.Error("dial with an ended context: no error")
	}
}
