package upload

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

const ada = ident.AccountID("00000000000000aa")

// shelf is a store that remembers what it was given.
type shelf struct {
	fail error
	lost bool // what was kept cannot be read

	mu       sync.Mutex // guards what follows
	got      string
	keeps    func() error // of the last Keep: nil while it is wanted
	expected int64
}

// text is what got a name.
func (s *shelf) text() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.got
}

func (s *shelf) Keep(ctx context.Context, r io.Reader) (manifest.Content, error) {
	s.mu.Lock()
	s.keeps, s.expected = ctx.Err, space.Expected(r)
	s.mu.Unlock()
	if s.fail != nil {
		return manifest.Content{}, s.fail
	}
	return manifest.Build(ctx, r, nil) // short texts need no chunk
}

func (s *shelf) Kept(_ context.Context, c manifest.Content) io.ReadCloser {
	if s.lost {
		return io.NopCloser(iotest.ErrReader(space.ErrOwed))
	}
	return io.NopCloser(bytes.NewReader(c.Inline))
}

func (s *shelf) Name(_ context.Context, c manifest.Content) (space.Answer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got = string(c.Inline)
	return space.Answer{Kept: 2}, nil
}

func file(size int) File { return File{Owner: ada, Space: "ada", Path: "/film.mp4", Size: int64(size)} }

func begin(t *testing.T, u *Uploads, f File, s *shelf) string {
	t.Helper()
	id, at, err := u.Begin(t.Context(), f, s)
	if err != nil || at != 0 {
		t.Fatalf("begin: %d, %v", at, err)
	}
	return id
}

func TestTheStoreKeepsAHalfUntilItIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u, s := New(nil), &shelf{}
		id := begin(t, u, file(10), s)
		send(t, u, id, 0, "hello")
		u.byID[id].giveWay()
		synctest.Wait()
		if s.keeps() != nil || s.expected != 10 {
			t.Errorf("after it gave way: %v, %d bytes expected", s.keeps(), s.expected)
		}
		if err := u.Stop(ada, id); err != nil || s.keeps() == nil {
			t.Errorf("given up (%v), and kept still", err)
		}
	})
}

func TestPieces(t *testing.T) {
	u, s := New(nil), &shelf{}
	id := begin(t, u, file(10), s)
	if st, err := u.Piece(t.Context(), ada, id, 0, strings.NewReader("hello")); err != nil || st.At != 5 || st.Done {
		t.Fatalf("%+v, %v", st, err)
	}
	if st, err := u.Look(ada, id); err != nil || st.At != 5 || st.Done {
		t.Errorf("%+v, %v", st, err)
	}
	for _, from := range []int64{0, 4, 6, -1} {
		if st, err := u.Piece(t.Context(), ada, id, from, strings.NewReader("xx")); !errors.Is(err, ErrElsewhere) || st.At != 5 {
			t.Errorf("a piece from %d: %+v, %v", from, st, err)
		}
	}
	st, err := u.Piece(t.Context(), ada, id, 5, strings.NewReader(" hens"))
	if err != nil || !st.Done || st.Answer.Kept != 2 || s.text() != "hello hens" {
		t.Fatalf("%+v, %v: %q", st, err, s.text())
	}
	if st, err := u.Piece(t.Context(), ada, id, 5, strings.NewReader(" hens")); err != nil || !st.Done {
		t.Errorf("the last piece again, whose answer was lost: %+v, %v", st, err)
	}
}

// TestItGoesOnWhereItBroke: what arrived before the line broke is not sent again.
func TestItGoesOnWhereItBroke(t *testing.T) {
	u, s := New(nil), &shelf{}
	id := begin(t, u, file(10), s)
	broken := io.MultiReader(strings.NewReader("hel"), iotest.ErrReader(io.ErrUnexpectedEOF))
	if st, err := u.Piece(t.Context(), ada, id, 0, broken); !errors.Is(err, space.ErrCut) || st.At != 3 {
		t.Fatalf("%+v, %v", st, err)
	}
	again, at, err := u.Begin(t.Context(), file(10), s) // the page was loaded anew
	if err != nil || again != id || at != 3 {
		t.Fatalf("%s at %d, %v", again, at, err)
	}
	if st, err := u.Piece(t.Context(), ada, id, at, strings.NewReader("lo hens")); err != nil || !st.Done || s.text() != "hello hens" {
		t.Errorf("%+v, %v: %q", st, err, s.text())
	}
	if other, at, err := u.Begin(t.Context(), file(10), s); err != nil || other == id || at != 0 {
		t.Errorf("a finished file is sent again: %s at %d, %v", other, at, err)
	}
}

func TestAnEmptyFile(t *testing.T) {
	u, s := New(nil), &shelf{}
	id := begin(t, u, file(0), s)
	if st, err := u.Piece(t.Context(), ada, id, 0, strings.NewReader("")); err != nil || !st.Done {
		t.Errorf("%+v, %v", st, err)
	}
}

func TestMoreThanAnnouncedIsNothing(t *testing.T) {
	u, s := New(nil), &shelf{}
	id := begin(t, u, file(3), s)
	if _, err := u.Piece(t.Context(), ada, id, 0, strings.NewReader("hello")); !errors.Is(err, space.ErrCut) {
		t.Errorf("%v", err)
	}
	if st, err := u.Look(ada, id); st.Done || s.text() != "" {
		t.Errorf("%+v, %v, %q", st, err, s.text())
	}
}

// TestTheStoresWord: a full disk is told to whoever sends.
func TestTheStoresWord(t *testing.T) {
	u, s := New(nil), &shelf{fail: space.ErrFull}
	id := begin(t, u, file(5), s)
	if _, err := u.Piece(t.Context(), ada, id, 0, strings.NewReader("hello")); !errors.Is(err, space.ErrFull) {
		t.Errorf("%v", err)
	}
}

func TestNobodyElses(t *testing.T) {
	u, s := New(nil), &shelf{}
	id := begin(t, u, file(5), s)
	if _, err := u.Piece(t.Context(), "ben", id, 0, strings.NewReader("hello")); !errors.Is(err, ErrUnknown) {
		t.Errorf("%v", err)
	}
	if err := u.Stop("ben", id); !errors.Is(err, ErrUnknown) {
		t.Errorf("%v", err)
	}
	if err := u.Stop(ada, id); err != nil {
		t.Error(err)
	}
	if _, err := u.Look(ada, id); !errors.Is(err, ErrUnknown) || s.text() != "" {
		t.Errorf("%v, %q", err, s.text())
	}
}

// send sends a part of a file.
func send(t *testing.T, u *Uploads, id string, from int64, text string) State {
	t.Helper()
	st, err := u.Piece(t.Context(), ada, id, from, strings.NewReader(text))
	if err != nil {
		t.Fatalf("piece from %d: %v", from, err)
	}
	return st
}

// Rule: who left an upload keeps nobody from the next one, and goes on where it was.
func TestWhatWasLeftGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u, first := New(nil), &shelf{}
		left := begin(t, u, file(10), first)
		send(t, u, left, 0, "hello")
		for i := range 3 * MaxOpen {
			send(t, u, begin(t, u, file(i+11), &shelf{}), 0, "part")
		}
		s := &shelf{}
		if st := send(t, u, begin(t, u, file(4), s), 0, "dear"); !st.Done || s.text() != "dear" {
			t.Errorf("after %d that were left: %+v", 3*MaxOpen, st)
		}
		if _, full := u.crowded("ben"); full {
			t.Error("one person has the places of all")
		}
		if st := send(t, u, left, 5, " hens"); !st.Done || first.text() != "hello hens" {
			t.Errorf("it goes on: %+v, %q", st, first.text())
		}
		u.Close()
	})
}

// Rule: what gave way and is gone from the disk begins anew, by itself.
func TestWhatIsGoneBeginsAnew(t *testing.T) {
	u, s := New(nil), &shelf{lost: true}
	id := begin(t, u, file(10), s)
	send(t, u, id, 0, "hello")
	if e, _ := u.find(ada, id); !e.giveWay() {
		t.Fatal("it stays")
	}
	if st, err := u.Piece(t.Context(), ada, id, 5, strings.NewReader(" hens")); !errors.Is(err, ErrElsewhere) || st.At != 0 {
		t.Errorf("%+v, %v", st, err)
	}
	if st := send(t, u, id, 0, "hello hens"); !st.Done || s.text() != "hello hens" {
		t.Errorf("%+v, %q", st, s.text())
	}
}

// Rule: photos that are alike in name, size and time are as many as they are.
func TestTheSameNameIsNotTheSameFile(t *testing.T) {
	u := New(nil)
	one, two := file(5), file(5)
	one.Key, two.Key = "1", "2"
	if begin(t, u, one, &shelf{}) == begin(t, u, two, &shelf{}) {
		t.Error("two photos are one upload")
	}
}

// Rule: those that are being sent are bounded, and what nobody goes on with is forgotten.
func TestNotTooMany(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := New(nil)
		var sending sync.WaitGroup
		for i := range MaxPerson {
			id := begin(t, u, file(i+1000), &shelf{})
			sending.Go(func() { u.Piece(t.Context(), ada, id, 0, io.LimitReader(slow{}, 1000)) })
		}
		synctest.Wait()
		id := begin(t, u, file(99), &shelf{})
		if _, err := u.Piece(t.Context(), ada, id, 0, strings.NewReader("x")); !errors.Is(err, ErrBusy) {
			t.Errorf("while %d are being sent: %v", MaxPerson, err)
		}
		sending.Wait()
		time.Sleep(Patience + time.Minute)
		begin(t, u, file(98), &shelf{})
		if n := len(u.byID); n != 1 {
			t.Errorf("%d are remembered", n)
		}
		u.Close()
	})
}

// slow is a phone with a thin line.
type slow struct{}

func (slow) Read(b []byte) (int, error) {
	time.Sleep(Idle / 5) // of the test's own time
	b[0] = 'x'
	return 1, nil
}

// TestFinishedOnesAreForgotten: the outcome is there for a while.
func TestFinishedOnesAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := New(nil)
		id := begin(t, u, file(1), &shelf{})
		if st, err := u.Piece(t.Context(), ada, id, 0, strings.NewReader("x")); err != nil || !st.Done {
			t.Fatalf("%+v, %v", st, err)
		}
		time.Sleep(kept / 2)
		if st, err := u.Look(ada, id); err != nil || !st.Done {
			t.Errorf("%+v, %v", st, err)
		}
		time.Sleep(kept)
		if err := u.Stop(ada, begin(t, u, file(2), &shelf{})); err != nil {
			t.Error(err)
		}
		if _, err := u.Look(ada, id); !errors.Is(err, ErrUnknown) {
			t.Errorf("%v", err)
		}
	})
}
