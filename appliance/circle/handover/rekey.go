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
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// RekeyStep is how far a keeper is on the way back to their word. The texts are shown by --json and never change.
type RekeyStep string

// The steps.
const (
	StepKeyValid           RekeyStep = "counts"       // they have it
	StepUpdateBoxes        RekeyStep = "update-first" // the circle is at level 1
	StepResetPasswordAgain RekeyStep = "set-again"    // the password, at their own box: nobody could confirm this one
	StepProvePresence      RekeyStep = "at-the-box"   // somebody shows that they are there
	StepRequestRekey       RekeyStep = "ask"          // somebody was there, and has yet to ask
	StepAwaitConfirmation  RekeyStep = "waits"        // for another keeper
)

// KeyStatus is whether a keeper can sign, and how they get there.
type KeyStatus struct {
	Step RekeyStep `json:"step"`
	// Helper may know the password; nobody where it was set at the box, or that is not known.
	Helper User `json:"helper,omitzero"`
	// Witnesses are the keepers of whom one confirms it; Wordless: none of them can just now.
	Witnesses        []User `json:"witnesses,omitempty"`
	NoWitnessCanSign bool   `json:"wordless,omitempty"`
}

func (r *stateReader) keyStatus(id ident.AccountID, pending []PendingTransfer) KeyStatus {
	if r.HasKeeperKey(id) {
		return KeyStatus{Step: StepKeyValid}
	}
	next, hasPendingKey := r.PendingKeeperKey(id)
	w := KeyStatus{Step: StepProvePresence, Helper: r.userByID(next.Helper)}
	for _, k := range r.keepers {
		if k.ID != id && k.ID != next.Helper {
			w.Witnesses = append(w.Witnesses, k.User)
		}
	}
	w.NoWitnessCanSign = len(w.Witnesses) > 0 && !slices.ContainsFunc(w.Witnesses, func(p User) bool { return r.canConfirmRekey(p.ID) })
	switch {
	case r.Level() < MinFormatLevel:
		w.Step = StepUpdateBoxes
	case !hasPendingKey, len(r.keepers) > 1 && len(w.Witnesses) == 0:
		w.Step = StepResetPasswordAgain
	case slices.ContainsFunc(pending, func(m PendingTransfer) bool { return m.Kind == KindRekey && m.To.ID == id }):
		w.Step = StepAwaitConfirmation
	case next.Helper == "":
		w.Step = StepRequestRekey
	}
	return w
}

// canConfirmRekey reports whether a keeper can confirm another's new password. Without their own word
// their box does, where the circle has too few words left: but only if it was in their hands when
// the password was set, so that no link leads to a second word.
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
	return hasPendingKey && next.Helper == "" && validKeys < 2
}

const presenceCodePurpose = "redhen code of a box"

// PresenceCode returns the digits that show that somebody is at this box; empty while its keeper needs
// none. They stay the same until the next password, and must not be told for a password.
func (t *Manager) PresenceCode() (code string) {
	_ = t.readState(func(v circlestate.View) error { // without a circle nobody needs one
		me, _ := v.Roster().Box(t.cfg.Key.BoxID())
		next, hasPendingKey := v.PendingKeeperKey(me.Keeper)
		if !hasPendingKey || me.Gift {
			return nil
		}
		if k, _ := newStateReader(v).buildState(t.cfg.Now()).FindKeeper(me.Keeper); k.KeyStatus.Step == StepProvePresence {
			sum := sha256.Sum256(t.cfg.Key.Sign(presenceCodePurpose, next.Key)) // that signature is shown to nobody
			code = fmt.Sprintf("%08d", binary.BigEndian.Uint64(sum[:])%100_000_000)
		}
		return nil
	})
	return code
}

// CheckPresenceCode reports whether somebody has typed the Code. Nothing slows down guessing here.
func (t *Manager) CheckPresenceCode(typed string) bool {
	code := t.PresenceCode()
	return code != "" && subtle.ConstantTimeCompare([]byte(code), []byte(strings.Join(strings.Fields(typed), ""))) == 1
}

// RequestRekey has the keeper of this box ask for their word; present says that they have shown to be
// at the box. It returns how many keepers must confirm it: one, or none.
func (t *Manager) RequestRekey(ctx context.Context, user ident.AccountID, password string, present bool) (remaining int, err error) {
	s, err := t.stateForChange()
	if err != nil {
		return 0, err
	}
	k, _ := s.FindKeeper(user)
	switch step := k.KeyStatus.Step; {
	case !t.isKeeperOfThisBox(s, user):
		return 0, &RefusedError{messageKey: "torch.no.own-box"}
	case step == StepKeyValid:
		return 0, &RefusedError{messageKey: "torch.no.counts"}
	case step == StepAwaitConfirmation:
		return 1, nil
	case step == StepResetPasswordAgain:
		return 0, &RefusedError{messageKey: "torch.no.set-again", userName: k.Login}
	case step == StepProvePresence && !present:
		return 0, &RefusedError{messageKey: "torch.no.own-box"}
	}
	key, err := t.cfg.Accounts.UnlockPendingKeeperKey(ctx, user, password)
	if err != nil {
		return 0, err
	}
	return t.cfg.Circle.RequestRekey(ctx, user, key)
}

func (t *Manager) isKeeperOfThisBox(s State, user ident.AccountID) bool {
	here, ok := s.FindBox(t.cfg.Key.BoxID())
	return ok && here.Keeper.ID == user
}

// CanIssueResetLink reports whether a keeper's link would lead somebody to a new password.
func (t *Manager) CanIssueResetLink(by, target ident.AccountID) (allowed bool) {
	_ = t.readState(func(v circlestate.View) error { // without a circle there are no keepers
		allowed = account.CanAuthorizeReset(v, by, target)
		return nil
	})
	return allowed
}
