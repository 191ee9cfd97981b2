package api

import (
	"context"

	"redhen/appliance/circle/handover"
)

// HandoverRequest is a user's signed request to change who keeps a box. Each endpoint reads only
// the fields that it needs.
type HandoverRequest struct {
	SignerLogin string `json:"by"` // login name of the signer
	Password    string `json:"password"`
	BoxNameOrID string `json:"box,omitempty"`
	NewKeeper   string `json:"to,omitempty"`     // login name of the new keeper
	TransferID  string `json:"matter,omitempty"` // ID of a [handover.PendingTransfer]
}

// PresenceCode holds the code that a keeper types to prove physical presence at their box when they
// request a new signing key. The code is empty if the keeper does not need one.
type PresenceCode struct {
	Code string `json:"code"`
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
