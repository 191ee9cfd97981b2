package handover

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// RekeyStep says how far a keeper has got in replacing a lost keeper key. The values appear in
// --json output and must not change.
type RekeyStep string

// The steps of a rekey, in which a keeper replaces a signing key that was lost in a password reset.
const (
	StepKeyValid           RekeyStep = "counts"       // the keeper has a valid key
	StepUpdateBoxes        RekeyStep = "update-first" // boxes must be updated: the circle's data format (level 1) cannot replace keys
	StepResetPasswordAgain RekeyStep = "set-again"    // no keeper could confirm a key for the current password; it must be reset at the keeper's own box
	StepProvePresenceAtBox RekeyStep = "at-the-box"   // the keeper must prove that they are at the box
	StepRequestRekey       RekeyStep = "ask"          // the keeper has proved to be at the box but has not requested a new key yet
	StepAwaitConfirmation  RekeyStep = "waits"        // another keeper must confirm the request
)

// KeyStatus says whether a keeper can sign and, if not, what they have to do.
type KeyStatus struct {
	Step RekeyStep `json:"step"`
	// PasswordResetHelper is the keeper who helped to reset this keeper's password and may
	// therefore know it. It is zero if the password was set at the box itself or if the helper is
	// unknown.
	PasswordResetHelper User `json:"helper,omitzero"`
	// ConfirmingKeepers are the keepers of whom one must confirm the request for a new signing key.
	// NoKeeperCanConfirm means that none of them can do so at the moment.
	ConfirmingKeepers  []User `json:"witnesses,omitempty"`
	NoKeeperCanConfirm bool   `json:"wordless,omitempty"`
}

func (r *stateReader) keyStatus(id ident.AccountID, pending []PendingTransfer) KeyStatus {
	if r.HasKeeperKey(id) {
		return KeyStatus{Step: StepKeyValid}
	}
	next, hasPendingKey := r.PendingKeeperKey(id)
	w := KeyStatus{Step: StepProvePresenceAtBox, PasswordResetHelper: r.userByID(next.HelperAccount)}
	for _, k := range r.keepers {
		if k.ID != id && k.ID != next.HelperAccount {
			w.ConfirmingKeepers = append(w.ConfirmingKeepers, k.User)
		}
	}
	w.NoKeeperCanConfirm = len(w.ConfirmingKeepers) > 0 && !slices.ContainsFunc(w.ConfirmingKeepers, func(p User) bool { return r.canConfirmRekey(p.ID) })
	switch {
	case r.FormatLevel() < MinFormatLevel:
		w.Step = StepUpdateBoxes
	case !hasPendingKey, len(r.keepers) > 1 && len(w.ConfirmingKeepers) == 0:
		w.Step = StepResetPasswordAgain
	case slices.ContainsFunc(pending, func(m PendingTransfer) bool { return m.Kind == KindRekey && m.NewKeeper.ID == id }):
		w.Step = StepAwaitConfirmation
	case next.HelperAccount == "":
		w.Step = StepRequestRekey
	}
	return w
}

// canConfirmRekey reports whether the keeper id can confirm another keeper's request for a new
// signing key. A keeper with a valid key always can. For a keeper who has lost their own key, their
// box signs instead, on two conditions. Fewer than two keepers may have a valid key. And the
// keeper's password must have been set at the box itself, because a keeper who issued a reset link
// may know the password and could otherwise sign a second time in this keeper's name.
func (r *stateReader) canConfirmRekey(id ident.AccountID) bool {
	if r.HasKeeperKey(id) {
		return true
	}
	validKeys := 0
	for _, k := range r.keepers {
		if r.HasKeeperKey(k.ID) {
			validKeys++
		}
	}
	next, hasPendingKey := r.PendingKeeperKey(id)
	return hasPendingKey && next.HelperAccount == "" && validKeys < 2
}

const presenceCodePurpose = "redhen code of a box"

// PresenceCode returns the digits with which a keeper who needs a new signing key proves that they
// are physically at this box. It returns "" while the keeper needs no code. The code stays the same
// until the next password is set. It must not be revealed to somebody just because they know the
// password.
func (manager *Manager) PresenceCode() (code string) {
	_ = manager.readState(func(v circlestate.View) error { // without a circle nobody needs a code
		me, _ := v.Roster().Box(manager.cfg.BoxKey.BoxID())
		next, hasPendingKey := v.PendingKeeperKey(me.KeeperID)
		if !hasPendingKey || me.IsUnclaimedGift {
			return nil
		}
		if k, _ := newStateReader(v).buildState(manager.cfg.Now()).FindKeeper(me.KeeperID); k.KeyStatus.Step == StepProvePresenceAtBox {
			sum := sha256.Sum256(manager.cfg.BoxKey.Sign(presenceCodePurpose, next.Key)) // the code is derived from a signature that never leaves this box, so nobody else can compute it
			code = fmt.Sprintf("%08d", binary.BigEndian.Uint64(sum[:])%100_000_000)
		}
		return nil
	})
	return code
}

// CheckPresenceCode reports whether typed matches [Manager.PresenceCode]. It does not rate-limit
// guesses.
func (manager *Manager) CheckPresenceCode(typed string) bool {
	code := manager.PresenceCode()
	return code != "" && subtle.ConstantTimeCompare([]byte(code), []byte(strings.Join(strings.Fields(typed), ""))) == 1
}

// RequestRekey requests a new keeper key for the keeper of this box. The argument present means
// that the keeper has proved that they are at the box. RequestRekey returns how many keepers must
// confirm the request, which is one or zero.
func (manager *Manager) RequestRekey(ctx context.Context, user ident.AccountID, password string, present bool) (remaining int, err error) {
	s, err := manager.stateIfBoxesUpToDate()
	if err != nil {
		return 0, err
	}
	k, _ := s.FindKeeper(user)
	switch step := k.KeyStatus.Step; {
	case !manager.isKeeperOfThisBox(s, user):
		return 0, i18n.Refusal("own-box", "handover.no.own-box")
	case step == StepKeyValid:
		return 0, i18n.Refusal("counts", "handover.no.counts")
	case step == StepAwaitConfirmation:
		return 1, nil
	case step == StepResetPasswordAgain:
		return 0, i18n.Refusal("set-again", "handover.no.set-again", "name", k.LoginName)
	case step == StepProvePresenceAtBox && !present:
		return 0, i18n.Refusal("own-box", "handover.no.own-box")
	}
	key, err := manager.cfg.Authenticator.UnlockPendingKeeperKey(ctx, user, password)
	if err != nil {
		return 0, err
	}
	return manager.cfg.Circle.RequestRekey(ctx, user, key)
}

func (manager *Manager) isKeeperOfThisBox(s State, user ident.AccountID) bool {
	here, ok := s.FindBox(manager.cfg.BoxKey.BoxID())
	return ok && here.Keeper.ID == user
}

// CanIssueResetLink reports whether a password reset link from the keeper by would work for the
// account target.
func (manager *Manager) CanIssueResetLink(by, target ident.AccountID) (allowed bool) {
	_ = manager.readState(func(v circlestate.View) error { // without a circle there are no keepers
		allowed = account.CanAuthorizeReset(v, by, target)
		return nil
	})
	return allowed
}
