package quota

import (
	"bytes"
	"errors"
	"math"
	"sync"
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

const (
	keeper, ben, cleo ident.AccountID = "k", "b", "c"
	unit                              = chunk.Size / 4
)

// box has a disk of 100 units.
type box struct {
	*testing.T
	*Ledger
	terms Terms
}

func newBox(t *testing.T, terms Terms) *box {
	var store *chunk.Store
	store, err := chunk.Open(chunk.Config{Dir: t.TempDir(), Room: func() (int64, error) {
		_, used := store.Usage()
		return 100*unit - used, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	store.Usage()
	terms.Keeper = keeper
	b := &box{t, New(store), terms}
	b.Close(terms, nil)
	return b
}

func data(who ident.AccountID, i, units int) []byte {
	return bytes.Repeat([]byte{who[0], byte(i)}, units*unit/2)
}

func (b *box) put(who ident.AccountID, i, units int) error {
	_, err := b.chunks.Through(func(h chunk.Hash, n int64) (func(bool), error) {
		return b.Admit(b.Context(), b.terms, who, h, n)
	}).Put(data(who, i, units))
	return err
}

// fills returns how many chunks of so many units are taken, and why no more.
func (b *box) fills(who ident.AccountID, units int) (n int, err error) {
	for ; ; n++ {
		if err := b.put(who, n, units); err != nil {
			return n, err
		}
	}
}

func (b *box) count(who ident.AccountID, chunks int) {
	err := b.Count(who, func(tell func(chunk.Hash)) (int64, error) {
		for i := range 2 * chunks {
			tell(chunk.Sum(data(who, i/2, 1)))
		}
		return 0, nil
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Close(b.terms, []ident.AccountID{who})
}

func TestTheLastTenthIsTheKeepers(t *testing.T) {
	b := newBox(t, Terms{Part: 10})
	if n, err := b.fills(ben, 3); n != 30 || !errors.Is(err, ErrKeepersPart) {
		t.Errorf("a friend: %d, %v", n, err)
	}
	if err := b.Left(b.terms, ben).Spare(11 * unit); !errors.Is(err, chunk.ErrFull) || errors.Is(err, ErrKeepersPart) {
		t.Errorf("what the keeper's part could not take either: %v", err)
	}
	if n, err := b.fills(keeper, 1); n != 10 || !errors.Is(err, chunk.ErrFull) {
		t.Errorf("the keeper: %d, %v", n, err)
	}
	if err := b.Left(b.terms, ben).Spare(math.MaxInt64); !errors.Is(err, chunk.ErrFull) || errors.Is(err, ErrKeepersPart) {
		t.Errorf("a disk that is full for all: %v", err)
	}
}

func TestWhatIsGivenBoundsAllButTheKeeper(t *testing.T) {
	b := newBox(t, Terms{Given: 5 * unit, Confirmed: true, Room: map[ident.AccountID]int64{ben: 2 * unit}})
	for i := range 6 {
		if err := b.put(keeper, i, 1); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := b.fills(ben, 1); n != 2 || !errors.Is(err, ErrGiven) {
		t.Errorf("with a room of their own: %d, %v", n, err)
	}
	if n, err := b.fills(cleo, 1); n != 3 || !errors.Is(err, ErrGiven) {
		t.Errorf("without: %d, %v", n, err)
	}
	if b.count(ben, 2); b.has(ben) != 2*unit {
		t.Errorf("what is named twice, and was loose: %d bytes", b.has(ben))
	}
}

func TestWritersSideBySideFillTheRoomExactly(t *testing.T) {
	b := newBox(t, Terms{Given: 5 * unit, Confirmed: true})
	var all sync.WaitGroup
	for i := range 12 {
		all.Go(func() { _ = b.put(ben, i, 1) })
	}
	all.Wait()
	if n, _ := b.chunks.Usage(); n != 5 {
		t.Errorf("%d chunks", n)
	}
}

func TestAFigureFromBefore(t *testing.T) {
	for given, holds := range map[int64]bool{2 * unit: false, 3 * unit: true} {
		b := newBox(t, Terms{})
		for i := range 3 {
			_ = b.put(ben, i, 1)
		}
		b.terms.Given = given
		b.count(ben, 3)
		if use, _ := b.Use(b.terms); use.Unconfirmed == holds || (b.put(ben, 9, 1) != nil) != holds {
			t.Errorf("%d given: %+v", given, use)
		}
		if b.terms.Confirmed = true; b.put(ben, 10, 1) == nil {
			t.Errorf("%d given and confirmed: more is taken", given)
		}
	}
}
