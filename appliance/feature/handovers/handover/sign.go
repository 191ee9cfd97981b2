package handover

import (
	"context"
	"errors"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// ErrNeedsRekey means that a keeper cannot sign until they have a new key.
var ErrNeedsRekey = i18n.Refusal("word", "handover.no.word")

func (s State) outdatedBoxesError() error {
	return i18n.Refusal("old-box", "handover.no.old-box", "boxes", func(tr *i18n.Translator) string { return formatOutdatedBoxes(tr, s.OutdatedBoxes) })
}

// stateIfBoxesUpToDate is like [Manager.State] for a caller that wants to change something. It returns an
// error if boxes must be updated first.
func (manager *Manager) stateIfBoxesUpToDate() (State, error) {
	s, err := manager.State()
	if err == nil && len(s.OutdatedBoxes) > 0 {
		err = s.outdatedBoxesError()
	}
	return s, err
}

// OfferBox offers a box to the user to, on behalf of its keeper by, who signs the offer with their
// password. The recipient is then asked to accept by signing too. OfferBox returns the number of
// signatures that are still needed.
func (manager *Manager) OfferBox(ctx context.Context, by ident.AccountID, box ident.BoxID, to ident.AccountID, password string) (remaining int, err error) {
	s, err := manager.stateIfBoxesUpToDate()
	if err != nil {
		return 0, err
	}
	b, ok := s.FindBox(box)
	pending, offered := findFirst(s.PendingTransfers, func(m PendingTransfer) bool { return m.Kind == KindHandover && m.keeperChangeBody.Box == box })
	switch {
	case !ok || b.Keeper.ID != by:
		return 0, i18n.Refusal("not-yours", "handover.no.not-yours")
	case to == by:
		return 0, i18n.Refusal("yours", "handover.no.yours")
	case offered && pending.NewKeeper.ID == to: // the request was sent twice
		return pending.SignaturesNeeded, nil
	case offered:
		return 0, i18n.Refusal("offered", "handover.no.offered", "name", pending.NewKeeper.Name)
	}
	return manager.startTransfer(ctx, s, PendingTransfer{Kind: KindHandover, OldKeeper: b.Keeper}, box, to, by, password)
}

// ClaimInheritance records an heir's signature that the keeper of a box has died and that all of
// that keeper's boxes should pass to the heir. It returns how many keepers must confirm the claim.
func (manager *Manager) ClaimInheritance(ctx context.Context, heir ident.AccountID, box ident.BoxID, password string) (remaining int, err error) {
	s, err := manager.stateIfBoxesUpToDate()
	if err != nil {
		return 0, err
	}
	b, ok := s.FindBox(box)
	pending, claimed := findFirst(s.PendingTransfers, func(m PendingTransfer) bool { return m.Kind == KindInheritance && m.NewKeeper.ID == heir })
	switch {
	case !ok:
		return 0, circle.ErrBoxNotFound
	case b.Keeper.ID == heir:
		return 0, i18n.Refusal("yours", "handover.no.yours")
	case claimed && pending.OldKeeper == b.Keeper: // the request was sent twice
		return pending.SignaturesNeeded, nil
	case claimed: // allow one inheritance claim per heir; otherwise one user could use up the limit on pending membership changes
		return 0, i18n.Refusal("claimed", "handover.no.claimed", "name", pending.OldKeeper.Name)
	}
	return manager.startTransfer(ctx, s, PendingTransfer{Kind: KindInheritance, OldKeeper: b.Keeper}, box, heir, heir, password)
}

// startTransfer builds the membership change that makes the user to the keeper of box, and submits
// it with the signature of the user by. It returns the number of signatures that are still needed.
func (manager *Manager) startTransfer(ctx context.Context, s State, m PendingTransfer, box ident.BoxID, to, by ident.AccountID, password string) (remaining int, err error) {
	err = manager.readState(func(v circlestate.View) error {
		a, _ := v.Account(to)
		p, ok := findFirst(s.Users, func(p User) bool { return p.ID == to })
		_, isKeeper := s.FindKeeper(to)
		switch a = v.WithEffectiveKey(a); {
		case !ok:
			return circle.ErrAccountNotFound
		case isKeeper && !v.HasKeeperKey(to):
			return i18n.Refusal("wordless", "handover.no.wordless", "name", p.Name)
		case len(a.SealedKeeperKey) == 0:
			return i18n.Refusal("bare", "handover.no.bare", "name", p.Name)
		}
		b, _ := v.Roster().Box(box)
		m.keeperChangeBody = roster.KeeperChangeBody{
			CircleID: v.Roster().Circle(), Box: box, KeeperRevision: b.KeeperRev(), NewKeeperID: to, NewKeeperKey: a.KeeperKey, Time: manager.cfg.Now().UnixMilli(),
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return manager.submitSignature(ctx, s, m, by, password)
}

// Sign adds a user's signature to a pending change of keeper or keeper key. The user must be one of
// its PendingSigners. Sign returns how many more signatures are needed.
func (manager *Manager) Sign(ctx context.Context, user ident.AccountID, transferID, password string) (remaining int, err error) {
	s, err := manager.stateIfBoxesUpToDate()
	if err != nil {
		return 0, err
	}
	m, ok := s.FindTransfer(transferID)
	switch {
	case !ok:
		return 0, i18n.Refusal("over", "handover.no.over")
	case user == m.PasswordResetHelper.ID && m.Kind == KindRekey:
		return 0, i18n.Refusal("helper", "handover.no.helper", "name", m.NewKeeper.Name)
	case !m.NeedsSignatureFrom(user):
		return 0, i18n.Refusal("not-asked", "handover.no.not-asked")
	}
	return manager.submitSignature(ctx, s, m, user, password)
}

func (manager *Manager) submitSignature(ctx context.Context, s State, m PendingTransfer, user ident.AccountID, password string) (remaining int, err error) {
	key, err := manager.unlockSigningKey(ctx, s, m.Kind, user, password)
	if err != nil {
		return 0, err
	}
	change := roster.NewHandoverChange
	switch m.Kind {
	case KindRekey:
		change = roster.NewRekeyChange
	case KindInheritance:
		change = roster.NewInheritChange
	}
	return manager.cfg.Circle.SignPetition(ctx, change(m.keeperChangeBody, key), key)
}

// CheckCanSign returns the reason why a user cannot sign a transfer of the given kind on this box,
// or nil if they can.
func (manager *Manager) CheckCanSign(s State, kind TransferKind, user ident.AccountID) error {
	k, isKeeper := s.FindKeeper(user)
	switch {
	case len(s.OutdatedBoxes) > 0:
		return s.outdatedBoxesError()
	case !isKeeper || k.KeyStatus.Step == StepKeyValid:
		return nil
	case kind != KindRekey:
		return ErrNeedsRekey
	case !manager.isKeeperOfThisBox(s, user):
		return i18n.Refusal("own-box", "handover.no.own-box")
	}
	return nil
}

// unlockSigningKey decrypts the key with which a user signs a change of the given kind. If a keeper
// who has lost their own key confirms another keeper's request for a new key ([KindRekey]), it
// returns the key of this box instead.
func (manager *Manager) unlockSigningKey(ctx context.Context, s State, kind TransferKind, user ident.AccountID, password string) (ident.Key, error) {
	if refused := manager.CheckCanSign(s, kind, user); refused != nil {
		return ident.Key{}, refused
	}
	key, err := manager.cfg.Authenticator.UnlockKeeperKey(ctx, user, password)
	if !errors.Is(err, account.ErrNoKeeperKey) {
		return key, err
	}
	key, err = manager.cfg.Authenticator.UnlockPendingKeeperKey(ctx, user, password)
	if _, isKeeper := s.FindKeeper(user); err == nil && isKeeper && kind == KindRekey {
		key = manager.cfg.BoxKey
	}
	return key, err
}

// Cancel withdraws or declines a pending transfer on behalf of a user who is involved in it. It is
// not an error if the transfer has already ended.
func (manager *Manager) Cancel(ctx context.Context, user ident.AccountID, transferID string) error {
	s, err := manager.State()
	m, ok := s.FindTransfer(transferID)
	switch {
	case err != nil || !ok:
		return err
	case !s.IsInvolved(m, user):
		return i18n.Refusal("not-asked", "handover.no.not-asked")
	}
	return manager.cfg.Circle.CancelPetition(ctx, m.petitionID, user)
}
