package raftnode_test

import (
	"context"
	"testing"
	"time"

	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// TestWaitApplied_RestoresAccountAfterPowerCut checks that an account created just before a power
// cut is known again once [raftnode.Node.WaitCircleStateApplied] returns, so that no user is told
// that the account does not exist.
func TestWaitApplied_RestoresAccountAfterPowerCut(t *testing.T) {
	withCircle(t, []string{"a"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a := c.Box("a")
		account := circlestate.Account{ID: "00000000000000b0", LoginName: "robin", PasswordRecord: []byte{1}}
		hasAccount := func() (known bool) {
			if err := a.ViewCircleState(func(v circlestate.View) { _, known = v.Account(account.ID) }); err != nil {
				t.Fatal(err)
			}
			return known
		}
		// Neither startup work nor a timer runs at this instant, so nothing flushes the state.
		time.Sleep(10*time.Second + time.Millisecond)
		if err := a.CommitCommand(ctx, circlestate.Command{PutAccount: &circlestate.PutAccount{Account: account}}); err != nil {
			t.Fatal(err)
		}
		a.CutPower()
		// The box cannot win its election, and commit the entry again, while its disk stalls.
		a.BeforeOpen = func(raftnode.Config) error {
			time.AfterFunc(time.Second, a.Disk.StallSyncs())
			return nil
		}
		if err := a.Start(); err != nil {
			t.Fatal(err)
		}
		if hasAccount() {
			t.Error("the account is known before the wait, so the wait is not tested")
		}
		if err := a.Node.WaitCircleStateApplied(ctx); err != nil {
			t.Fatal(err)
		}
		if !hasAccount() {
			t.Error("the account is unknown after the wait")
		}
	})
}
