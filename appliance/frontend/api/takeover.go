package api

import (
	"context"
	"net/url"
	"time"
)

// TakeoverRequest declares, on behalf of this box's keeper, that houses are permanently lost, so
// that the circle continues without them. It is used when so many houses are lost that the rest
// have no Raft quorum.
type TakeoverRequest struct {
	LostHouses  []string `json:"houses"`
	KeeperLogin string   `json:"keeper"`
	Password    string   `json:"password"`
	// Inherit needs no keeper's signature. LostHouses must name all other houses, and the account
	// KeeperLogin becomes the keeper of this box. If it is the keeper already, Password is its new
	// password.
	Inherit bool `json:"inherit,omitempty"`
}

// TakeoverPreview holds what a user should know about a house before declaring it permanently lost.
type TakeoverPreview struct {
	HouseName string `json:"house"`
	// LastSeen is when any online box last heard from the house that is to be declared lost. It is
	// zero if no online box has heard from it since its own last start.
	LastSeen time.Time `json:"lastSeen,omitzero"`
	// DataSafeElsewhere names the data of which other houses have complete copies. DataAtRisk names
	// the data that no reachable house has.
	DataSafeElsewhere []string `json:"elsewhere"`
	DataAtRisk        []string `json:"doubtful,omitempty"`
	// KnownFactsMessage and LossMessage tell the user what is known about the house that is to be
	// declared lost, and what data may be lost with it.
	KnownFactsMessage string `json:"known"`
	LossMessage       string `json:"lost"`
}

// PreviewTakeover returns what is known about the given offline houses, and what data may be lost
// if the circle permanently continues without them.
func (c *Client) PreviewTakeover(ctx context.Context, houses ...string) ([]TakeoverPreview, error) {
	return fetchJSON[[]TakeoverPreview](ctx, c, "GET", "/v1/takeover?"+url.Values{"house": houses}.Encode(), nil)
}

// TakeOver restores a circle that has lost its quorum. It declares the houses in k permanently lost
// and makes the circle continue from this box without them.
func (c *Client) TakeOver(ctx context.Context, k TakeoverRequest) error {
	return c.call(ctx, "POST", "/v1/takeover", k, nil)
}
