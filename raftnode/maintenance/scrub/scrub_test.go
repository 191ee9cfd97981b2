package scrub

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/wire"
	"redhen/raftnode/storage/chunk"
)

// fakeChunkStore is chunks of one size, some of them bad.
type fakeChunkStore struct {
	mu          sync.Mutex
	hashes      []chunk.Hash
	chunkSize   int64
	corrupt     map[chunk.Hash]bool
	verifyLog   []chunk.Hash // in the order of verifying
	userIOCount uint64
}

func newFakeChunkStore(n int, size int64) *fakeChunkStore {
	s := &fakeChunkStore{chunkSize: size, corrupt: map[chunk.Hash]bool{}}
	for i := range n {
		s.hashes = append(s.hashes, chunk.Sum(fmt.Append(nil, i)))
	}
	slices.SortFunc(s.hashes, chunk.Hash.Compare)
	return s
}

func (s *fakeChunkStore) AllAfter(h chunk.Hash) iter.Seq[chunk.Hash] {
	return func(yield func(chunk.Hash) bool) {
		for _, next := range s.hashes {
			if next.Compare(h) > 0 && !yield(next) {
				return
			}
		}
	}
}

func (s *fakeChunkStore) Verify(h chunk.Hash) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.verifyLog = append(s.verifyLog, h)
	if s.corrupt[h] {
		delete(s.corrupt, h)
		return 0, chunk.ErrDamaged
	}
	return s.chunkSize, nil
}

func (s *fakeChunkStore) Usage() (int, int64) {
	return len(s.hashes), s.chunkSize * int64(len(s.hashes))
}

func (s *fakeChunkStore) CachedUsage() (int, int64) { return s.Usage() }

func (s *fakeChunkStore) AccessCount() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.userIOCount
}

func (s *fakeChunkStore) verifiedHashes() []chunk.Hash {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.verifyLog)
}

// testScrubber is a Scrubber that runs.
type testScrubber struct {
	*Scrubber
	t                            *testing.T
	stop                         func()
	stateCheckCalls, repairCalls int
	unrepairedChunks             int
	clockSkew                    atomic.Int64 // of the clock on the wall, in nanoseconds
}

func startScrubber(t *testing.T, path string, s *fakeChunkStore) *testScrubber {
	t.Helper()
	b := &testScrubber{t: t}
	b.Scrubber = Open(Config{
		CheckpointPath: path, Chunks: s, Logger: slog.New(slog.DiscardHandler),
		VerifyStateFiles: func(context.Context) (int, int) { b.stateCheckCalls++; return 3, 1 },
		Repair:           func(context.Context) int { b.repairCalls++; return b.unrepairedChunks },
		Now:              func() time.Time { return time.Now().Add(time.Duration(b.clockSkew.Load())) },
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- b.Run(ctx) }()
	b.stop = func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	return b
}

// A round goes through everything once, slowly, and the next begins 30 days after it.
func TestScrubber_RunsOnSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeChunkStore(100, 1<<20)
		s.corrupt[s.hashes[40]] = true
		b := startScrubber(t, filepath.Join(t.TempDir(), "scrub"), s)
		defer b.stop()
		time.Sleep(11 * time.Minute)
		if got := len(s.verifiedHashes()); got < 5 || got > 20 {
			t.Errorf("%d read in a minute: at 256 kB/s it is about 14", got)
		}
		time.Sleep(time.Hour)
		last := b.Status().LastPass
		if want := (PassStats{StartedAt: last.StartedAt, FinishedAt: last.FinishedAt, ChunksRead: 100, BytesRead: 99 << 20, CorruptChunks: 1, StateFilesRead: 3, CorruptStateFiles: 1}); last != want || last.FinishedAt == 0 {
			t.Errorf("got %+v, want %+v", last, want)
		}
		if !slices.Equal(s.verifiedHashes(), s.hashes) {
			t.Errorf("%d were read, want each once", len(s.verifiedHashes()))
		}
		time.Sleep(29 * 24 * time.Hour)
		if got := len(s.verifiedHashes()); got != 100 {
			t.Errorf("%d read: the second round is early", got)
		}
		time.Sleep(24 * time.Hour)
		if got := len(s.verifiedHashes()); got != 200 || b.stateCheckCalls != 2 {
			t.Errorf("%d read, lists %d times", got, b.stateCheckCalls)
		}
	})
}

// A round goes on after a restart where it was, but for the last five minutes.
func TestScrubber_ResumesAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, path := newFakeChunkStore(200, 1<<20), filepath.Join(t.TempDir(), "scrub")
		b := startScrubber(t, path, s)
		time.Sleep(16 * time.Minute)
		crashed, err := os.ReadFile(path) // as a power cut would leave it
		if err != nil {
			t.Fatal(err)
		}
		b.stop()
		before := len(s.verifiedHashes())
		if err := os.WriteFile(path, crashed, 0o600); err != nil {
			t.Fatal(err)
		}
		b = startScrubber(t, path, s)
		defer b.stop()
		time.Sleep(2 * time.Hour)
		if again := len(s.verifiedHashes()) - 200; again < 0 || again > 90 || before < 20 || b.stateCheckCalls != 0 {
			t.Errorf("%d before the cut, %d read twice, lists %d times", before, again, b.stateCheckCalls)
		}
		if b.Status().LastPass.ChunksRead < 200 {
			t.Errorf("the round counts %d", b.Status().LastPass.ChunksRead)
		}
	})
}

// While people use the disk, a chunk waits for a calm moment, and not for ever.
func TestScrubber_YieldsToUserIO(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeChunkStore(1000, 1<<20)
		b := startScrubber(t, filepath.Join(t.TempDir(), "scrub"), s)
		defer b.stop()
		busy, end := context.WithCancel(t.Context())
		var users sync.WaitGroup
		defer users.Wait()
		defer end()
		users.Go(func() {
			for busy.Err() == nil {
				s.mu.Lock()
				s.userIOCount++
				s.mu.Unlock()
				time.Sleep(50 * time.Millisecond)
			}
		})
		time.Sleep(20 * time.Minute)
		if got := len(s.verifiedHashes()); got < 20 || got > 60 {
			t.Errorf("%d read in ten busy minutes, want about 43", got)
		}
	})
}

// Who asks gets a fresh round, fast, and hears where it is; the one on schedule ends with it.
func TestScrubNow_RunsNewFastPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeChunkStore(2000, 1<<20)
		b := startScrubber(t, filepath.Join(t.TempDir(), "scrub"), s)
		defer b.stop()
		time.Sleep(11 * time.Minute) // one on schedule is under way
		b.unrepairedChunks = 2
		begun, reportedBytes := time.Now(), int64(0)
		last, err := b.ScrubNow(t.Context(), func(st Status) {
			if st.TotalBytes != 2000<<20 || st.CurrentPass.BytesRead < reportedBytes {
				t.Errorf("told %+v", st)
			}
			reportedBytes = st.CurrentPass.BytesRead
		})
		if err != nil {
			t.Fatal(err)
		}
		if took := time.Since(begun); took > 2*time.Minute || reportedBytes == 0 {
			t.Errorf("took %v, told of %d bytes", took, reportedBytes)
		}
		if last.ChunksRead != 2000 || last.UnrepairedChunks != 2 || last.StartedAt < begun.UnixMilli() {
			t.Errorf("got %+v", last)
		}
		time.Sleep(24 * time.Hour)
		if b.Status().CurrentPass.StartedAt != 0 {
			t.Error("the one on schedule goes on")
		}
		var both sync.WaitGroup
		for range 2 {
			both.Go(func() {
				if last, err := b.ScrubNow(t.Context(), nil); err != nil || last.ChunksRead != 2000 {
					t.Errorf("two ask: %+v, %v", last, err)
				}
			})
		}
		both.Wait()
	})
}

// Who goes away leaves a round that goes on slowly.
func TestScrubNow_ContinuesSlowlyAfterCancel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeChunkStore(4000, 1<<20)
		b := startScrubber(t, filepath.Join(t.TempDir(), "scrub"), s)
		defer b.stop()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if _, err := b.ScrubNow(ctx, nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		fast := len(s.verifiedHashes())
		time.Sleep(time.Minute)
		if slow := len(s.verifiedHashes()) - fast; fast < 100 || slow < 5 || slow > 20 {
			t.Errorf("%d in ten seconds, then %d in a minute", fast, slow)
		}
	})
}

// A clock that jumps back by years makes the next round wait for a month at most.
func TestScrubber_ToleratesClockJumpingBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeChunkStore(10, 1<<20)
		b := startScrubber(t, filepath.Join(t.TempDir(), "scrub"), s)
		defer b.stop()
		time.Sleep(time.Hour)
		b.clockSkew.Store(int64(-5 * 365 * 24 * time.Hour))
		time.Sleep(32 * 24 * time.Hour)
		if got := len(s.verifiedHashes()); got != 20 {
			t.Errorf("%d read, want two rounds of 10", got)
		}
	})
}

// A large box is read faster than a small one, so that a round takes 20 days.
func TestScrubber_RaisesRateForLargeStore(t *testing.T) {
	s := &Scrubber{cfg: Config{Interval: DefaultInterval, ScheduledRate: DefaultScheduledRate, Chunks: &fakeChunkStore{hashes: make([]chunk.Hash, 4_000_000), chunkSize: 1 << 20}}}
	days := float64(4_000_000<<20) / float64(s.scheduledReadRate()) / (24 * 3600)
	if days < 19 || days > 21 {
		t.Errorf("4 TB take %.1f days", days)
	}
}

// FuzzPosition: whatever is in the file, nothing breaks, and what is read is what was written.
func FuzzPosition(f *testing.F) {
	f.Add([]byte{})
	f.Add(wire.MustMarshal(checkpoint{Status: Status{CurrentPass: PassStats{StartedAt: 5, BytesRead: 7}}, LastChunk: chunk.Hash{1}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := decodeCheckpoint(b)
		if err != nil {
			if p != (checkpoint{}) {
				t.Error("something was read all the same")
			}
			return
		}
		if again, err := decodeCheckpoint(wire.MustMarshal(p)); err != nil || again != p {
			t.Errorf("%+v became %+v, %v", p, again, err)
		}
	})
}
