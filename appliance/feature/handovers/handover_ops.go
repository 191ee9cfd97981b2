package handovers

import (
	"context"
	"errors"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/feature/handovers/handover"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Handovers changes who keeps a box.
type Handovers struct {
	Circle  *circle.Circle
	Manager *handover.Manager
}

// Operations returns the operations of this family.
func (s Handovers) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(ListKeepers, s.state),
		ops.Bind(GetPresenceCode, s.presenceCode),
		ops.Bind(OfferBox, s.signed(s.offer)),
		ops.Bind(ClaimInheritance, s.signed(s.claimInheritance)),
		ops.Bind(RequestSigningKey, s.signed(s.requestKey)),
		ops.Bind(SignHandover, s.signed(s.sign)),
		ops.Bind(CancelHandover, s.signed(s.cancel)),
	}
}

// handoverStep is one step of changing who keeps a box. It returns how many more signatures are
// needed, where that is known.
type handoverStep func(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error)

// signed returns an operation that looks up the user who signs a request, and calls step.
func (s Handovers) signed(step handoverStep) func(context.Context, api.Caller, HandoverRequest) (SignatureResult, error) {
	return func(ctx context.Context, by api.Caller, in HandoverRequest) (SignatureResult, error) {
		signer, err := s.Circle.Account(in.SignerLogin)
		if err != nil {
			return SignatureResult{}, err
		}
		signaturesNeeded, err := step(ctx, signer.ID, in)
		return SignatureResult{SignaturesNeeded: signaturesNeeded}, err
	}
}

// requestKey assumes that the caller stands at the box.
func (s Handovers) requestKey(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error) {
	return s.Manager.RequestRekey(ctx, signer, in.Password, true)
}

func (s Handovers) sign(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error) {
	return s.Manager.Sign(ctx, signer, in.TransferID, in.Password)
}

func (s Handovers) offer(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error) {
	box, err := s.Circle.FindBox(in.BoxNameOrID)
	if err != nil {
		return 0, err
	}
	to, err := s.Circle.Account(in.NewKeeper)
	if err != nil {
		return 0, err
	}
	return s.Manager.OfferBox(ctx, signer, box.ID, to.ID, in.Password)
}

func (s Handovers) claimInheritance(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error) {
	box, err := s.Circle.FindBox(in.BoxNameOrID)
	if err != nil {
		return 0, err
	}
	return s.Manager.ClaimInheritance(ctx, signer, box.ID, in.Password)
}

// cancel withdraws or rejects a pending transfer of a box to another keeper. It checks the
// user's password because the event log names that user as the one who canceled.
func (s Handovers) cancel(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error) {
	state, err := s.Manager.State()
	if err != nil {
		return 0, err
	}
	if _, ok := state.FindTransfer(in.TransferID); !ok {
		return 0, &i18n.Error{Key: "handover.no.over", StableCode: "over"}
	}
	if _, err := s.Circle.KeeperKey(ctx, in.SignerLogin, in.Password); err != nil && !errors.Is(err, account.ErrNoKeeperKey) {
		return 0, err
	}
	return 0, s.Manager.Cancel(ctx, signer, in.TransferID)
}

func (s Handovers) state(context.Context, api.Caller, api.None) (handover.State, error) {
	return s.Manager.State()
}

func (s Handovers) presenceCode(context.Context, api.Caller, api.None) (PresenceCode, error) {
	return PresenceCode{Code: s.Manager.PresenceCode()}, nil
}
