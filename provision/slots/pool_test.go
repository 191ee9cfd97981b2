package slots

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// fill takes units until the pool refuses, and returns how many it got.
func fill(p *Pool, client func(i int) Client) (n int) {
	for ; ; n++ {
		if _, ok := p.TryAcquire(client(n)); !ok {
			return n
		}
	}
}

func visitor(address, target any) Client {
	return Client{Visitor: fmt.Sprint(address), Target: fmt.Sprint(target), IsAnonymous: true}
}

func TestPool_NoFloodTakesEverything(t *testing.T) {
	for _, c := range []struct {
		name  string
		flood func(i int) Client
		want  int
		other Client // still gets a unit
	}{
		{"one visitor at a link", func(int) Client { return visitor("a", "x") }, 72, visitor("b", "x")},
		{"a neighbour at the same address", func(int) Client { return visitor("a", "x") }, 72, visitor("a", "y")},
		{"many visitors at a link", func(i int) Client { return visitor(i, "x") }, 96, visitor(0, "y")},
		{"one visitor at many links", func(i int) Client { return visitor("a", i) }, 108, visitor("b", 0)},
		{"the links of a bucket", func(i int) Client { return Client{fmt.Sprint(i), true, fmt.Sprint(i), "g"} }, 108, visitor(0, 0)},
		{"everybody everywhere", func(i int) Client { return visitor(i, i) }, 144, Client{Visitor: "ada", Target: "0"}},
		{"a user", func(int) Client { return Client{Visitor: "ada"} }, 144, Client{Visitor: "ben"}},
		{"a user at a service", func(int) Client { return Client{Visitor: "ada", Target: "x"} }, 96, Client{Visitor: "ben", Target: "x"}},
	} {
		p := NewPool(192, 0, 0)
		if got := fill(p, c.flood); got != c.want {
			t.Errorf("%s: got %d units, want %d", c.name, got, c.want)
		}
		if got := fill(p, func(int) Client { return c.other }); got < 16 {
			t.Errorf("%s: only %d units are left for %v", c.name, got, c.other)
		}
	}
}

func TestPool_WaitingClientsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, served := NewPool(1, 32, time.Minute), make(chan string, 100)
		release, _ := p.TryAcquire(Client{})
		request := func(c Client) (refusal error) {
			result := make(chan error, 1)
			go func() { result <- p.Do(NewContext(t.Context(), c), func() error { served <- c.Target; return nil }) }()
			if synctest.Wait(); len(result) > 0 {
				return <-result
			}
			return nil
		}
		queued := 0
		for request(visitor(queued, "flood")) == nil {
			queued++
		}
		if err := request(visitor("b", "other")); queued != 16 || err != nil {
			t.Fatalf("the flood has %d places in the queue, and another link gets %v", queued, err)
		}
		release()
		release()
		if synctest.Wait(); len(served) != 17 || !slices.Contains([]string{<-served, <-served}, "other") {
			t.Error("the other link was not among the first two of 17")
		}
		if p.held.free != 1 || p.waiting.free != 32 || len(p.held.byShare)+len(p.waiting.byShare) != 0 {
			t.Errorf("something remains: %+v %+v", p.held, p.waiting)
		}
	})
}

func TestPool_WaitEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, start := NewPool(100, 1, time.Minute), time.Now()
		release, _ := p.Acquire(t.Context(), 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := p.Acquire(ctx, 100); !errors.Is(err, ErrBusy) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a deadline: %v", err)
		}
		if _, err := p.Acquire(t.Context(), 100); !errors.Is(err, ErrBusy) || time.Since(start) != 61*time.Second {
			t.Errorf("%v after %v", err, time.Since(start))
		}
		visit, err := p.Acquire(NewContext(t.Context(), visitor("a", "x")), 100)
		if err != nil || p.held.free != 24 {
			t.Fatalf("a visitor's large request gets %v and leaves %d units", err, p.held.free)
		}
		visit()
		time.AfterFunc(time.Second, release)
		if _, err := p.Acquire(NewContext(t.Context(), Client{Visitor: "ada"}), 100); err != nil {
			t.Errorf("a user's only request may be as large as the pool: %v", err)
		}
	})
}

func TestAnonymous_GroupsAddresses(t *testing.T) {
	for address, want := range map[string]string{"::ffff:192.0.2.1": "192.0.2.1/32", "2001:db8::1:2:3:4%eth0": "2001:db8::/64"} {
		if got := Anonymous(netip.MustParseAddr(address)).Visitor; got != want {
			t.Errorf("%s is %s, want %s", address, got, want)
		}
	}
}
