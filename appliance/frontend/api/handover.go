package api

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/circle/handover"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// HandoverRequest is a user's signed request to change who keeps a box. Each endpoint reads only
// the fields that it needs.
type HandoverRequest struct {
	Signer     string `json:"by"` // login name of the signer
	Password   string `json:"password"`
	Box        string `json:"box,omitempty"`
	NewKeeper  string `json:"to,omitempty"`     // login name of the new keeper
	TransferID string `json:"matter,omitempty"` // ID of a [handover.PendingTransfer]
}

// PresenceCode holds the code that a keeper types to prove physical presence at their box when they
// request a new signing key. The code is empty if the keeper does not need one.
type PresenceCode struct {
	Code string `json:"code"`
}

// registerHandoverRoutes registers the endpoints that change who keeps a box. They must be served
// only on the local socket, because they assume that the caller is physically at the box.
func (s *server) registerHandoverRoutes(handle func(string, func(*http.Request) (any, error))) {
	if s.Handover == nil {
		return
	}
	handle("GET /v1/keepers", func(*http.Request) (any, error) { return s.Handover.State() })
	handle("GET /v1/keepers/code", func(*http.Request) (any, error) { return PresenceCode{s.Handover.PresenceCode()}, nil })
	handle("POST /v1/keepers/hand", s.handoverHandler(s.offerHandover))
	handle("POST /v1/keepers/inherit", s.handoverHandler(s.claimInheritance))
	handle("POST /v1/keepers/regain", s.handoverHandler(func(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error) {
		return s.Handover.RequestRekey(ctx, signer, in.Password, true)
	}))
	handle("POST /v1/keepers/sign", s.handoverHandler(func(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error) {
		return s.Handover.Sign(ctx, signer, in.TransferID, in.Password)
	}))
	handle("POST /v1/keepers/end", s.handoverHandler(s.cancelHandover))
}

// handoverHandler returns a handler for a request to change who keeps a box. The handler decodes
// the request, looks up the account of the user who signs it, and calls do. The response says how
// many more signatures are needed, where that is known.
func (s *server) handoverHandler(do func(context.Context, ident.AccountID, HandoverRequest) (signaturesNeeded int, err error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		var in HandoverRequest
		if err := decodeRequest(r, &in); err != nil {
			return nil, err
		}
		signer, err := s.Circle.Account(in.Signer)
		if err != nil {
			return nil, err
		}
		signaturesNeeded, err := do(r.Context(), signer.ID, in)
		if refusal, ok := errors.AsType[*handover.RefusedError](err); ok {
			err = &Error{refusal.Code(), refusal.Translate(i18n.English())}
		}
		return SignatureResult{signaturesNeeded}, err
	}
}

func (s *server) offerHandover(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error) {
	box, err := s.Circle.FindBox(in.Box)
	if err != nil {
		return 0, err
	}
	to, err := s.Circle.Account(in.NewKeeper)
	if err != nil {
		return 0, err
	}
	return s.Handover.OfferBox(ctx, signer, box.ID, to.ID, in.Password)
}

func (s *server) claimInheritance(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error) {
	box, err := s.Circle.FindBox(in.Box)
	if err != nil {
		return 0, err
	}
	return s.Handover.ClaimInheritance(ctx, signer, box.ID, in.Password)
}

// cancelHandover withdraws or rejects a pending transfer of a box to another keeper. It checks the
// user's password because the event log names that user as the one who canceled.
func (s *server) cancelHandover(ctx context.Context, signer ident.AccountID, in HandoverRequest) (int, error) {
	state, err := s.Handover.State()
	if err != nil {
		return 0, err
	}
	if _, ok := state.FindTransfer(in.TransferID); !ok {
		return 0, &Error{"over", i18n.English().Translate("torch.no.over")}
	}
	if _, err := s.Circle.KeeperKey(ctx, in.Signer, in.Password); err != nil && !errors.Is(err, account.ErrNoKeeperKey) {
		return 0, err
	}
	return 0, s.Handover.Cancel(ctx, signer, in.TransferID)
}

// HandoverState returns who keeps which box and which transfers of a box to another keeper are
// pending.
func (c *Client) HandoverState(ctx context.Context) (handover.State, error) {
	return fetchJSON[handover.State](ctx, c, "GET", "/v1/keepers", nil)
}

// PresenceCode returns the code with which the keeper proves physical presence at the box to get a
// new signing key. A screen attached to the box shows the same code.
func (c *Client) PresenceCode(ctx context.Context) (PresenceCode, error) {
	return fetchJSON[PresenceCode](ctx, c, "GET", "/v1/keepers/code", nil)
}

// SignHandover performs one step of changing who keeps a box. The action is one of:
//   - "hand": offer a box to a new keeper.
//   - "inherit": claim the boxes of a keeper who has died.
//   - "regain": request a new signing key for this box's keeper.
//   - "sign": sign a pending transfer.
//   - "end": withdraw or reject a pending transfer.
func (c *Client) SignHandover(ctx context.Context, action string, s HandoverRequest) (SignatureResult, error) {
	return fetchJSON[SignatureResult](ctx, c, "POST", "/v1/keepers/"+action, s)
}
