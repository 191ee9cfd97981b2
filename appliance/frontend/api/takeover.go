package api

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/raftnode"
)

// TakeoverRequest declares, on behalf of this box's keeper, that houses are permanently lost, so
// that the circle continues without them. It is used when so many houses are lost that the rest
// have no Raft quorum.
type TakeoverRequest struct {
	LostHouses []string `json:"houses"`
	Keeper     string   `json:"keeper"`
	Password   string   `json:"password"`
}

// TakeoverPreview holds what a user should know about a house before declaring it permanently lost.
type TakeoverPreview struct {
	House string `json:"house"`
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

// handleTakeoverPreviews reports, for each offline house that the user wants to declare permanently
// lost, what is known about it and what data may be lost with it.
func (s *server) handleTakeoverPreviews(r *http.Request) (any, error) {
	if !s.Circle.IsClaimed() {
		return nil, circle.ErrNoCircle
	}
	report, err := s.Status.Report(r.Context())
	if err != nil {
		return nil, err
	}
	offline := report.PreviewOfflineHouses(i18n.FromContext(r.Context()))
	list := []TakeoverPreview{}
	for _, house := range r.URL.Query()["house"] {
		i := slices.IndexFunc(offline, func(b status.RemovalPreview) bool { return b.House == house })
		if i < 0 {
			return nil, houseNotOfflineError(report, house)
		}
		b := offline[i]
		list = append(list, TakeoverPreview{b.House, b.LastSeen, b.SpacesSafeElsewhere, b.SpacesAtRisk, b.StatusText, b.DataLossText})
	}
	return list, nil
}

// houseNotOfflineError returns the reason why a house cannot be declared lost.
func houseNotOfflineError(r status.Report, house string) error {
	switch {
	case house == r.House:
		return circle.ErrOwnHouse
	case slices.ContainsFunc(r.Houses, func(h status.House) bool { return h.Name == house }):
		return raftnode.ErrBoxStillOnline
	}
	return circle.ErrHouseNotFound
}

func (s *server) handleTakeover(r *http.Request) (any, error) {
	var k TakeoverRequest
	if err := decodeRequest(r, &k); err != nil {
		return nil, err
	}
	return nil, s.Circle.TakeOver(r.Context(), k.LostHouses, k.Keeper, k.Password)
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
