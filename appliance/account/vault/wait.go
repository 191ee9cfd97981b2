package vault

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// secretDeliveryTimeout is how long writes wait for the vault's key. A box gets the key about two
// seconds after it has joined, or after another box has stored the circle's first value.
const secretDeliveryTimeout = 8 * time.Second

// retryUntilSecretReceived calls attempt again after each change in the circle while it returns
// [ErrSecretNotReceived]. All calls share one deadline, so a box that gets no key delays only its
// first writes.
func (v *Vault) retryUntilSecretReceived(ctx context.Context, attempt func() error) error {
	for {
		changed := v.CircleChanged()
		err := attempt()
		remaining := v.timeLeftForSecret(errors.Is(err, ErrSecretNotReceived) && v.expectsSecret())
		if remaining <= 0 {
			return err
		}
		select {
		case <-changed:
		case <-time.After(remaining):
			return err
		case <-ctx.Done():
			return err
		}
	}
}

// expectsSecret reports whether other boxes will give this box the vault's key. An unclaimed gift, or a
// box that has left, would wait in vain.
func (v *Vault) expectsSecret() bool {
	r := circlestate.ReadRoster(v.cfg.RaftNode)
	return r != nil && mayReceiveSecret(r, v.cfg.BoxKey.BoxID())
}

// timeLeftForSecret records whether a write has lacked the vault's key, and returns how long it may
// still wait for it.
func (v *Vault) timeLeftForSecret(isLacking bool) time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !isLacking {
		v.lacksSecretSince = time.Time{}
		return 0
	}
	if v.lacksSecretSince.IsZero() {
		v.lacksSecretSince = time.Now()
	}
	return secretDeliveryTimeout - time.Since(v.lacksSecretSince)
}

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
