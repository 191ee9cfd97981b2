package raftnode_test

import (
	"errors"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// TestRollback_CommandOnABranchIsNotReportedAsRefused proposes a command that names an account which only
// the proposer's history has. The other history refuses the command when it is proposed again, but the
// merge of the branch carries it out.
func TestRollback_CommandOnABranchIsNotReportedAsRefused(t *testing.T) {
	testtier.LongOnly(t)
	withRollbackFixture(t, "at the leader", func(s *rollbackFixture) {
		const guest = ident.AccountID("0000000000000001")
		s.boxC.Stop()
		restoreDisk := s.imageDisk(s.boxB)
		account := circlestate.Account{ID: guest, LoginName: "guest", PasswordRecord: []byte{1}}
		waitUntilOK(s.T, s.ctx, "box a leads", func() (bool, error) { // the leadership moves to the box that writes
			if _, err := s.boxA.Node.ProposeCommand(s.ctx, circlestate.Command{PutAccount: &circlestate.PutAccount{Account: account}}); err != nil {
				return false, err
			}
			return s.IsLeader(s.ctx, ident.CircleShard, "a")
		})
		restoreDisk()
		s.Network.Partition([]ident.BoxID{s.boxA.BoxKey.BoxID()}, []ident.BoxID{s.boxB.BoxKey.BoxID(), s.boxC.BoxKey.BoxID()})
		var outcome circlestate.Outcome
		result := make(chan error)
		go func() {
			var err error
			share := &circlestate.SetMember{Space: s.space, Account: guest, Permission: circlestate.PermissionView}
			outcome, err = s.boxA.Node.ProposeCommand(s.ctx, circlestate.Command{SetMember: share})
			result <- err
		}()
		s.startAndWait(s.boxB, s.boxC)
		s.Network.Heal()
		if err := <-result; !errors.Is(err, raftnode.ErrCommitTimeout) {
			s.Errorf("the outcome is %q and the error is %v, want an error that leaves the outcome open", outcome.Code, err)
		}

		time.Sleep(5 * time.Second)
		s.waitForConvergence()
		requireNoErrors(s.T, s.boxC.Node.ViewCircleState(func(v circlestate.View) error {
			if space, _ := v.Space(s.space); space.PermissionOf(guest) != circlestate.PermissionView {
				return errors.New("the merge has not carried out the command")
			}
			return nil
		}))

		// After the merge, a refusal is reported as such again.
		share := &circlestate.SetMember{Space: s.space, Account: "0000000000000002", Permission: circlestate.PermissionView}
		refusal, err := s.boxA.Node.ProposeCommand(s.ctx, circlestate.Command{SetMember: share})
		if err != nil || refusal.Code != circlestate.NotFound {
			s.Errorf("a share with an unknown account has the outcome %q and the error %v", refusal.Code, err)
		}
	})
}
