package upload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/files/space"
	"redhen/raftnode/storage/manifest"
)

const trip = 100 * time.Millisecond

// far is a store whose names take a round trip.
type far struct {
	shelf

	mu         sync.Mutex // guards what follows
	named      []string
	open, most int
}

func (f *far) Name(ctx context.Context, c manifest.Content) (space.Answer, error) {
	f.mu.Lock()
	f.open++
	f.most = max(f.most, f.open)
	f.mu.Unlock()
	time.Sleep(trip)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.open--
	if string(c.Inline) == "no" {
		return space.Answer{}, space.ErrFull
	}
	f.named = append(f.named, string(c.Inline))
	return space.Answer{Kept: 2}, ctx.Err()
}

// members returns n of two bytes each, and those bytes.
func members(n int, store Store) (ms []Member, body string) {
	for i := range n {
		ms, body = append(ms, Member{i, 2, fmt.Sprint(i), store}), body+fmt.Sprintf("%02x", i)
	}
	return ms, body
}

func TestABundleTakesOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms, body := members(100, &far{})
		began := time.Now()
		got, err := New(nil).Bundle(t.Context(), ada, "k", ms, strings.NewReader("no"+body[2:]))
		if err != nil || len(got) != 100 || time.Since(began) != trip {
			t.Fatalf("%d outcomes after %v, %v", len(got), time.Since(began), err)
		}
		if !errors.Is(got[0].Err, space.ErrFull) || got[1].Err != nil || got[1].Answer.Kept != 2 {
			t.Errorf("%+v and %+v; want each its own", got[0], got[1])
		}
	})
}

// The line breaks within a file, and the next try comes while the first ones still wait for the other houses.
func TestABundleThatBreaksOffStoresNothingTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u, store := New(nil), &far{}
		ms, body := members(10, store)
		gone, leave := context.WithTimeout(t.Context(), trip/2)
		defer leave()
		if _, err := u.Bundle(gone, ada, "k", ms, strings.NewReader(body[:9])); !errors.Is(err, space.ErrCut) {
			t.Fatal(err)
		}
		if got, err := u.Bundle(t.Context(), ada, "k", nil, nil); len(got) != 4 || err != nil {
			t.Errorf("%d have arrived, %v; want the 4 that came whole", len(got), err)
		}
		if got := u.Arrived(t.Context(), "somebody else", "k"); got != nil {
			t.Errorf("somebody else hears of %d", len(got))
		}
		got, err := u.Bundle(t.Context(), ada, "k", ms, strings.NewReader(body))
		if slices.Sort(store.named); err != nil || len(got) != 10 || strings.Join(store.named, "") != body {
			t.Errorf("%d outcomes, %v; stored: %q", len(got), err, store.named)
		}
		other := []Member{{0, 2, "another file under the same number", store}}
		if _, err := u.Bundle(t.Context(), ada, "k", other, strings.NewReader("zz")); err != nil || !slices.Contains(store.named, "zz") {
			t.Errorf("%v; stored: %q", err, store.named)
		}
	})
}

func TestFilesOfOneNameKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, crowd, told := &far{}, New(nil).Crowd(), ""
		for _, text := range []string{"a", "A", "b", "a"} {
			crowd.Add(t.Context(), Coming{text, store, func(space.Answer, error) { told += text }}, strings.NewReader(text))
		}
		crowd.Wait()
		if named := strings.ReplaceAll(strings.Join(store.named, ""), "b", ""); told != "aAba" || named != "aAa" || store.most != 2 {
			t.Errorf("told %q, named %q, %d at once", told, named, store.most)
		}
	})
}

func TestBundlesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u, store := New(nil), &far{}
		for _, m := range []Member{{N: -1}, {N: MaxBundle}, {Size: -1}, {Size: Small + 1}} {
			if _, err := u.Bundle(t.Context(), ada, "k", []Member{m}, nil); !errors.Is(err, ErrNoBundle) {
				t.Errorf("%+v: %v", m, err)
			}
		}
		ms, body := members(MaxBundle, store)
		for i := range ms {
			ms[i].Name += strings.Repeat("n", 8<<10)
		}
		for i := range MaxPerson {
			go u.Bundle(t.Context(), ada, fmt.Sprint(i), ms, strings.NewReader(body))
		}
		synctest.Wait()
		if _, err := u.Bundle(t.Context(), ada, "more", nil, nil); !errors.Is(err, ErrBusy) {
			t.Errorf("one too many: %v", err)
		}
		time.Sleep(time.Minute)
		known := 0
		for i := range MaxPerson {
			known += len(u.Arrived(t.Context(), ada, fmt.Sprint(i)))
		}
		if store.most > crowdBytes/crowdLeast || len(store.named) != MaxPerson*MaxBundle || known == 0 || known<<13 > bundleBytes {
			t.Errorf("%d at once, %d stored, %d remembered", store.most, len(store.named), known)
		}
	})
}

func TestCloseEndsABundle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u, store := New(nil), &far{}
		ms, body := members(3, store)
		go u.Bundle(t.Context(), ada, "k", ms, strings.NewReader(body))
		synctest.Wait()
		u.Close()
		if _, err := u.Bundle(t.Context(), ada, "k", nil, io.MultiReader()); store.open > 0 || store.keeps() == nil || !errors.Is(err, ErrBusy) {
			t.Errorf("%d are still being stored; the next: %v", store.open, err)
		}
	})
}
