package pair

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"redhen/provision/p2p"
	"redhen/provision/p2p/p2ptest"
)

func handOn(s p2p.Stream) error {
	_, err := io.WriteString(s, "release")
	return err
}

func TestWhatAJoinerSaysOfItsProgram(t *testing.T) {
	for extra, want := range map[string]struct {
		reads uint64
		wants bool
	}{"": {1, false}, "\x00\x00": {1, false}, "\x02": {2, false}, "\x02\x01": {2, true}, "\x07\xfe and more": {7, false}} {
		if a := (Application{Extra: []byte(extra)}); a.Reads() != want.reads || a.wantsRelease() != want.wants {
			t.Errorf("%q: got %d %t, want %v", extra, a.Reads(), a.wantsRelease(), want)
		}
	}
}

func TestABoxThatIsTooOldDoesNotUseTheInviteUp(t *testing.T) {
	inBubble(t, func(t *testing.T, n *p2ptest.Net) {
		w, m := found(t, n.Spot())
		tk, j := issue(t, m.desk, Terms{}), newJoiner(t, n.Spot(), 2, "Mill")
		ctx, end := context.WithTimeout(t.Context(), time.Minute)
		defer end()
		done := j.join(ctx, tk)
		p := waitPending(t, m)
		w.level.Store(2) // while it waits
		for _, err := range []error{m.desk.Approve(ctx, p.Box), (<-done).err} {
			if r := refused(err); r == nil || r.Code != TooOld {
				t.Fatalf("got %v, want TooOld", err)
			}
		}
		if got := m.desk.Tickets()[0]; got.State != Open || got.Outdated == nil || got.Outdated.Box != "Mill" {
			t.Fatalf("the ticket: %+v", got)
		}
		<-j.join(ctx, issue(t, m.desk, Terms{})) // as old, with another invite
		j.reads = 2
		done = j.join(ctx, tk)
		p = waitPending(t, m)
		for _, got := range m.desk.Tickets() {
			if got.Outdated != nil {
				t.Errorf("still spoken of: %+v", got.Outdated)
			}
		}
		if err := m.desk.Approve(ctx, p.Box); err != nil {
			t.Fatal(err)
		}
		j.settle(t, w, <-done)
	})
}

func TestAGiftThatIsTooOldGetsTheReleaseOrItsGiverIsTold(t *testing.T) {
	for name, tc := range map[string]struct {
		fails, tries int32 // no tries: it takes no updates
		stage        Stage
	}{
		"it takes it":         {0, 1, Renewing},
		"the line breaks":     {2, 3, Renewing},
		"it does not fit":     {99, maxRenewals, Waiting},
		"it takes no updates": {0, 0, Waiting},
	} {
		inBubble(t, func(t *testing.T, n *p2ptest.Net) {
			w, m := found(t, n.Spot())
			w.level.Store(2)
			j := aGift(t, n.Spot(), 2, "Mill")
			var tries atomic.Int32
			if tc.tries > 0 {
				j.renew = func(_ context.Context, s p2p.Stream) error {
					if got, err := io.ReadAll(s); tries.Add(1) <= tc.fails || string(got) != "release" {
						return errors.Join(err, errors.New("not installed"))
					}
					return nil
				}
			}
			ctx, end := context.WithTimeout(t.Context(), time.Minute)
			defer end()
			done := j.join(ctx, issue(t, m.desk, Terms{Gift: "Mill Lane", Waived: true}))
			if r := <-done; !errors.Is(r.err, context.DeadlineExceeded) || j.last().Stage != tc.stage || tries.Load() != tc.tries {
				t.Errorf("%s: %v at stage %d after %d tries", name, r.err, j.last().Stage, tries.Load())
			}
			if got := m.desk.Tickets()[0]; got.State != Open || (got.Outdated != nil) != (tc.stage == Waiting) {
				t.Errorf("%s: the ticket: %+v", name, got)
			}
		})
	}
}
