package chunksync

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
)

// withCourier has Anna's box, with 200 chunks of 1,000 bytes, and Bert's. bring sends them all at once.
func withCourier(t *testing.T, fn func(b *bench, bs [][]byte, hs []chunk.Hash, bring func(isNew bool) ([]error, time.Duration))) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, annas, berts)
		var rounds sync.WaitGroup
		defer b.Close()
		defer rounds.Wait()
		bs, hs := someChunks(200, 1000)
		b.fill(bs, annas)
		get := func(_ context.Context, h chunk.Hash) ([]byte, error) { return b.stores[annas].Get(h) }
		c := b.x[annas].Courier(get, func(round func(context.Context)) { rounds.Go(func() { round(t.Context()) }) })
		fn(b, bs, hs, func(isNew bool) ([]error, time.Duration) {
			errs, began := make([]error, len(hs)), time.Now()
			var all sync.WaitGroup
			for i, h := range hs {
				all.Go(func() { errs[i] = c.Bring(t.Context(), berts, Parcel{h, 1000, isNew}) })
			}
			all.Wait()
			return errs, time.Since(began)
		})
	})
}

func TestSmallChunksShareTheirRoundTrips(t *testing.T) {
	const trip = 40 * time.Millisecond
	for isNew, trips := range map[bool]time.Duration{true: 2, false: 4} { // some may miss the first rounds
		withCourier(t, func(b *bench, _ [][]byte, hs []chunk.Hash, bring func(bool) ([]error, time.Duration)) {
			there := b.stores[berts]
			there.fail = func(h chunk.Hash) error {
				if there.leases[h] == 0 {
					t.Error("a chunk is stored before it is leased")
				}
				return nil
			}
			if errs, took := bring(isNew); errors.Join(errs...) != nil || took > trips*trip+trip/2 {
				t.Errorf("new %v: after %v: %v", isNew, took, errors.Join(errs...))
			}
			there.hasAll(t, hs)
		})
	}
}

func TestWhatIsThereIsOnlyLeased(t *testing.T) {
	withCourier(t, func(b *bench, bs [][]byte, hs []chunk.Hash, bring func(bool) ([]error, time.Duration)) {
		b.fill(bs[1:], berts)
		errs, _ := bring(false)
		if _, puts := b.stores[berts].counts(); errors.Join(errs...) != nil || puts != 1 || len(b.stores[berts].leases) != len(hs) {
			t.Errorf("%d sent, %d leased: %v", puts, len(b.stores[berts].leases), errors.Join(errs...))
		}
	})
}

func TestAChunksTroubleIsItsOwn(t *testing.T) {
	withCourier(t, func(b *bench, _ [][]byte, hs []chunk.Hash, bring func(bool) ([]error, time.Duration)) {
		delete(b.stores[annas].chunks, hs[0])
		b.stores[berts].fail = func(h chunk.Hash) error { return map[chunk.Hash]error{hs[1]: chunk.ErrFull}[h] }
		errs, _ := bring(true)
		if !errors.Is(errs[0], chunk.ErrMissing) || !errors.Is(errs[1], ErrFull) || errors.Join(errs[2:]...) != nil {
			t.Errorf("%v; %v; the rest: %v", errs[0], errs[1], errors.Join(errs[2:]...))
		}
	})
}

// unleasing is a store that takes chunks, and promises nothing.
type unleasing struct{ *memory }

func (unleasing) LeaseTo(chunk.Holders, []chunk.Hash, int64) ([]bool, error) {
	return nil, chunk.ErrFull
}

func TestNoChunkCountsWithoutItsLease(t *testing.T) {
	withCourier(t, func(b *bench, _ [][]byte, _ []chunk.Hash, bring func(bool) ([]error, time.Duration)) {
		b.x[berts].cfg.Chunks = unleasing{b.stores[berts]}
		errs, _ := bring(true)
		for _, err := range errs {
			if !errors.Is(err, ErrFull) {
				t.Fatal(err)
			}
		}
	})
}

// older is the network of a box that has no rounds.
type older struct{ transport.Network }

func (o older) Handle(service string, fn func(context.Context, ident.BoxID, transport.Stream)) {
	if service != roundService {
		o.Network.Handle(service, fn)
	}
}

func TestAnOlderBoxGetsSmallChunksAsEver(t *testing.T) {
	withCourier(t, func(b *bench, _ [][]byte, hs []chunk.Hash, bring func(bool) ([]error, time.Duration)) {
		if _, err := New(Config{Net: older{b.Join(berts)}, Chunks: b.stores[berts]}); err != nil {
			t.Fatal(err)
		}
		if errs, _ := bring(true); errors.Join(errs...) != nil {
			t.Error(errors.Join(errs...))
		}
		b.stores[berts].hasAll(t, hs)
	})
}
