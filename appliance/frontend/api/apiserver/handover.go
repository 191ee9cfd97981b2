package apiserver

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/circle/handover"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// registerHandoverRoutes registers the endpoints that change who keeps a box. They must be served
// only on the local socket, because they assume that the caller is physically at the box.
func (s *server) registerHandoverRoutes(handle func(string, func(*http.Request) (any, error))) {
	if s.HandoverManager == nil {
		return
	}
	handle("GET /v1/keepers", func(*http.Request) (any, error) { return s.HandoverManager.State() })
	handle("GET /v1/keepers/code", func(*http.Request) (any, error) { return api.PresenceCode{Code: s.HandoverManager.PresenceCode()}, nil })
	handle("POST /v1/keepers/hand", s.handoverHandler(s.offerHandover))
	handle("POST /v1/keepers/inherit", s.handoverHandler(s.claimInheritance))
	handle("POST /v1/keepers/regain", s.handoverHandler(func(ctx context.Context, signer ident.AccountID, in api.HandoverRequest) (int, error) {
		return s.HandoverManager.RequestRekey(ctx, signer, in.Password, true)
	}))
	handle("POST /v1/keepers/sign", s.handoverHandler(func(ctx context.Context, signer ident.AccountID, in api.HandoverRequest) (int, error) {
		return s.HandoverManager.Sign(ctx, signer, in.TransferID, in.Password)
	}))
	handle("POST /v1/keepers/end", s.handoverHandler(s.cancelHandover))
}

// handoverHandler returns a handler for a request to change who keeps a box. The handler decodes
// the request, looks up the account of the user who signs it, and calls do. The response says how
// many more signatures are needed, where that is known.
func (s *server) handoverHandler(do func(context.Context, ident.AccountID, api.HandoverRequest) (signaturesNeeded int, err error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		var in api.HandoverRequest
		if err := decodeRequest(r, &in); err != nil {
			return nil, err
		}
		signer, err := s.Circle.Account(in.SignerLogin)
		if err != nil {
			return nil, err
		}
		signaturesNeeded, err := do(r.Context(), signer.ID, in)
		if refusal, ok := errors.AsType[*handover.RefusedError](err); ok {
			err = &api.Error{Code: refusal.Code(), Message: refusal.Translate(i18n.English())}
		}
		return api.SignatureResult{SignaturesNeeded: signaturesNeeded}, err
	}
}

func (s *server) offerHandover(ctx context.Context, signer ident.AccountID, in api.HandoverRequest) (int, error) {
	box, err := s.Circle.FindBox(in.BoxNameOrID)
	if err != nil {
		return 0, err
	}
	to, err := s.Circle.Account(in.NewKeeper)
	if err != nil {
		return 0, err
	}
	return s.HandoverManager.OfferBox(ctx, signer, box.ID, to.ID, in.Password)
}

func (s *server) claimInheritance(ctx context.Context, signer ident.AccountID, in api.HandoverRequest) (int, error) {
	box, err := s.Circle.FindBox(in.BoxNameOrID)
	if err != nil {
		return 0, err
	}
	return s.HandoverManager.ClaimInheritance(ctx, signer, box.ID, in.Password)
}

// cancelHandover withdraws or rejects a pending transfer of a box to another keeper. It checks the
// user's password because the event log names that user as the one who canceled.
func (s *server) cancelHandover(ctx context.Context, signer ident.AccountID, in api.HandoverRequest) (int, error) {
	state, err := s.HandoverManager.State()
	if err != nil {
		return 0, err
	}
	if _, ok := state.FindTransfer(in.TransferID); !ok {
		return 0, &api.Error{Code: "over", Message: i18n.English().Translate("torch.no.over")}
	}
	if _, err := s.Circle.KeeperKey(ctx, in.SignerLogin, in.Password); err != nil && !errors.Is(err, account.ErrNoKeeperKey) {
		return 0, err
	}
	return 0, s.HandoverManager.Cancel(ctx, signer, in.TransferID)
}
