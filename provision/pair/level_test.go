package pair

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"redhen/provision/p2p/p2papi"
	"redhen/provision/p2p/p2ptest"
)

func sendFakeRelease(s p2papi.Stream) error {
	_, err := io.WriteString(s, "release")
	return err
}

func TestApplication_DecodesCapabilities(t *testing.T) {
	for extra, want := range map[string]struct {
		level          uint64
		acceptsRelease bool
	}{"": {1, false}, "\x00\x00": {1, false}, "\x02": {2, false}, "\x02\x01": {2, true}, "\x07\xfe and more": {7, false}} {
		if a := (JoinApplication{SoftwareInfo: []byte(extra)}); a.FormatLevel() != want.level || a.acceptsRelease() != want.acceptsRelease {
			t.Errorf("%q: got %d %t, want %v", extra, a.FormatLevel(), a.acceptsRelease(), want)
		}
	}
}

func TestOutdatedBox_LeavesTicketOpen(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		tk, j := mustIssueTicket(t, m.inviter, TicketOptions{}), newTestJoiner(t, n.AddMachine(), 2, "Mill")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		done := j.joinAsync(ctx, tk)
		p := waitForPendingJoin(t, m)
		w.level.Store(2) // the circle moves to newer data formats while the box waits for approval
		for _, err := range []error{m.inviter.Approve(ctx, p.Box), (<-done).err} {
			if r := asRefusal(err); r == nil || r.Code != CodeSoftwareTooOld {
				t.Fatalf("got %v, want TooOld", err)
			}
		}
		if got := m.inviter.Tickets()[0]; got.State != TicketOpen || got.OutdatedBox == nil || got.OutdatedBox.BoxName != "Mill" {
			t.Fatalf("the ticket: %+v", got)
		}
		<-j.joinAsync(ctx, mustIssueTicket(t, m.inviter, TicketOptions{})) // the same outdated box tries another ticket
		j.formatLevel = 2
		done = j.joinAsync(ctx, tk)
		p = waitForPendingJoin(t, m)
		for _, got := range m.inviter.Tickets() {
			if got.OutdatedBox != nil {
				t.Errorf("still spoken of: %+v", got.OutdatedBox)
			}
		}
		if err := m.inviter.Approve(ctx, p.Box); err != nil {
			t.Fatal(err)
		}
		j.applyWelcome(t, w, <-done)
	})
}

func TestOutdatedGift_ReceivesReleaseOrIsReported(t *testing.T) {
	for name, tc := range map[string]struct {
		failures, attempts int32 // zero attempts means that the box accepts no updates
		stage              JoinStage
	}{
		"it takes it":         {0, 1, StageUpdatingSoftware},
		"the line breaks":     {2, 3, StageUpdatingSoftware},
		"it does not fit":     {99, maxReleaseInstallAttempts, StageAwaitingApproval},
		"it takes no updates": {0, 0, StageAwaitingApproval},
	} {
		runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
			w, m := newTestCircle(t, n.AddMachine())
			w.level.Store(2)
			j := newGiftJoiner(t, n.AddMachine(), 2, "Mill")
			var attempts atomic.Int32
			if tc.attempts > 0 {
				j.installRelease = func(_ context.Context, s p2papi.Stream) error {
					if got, err := io.ReadAll(s); attempts.Add(1) <= tc.failures || string(got) != "release" {
						return errors.Join(err, errors.New("not installed"))
					}
					return nil
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			done := j.joinAsync(ctx, mustIssueTicket(t, m.inviter, TicketOptions{GiftRecipient: "Mill Lane", AutoApprove: true}))
			if r := <-done; !errors.Is(r.err, context.DeadlineExceeded) || j.lastProgress().JoinStage != tc.stage || attempts.Load() != tc.attempts {
				t.Errorf("%s: %v at stage %d after %d tries", name, r.err, j.lastProgress().JoinStage, attempts.Load())
			}
			if got := m.inviter.Tickets()[0]; got.State != TicketOpen || (got.OutdatedBox != nil) != (tc.stage == StageAwaitingApproval) {
				t.Errorf("%s: the ticket: %+v", name, got)
			}
		})
	}
}
