package chunksync

import (
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest/seeded"
	"redhen/raftnode/storage/chunk"
)

func TestPush_SendsOnlyMissingChunks(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		bs, hs := makeChunks(10, 100_000)
		b.addChunks(bs, annaBox)
		b.addChunks(bs[:4], bertBox)
		if err := b.syncers[annaBox].Push(t.Context(), bertBox, append(hs, hs[7], hs[8])); err != nil {
			t.Fatal(err)
		}
		b.stores[bertBox].assertHasAll(t, hs)
		if _, puts := b.stores[bertBox].getAndPutCounts(); puts != 6 {
			t.Errorf("%d chunks were sent, want 6", puts)
		}
		for _, h := range hs {
			if left := b.stores[bertBox].leases[h] - time.Now().UnixMilli(); left < leaseDuration.Milliseconds()-10_000 {
				t.Errorf("the lease runs for %d ms", left)
			}
		}
	})
}

func TestPush_WithNoChunks(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox}, func(t *testing.T, b *testEnv) {
		if err := b.syncers[annaBox].Push(t.Context(), bertBox, nil); err != nil {
			t.Error(err)
		}
	})
}

func TestPush_SplitsLargeRequests(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		bs, hs := makeChunks(2*maxHashesPerRequest+10, 20)
		b.addChunks(bs, annaBox)
		if err := b.syncers[annaBox].Push(t.Context(), bertBox, hs); err != nil {
			t.Fatal(err)
		}
		b.stores[bertBox].assertHasAll(t, hs)
		have, err := b.syncers[annaBox].QueryAndLease(t.Context(), bertBox, append(hs, chunk.Sum([]byte("not there"))))
		if err != nil || len(have) != len(hs)+1 || have[len(hs)] || !have[0] || !have[len(hs)-1] {
			t.Errorf("have: %d answers, %v", len(have), err)
		}
	})
}

// TestPush_FailsIfAnyChunkIsNotStored checks the rule on which durability depends: a push returns
// nil only if every chunk was confirmed.
func TestPush_FailsIfAnyChunkIsNotStored(t *testing.T) {
	for name, tt := range map[string]struct{ err, want error }{
		"full":    {chunk.ErrDiskFull, ErrPeerDiskFull},
		"stopped": {chunk.ErrStopped, ErrPeerFailed},
		"changed": {chunk.ErrInvalidContent, ErrContentMismatch},
	} {
		t.Run(name, func(t *testing.T) {
			runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
				bs, hs := makeChunks(9, 10_000)
				b.addChunks(bs, annaBox)
				b.stores[bertBox].putError = func(h chunk.Hash) error {
					if h == hs[5] {
						return tt.err
					}
					return nil
				}
				if err := b.syncers[annaBox].Push(t.Context(), bertBox, hs); !errors.Is(err, tt.want) {
					t.Errorf("got %v, want %v", err, tt.want)
				}
			})
		})
	}
}

func TestPush_FailsFastOnMissingLocalChunk(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		bs, hs := makeChunks(5, 10_000)
		b.addChunks(bs[:4], annaBox)
		begin := time.Now()
		if err := b.syncers[annaBox].Push(t.Context(), bertBox, hs); !errors.Is(err, chunk.ErrMissing) {
			t.Errorf("got %v, want ErrMissing", err)
		}
		if time.Since(begin) > time.Second {
			t.Error("what cannot work was tried again")
		}
	})
}

func TestPush_ResumesAfterOutage(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		bs, hs := makeChunks(30, 200_000)
		b.addChunks(bs, annaBox)
		b.SetUploadRate(annaBox, 1<<20)
		b.stores[bertBox].onPut = func(n int) {
			if n%4 == 0 && n < 30 {
				b.CutLink(annaBox, bertBox)
				time.AfterFunc(2*time.Second, b.Heal)
			}
		}
		if err := b.syncers[annaBox].Push(t.Context(), bertBox, hs); err != nil {
			t.Fatal(err)
		}
		b.stores[bertBox].assertHasAll(t, hs)
		if sent := b.Traffic(annaBox, bertBox).StreamBytes; sent > 30*200_000+8*maxChunksInFlight*200_000 {
			t.Errorf("%d bytes were sent for 6,000,000", sent)
		}
	})
}

func TestPush_SurvivesReceiverRestart(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		bs, hs := makeChunks(30, 200_000)
		b.addChunks(bs, annaBox)
		b.SetUploadRate(annaBox, 1<<20)
		var once sync.Once
		b.stores[bertBox].onPut = func(n int) {
			if n == 12 {
				once.Do(func() {
					b.Leave(bertBox)
					time.AfterFunc(3*time.Second, func() { b.startBox(bertBox) })
				})
			}
		}
		if err := b.syncers[annaBox].Push(t.Context(), bertBox, hs); err != nil {
			t.Fatal(err)
		}
		b.stores[bertBox].assertHasAll(t, hs)
	})
}

func TestPush_FailsFastIfUnreachable(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		bs, hs := makeChunks(3, 1000)
		b.addChunks(bs, annaBox)
		b.Partition([]ident.BoxID{annaBox})
		begin := time.Now()
		err := b.syncers[annaBox].Push(t.Context(), bertBox, hs)
		if !errors.Is(err, transport.ErrUnreachable) || time.Since(begin) > 10*time.Second {
			t.Errorf("got %v after %v, want ErrUnreachable soon", err, time.Since(begin))
		}
	})
}

// TestPush_DetectsStall checks that a link that silently drops everything is detected by the lack
// of progress.
func TestPush_DetectsStall(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		bs, hs := makeChunks(20, chunk.MaxSize)
		b.addChunks(bs, annaBox)
		b.SetUploadRate(annaBox, 1<<20)
		b.SetFailureDetectionDelay(time.Hour)
		time.AfterFunc(5*time.Second, func() { b.CutLink(bertBox, annaBox) })
		begin := time.Now()
		ctx := t.Context()
		err := b.syncers[annaBox].Push(ctx, bertBox, hs)
		// The dials that follow the first stall also end after the stall timeout.
		if !errors.Is(err, ErrStalled) && !errors.Is(err, transport.ErrUnreachable) {
			t.Errorf("got %v, want ErrStalled or ErrUnreachable", err)
		}
		if took := time.Since(begin); took > 5*time.Second+6*defaultStallTimeout {
			t.Errorf("it took %v", took)
		}
	})
}

// TestPush_ToleratesSlowLink checks that a slow link does not count as stalled. At 20 KiB/s one
// chunk takes longer than the stall timeout.
func TestPush_ToleratesSlowLink(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		bs, hs := makeChunks(6, chunk.MaxSize)
		b.addChunks(bs, annaBox)
		b.SetUploadRate(annaBox, 20<<10)
		if err := b.syncers[annaBox].Push(t.Context(), bertBox, hs); err != nil {
			t.Fatal(err)
		}
		b.stores[bertBox].assertHasAll(t, hs)
		if sent := b.Traffic(annaBox, bertBox).StreamBytes; sent > 6*chunk.MaxSize+10_000 {
			t.Errorf("%d bytes were sent for 6 MiB", sent)
		}
	})
}

// TestPush_BoundsMemoryUse checks that neither side holds more than maxChunksInFlight chunks in
// memory when the receiver's disk is slow.
func TestPush_BoundsMemoryUse(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		bs, hs := makeChunks(40, 100_000)
		b.addChunks(bs, annaBox)
		to := b.stores[bertBox]
		to.putDelay = 3 * time.Second
		to.onPut = func(int) {
			read, _ := b.stores[annaBox].getAndPutCounts()
			to.mu.Lock()
			defer to.mu.Unlock()
			if stored := to.puts - to.activePuts; read > stored+maxChunksInFlight {
				t.Errorf("%d chunks were read while %d are stored", read, stored)
			}
		}
		if err := b.syncers[annaBox].Push(t.Context(), bertBox, hs); err != nil {
			t.Fatal(err)
		}
		if to.maxActivePuts != maxChunksInFlight {
			t.Errorf("%d chunks were stored at a time, want %d", to.maxActivePuts, maxChunksInFlight)
		}
	})
}

// TestServePut_AppliesBackpressure checks that a sender that does not wait for acknowledgements
// cannot make the receiver use more memory.
func TestServePut_AppliesBackpressure(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		b.stores[bertBox].putDelay = time.Second
		f, err := b.syncers[annaBox].dial(t.Context(), bertBox, putService)
		if err != nil {
			t.Fatal(err)
		}
		bs, hs := makeChunks(20, 1000)
		for i, h := range hs {
			if err := f.writeMessage(chunkHeader{Hash: h, Size: 1000}, bs[i]...); err != nil {
				t.Fatal(err)
			}
		}
		f.stream.CloseWrite()
		for range hs {
			var a response
			if err := f.readMessage(&a); err != nil || a.Code != codeOK {
				t.Fatalf("code %d, %v", a.Code, err)
			}
		}
		f.close(nil)
		if most := b.stores[bertBox].maxActivePuts; most != maxChunksInFlight {
			t.Errorf("%d chunks were in memory at a time, want %d", most, maxChunksInFlight)
		}
	})
}

// TestPush_WaitsForStoreSlot checks that a sender that waits for memory on the receiver gets
// keepalives and does not time out.
func TestPush_WaitsForStoreSlot(t *testing.T) {
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		bs, hs := makeChunks(3, 1000)
		b.addChunks(bs, annaBox)
		for range maxBufferedChunks {
			b.syncers[bertBox].bufferedChunkSlots <- struct{}{}
		}
		time.AfterFunc(4*defaultStallTimeout, func() {
			for range maxBufferedChunks {
				<-b.syncers[bertBox].bufferedChunkSlots
			}
		})
		if err := b.syncers[annaBox].Push(t.Context(), bertBox, hs); err != nil {
			t.Fatal(err)
		}
		if n := b.Traffic(annaBox, bertBox).StreamCount; n != 2 {
			t.Errorf("%d streams, want one question and one put", n)
		}
	})
}

// TestServePut_SharesStoreSlotsAmongSenders checks that all senders together occupy at most
// maxBufferedChunks chunks of memory, and that all of them succeed.
func TestServePut_SharesStoreSlotsAmongSenders(t *testing.T) {
	boxes := []ident.BoxID{annaBox, "p1", "p2", "p3", "p4", "p5", "p6", "p7"}
	runWithBoxes(t, boxes, func(t *testing.T, b *testEnv) {
		b.stores[annaBox].putDelay = 20 * time.Second
		var wg sync.WaitGroup
		for i, box := range boxes[1:] {
			bs, hs := makeChunks(8, 1000+i)
			b.addChunks(bs, box)
			wg.Go(func() {
				if err := b.syncers[box].Push(t.Context(), annaBox, hs); err != nil {
					t.Errorf("%s: %v", box, err)
				}
				b.stores[annaBox].assertHasAll(t, hs)
			})
		}
		wg.Wait()
		if most := b.stores[annaBox].maxActivePuts; most != maxBufferedChunks {
			t.Errorf("%d chunks were in memory at a time, want %d", most, maxBufferedChunks)
		}
	})
}

func TestPush_RejectsInvalidAcks(t *testing.T) {
	bs, hs := makeChunks(2, 1000)
	for name, answers := range map[string][]response{
		"of another chunk": {{Code: codeOK, Hash: chunk.Sum([]byte("?"))}},
		"twice the same":   {{Code: codeOK, Hash: chunk.Hash{}}, {Code: codeOK, Hash: chunk.Hash{}}},
		"of no meaning":    {{Code: 99}},
		"none":             nil,
		"zero":             {{}},
	} {
		t.Run(name, func(t *testing.T) {
			runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
				b.addChunks(bs, annaBox)
				b.syncers[bertBox].registerService(putService, func(_ contextAlias, _ ident.BoxID, f *watchedStream) error {
					var first chunkHeader
					if err := f.readMessage(&first); err != nil {
						return err
					}
					for _, a := range answers {
						if a.Code == codeOK && a.Hash.IsZero() {
							a.Hash = first.Hash
						}
						f.writeMessage(a)
					}
					return f.readBytes(make([]byte, first.Size), nil)
				})
				if err := b.syncers[annaBox].Push(t.Context(), bertBox, hs); err == nil {
					t.Error("believed")
				}
			})
		})
	}
}

// TestPush_SurvivesRandomFaults checks under random outages and restarts that all chunks have
// arrived whenever a push returns nil.
func TestPush_SurvivesRandomFaults(t *testing.T) {
	if !seeded.Deterministic && !testtier.Night {
		t.Skip(`random stories run in "make seeds" and "make night-stories"`)
	}
	for seed := range uint64(20) {
		seeded.Run(t, seed, func(t *testing.T) {
			b := newTestEnv(t, annaBox, bertBox)
			defer b.Close()
			rng := rand.New(rand.NewPCG(seed, 1))
			bs, hs := makeChunks(40, 100_000)
			b.addChunks(bs, annaBox)
			b.SetUploadRate(annaBox, 200_000)
			b.SetFailureDetectionDelay(time.Duration(rng.IntN(4)) * time.Second)
			b.stores[bertBox].putDelay = time.Duration(rng.IntN(300)) * time.Millisecond
			stop := make(chan struct{})
			var wg sync.WaitGroup
			wg.Go(func() {
				for {
					select {
					case <-stop:
						return
					case <-time.After(time.Duration(rng.IntN(8000)) * time.Millisecond):
					}
					switch rng.IntN(4) {
					case 0:
						b.CutLink(annaBox, bertBox)
					case 1:
						b.CutLink(bertBox, annaBox)
					case 2:
						b.startBox(bertBox)
					}
					time.Sleep(time.Duration(rng.IntN(3000)) * time.Millisecond)
					b.Heal()
				}
			})
			done := false
			for range 50 {
				if err := b.syncers[annaBox].Push(t.Context(), bertBox, hs); err == nil {
					done = true
					b.stores[bertBox].assertHasAll(t, hs)
					break
				}
			}
			close(stop)
			wg.Wait()
			if !done {
				t.Errorf("seed %d: never arrived", seed)
			}
		})
	}
}
