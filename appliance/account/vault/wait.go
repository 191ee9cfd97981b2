package vault

import (
	"context"
	"slices"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// WaitUntilSecretShared waits until every box of the circle can decrypt the stored values, or until
// ctx is done. For a second or two after the vault's first key is generated, only one box has it,
// and losing that box would make the values unreadable.
func (v *Vault) WaitUntilSecretShared(ctx context.Context) {
	for {
		changed := v.CircleChanged()
		s, err := v.readRingState()
		someBoxMissing := false
		if err == nil {
			err = v.cfg.RaftNode.ViewCircleState(func(view circlestate.View) error {
				r := view.Roster()
				someBoxMissing = slices.ContainsFunc(r.ActiveBoxes(), func(b roster.Box) bool { return mayReceiveSecret(r, b.ID) && s.newestRing.WrappedSecrets[b.ID] == nil })
				return nil
			})
		}
		if err != nil || !someBoxMissing {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
