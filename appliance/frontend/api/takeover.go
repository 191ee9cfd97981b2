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

// TakeoverRequest says that houses are lost for good, so many that the circle can decide
// nothing, in the name of the keeper of this box.
type TakeoverRequest struct {
	Houses   []string `json:"houses"`
	Keeper   string   `json:"keeper"`
	Password string   `json:"password"`
}

// TakeoverPreview is what a person should know of a house before saying that it is lost for good.
type TakeoverPreview struct {
	House string `json:"house"`
	// LastSeen is when a box in reach heard it last; zero: not since the start.
	LastSeen time.Time `json:"lastSeen,omitzero"`
	// SafeElsewhere names what other houses have completely, Doubtful what none in reach has.
	SafeElsewhere []string `json:"elsewhere"`
	AtRisk        []string `json:"doubtful,omitempty"`
	// KnownMessage and Lost say the same in sentences.
	KnownMessage string `json:"known"`
	LossMessage  string `json:"lost"`
}

// handleTakeoverPreviews tells what is known of each house that is asked for, and what may be lost with it.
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
		list = append(list, TakeoverPreview{b.House, b.LastSeen, b.SafeElsewhere, b.AtRisk, b.StatusText, b.DataLoss})
	}
	return list, nil
}

// houseNotOfflineError says why a house cannot be given up.
func houseNotOfflineError(r status.Report, house string) error {
	switch {
	case house == r.House:
		return circle.ErrOwnHouse
	case slices.ContainsFunc(r.Houses, func(h status.House) bool { return h.Name == house }):
		return raftnode.ErrBoxStillOnline
	}
	return circle.ErrNoHouse
}

func (s *server) handleTakeover(r *http.Request) (any, error) {
	var k TakeoverRequest
	if err := decodeRequest(r, &k); err != nil {
		return nil, err
	}
	return nil, s.Circle.TakeOver(r.Context(), k.Houses, k.Keeper, k.Password)
}

// PreviewTakeover asks what is known of houses that are not in reach, and what may be lost with them.
func (c *Client) PreviewTakeover(ctx context.Context, houses ...string) ([]TakeoverPreview, error) {
	return fetchJSON[[]TakeoverPreview](ctx, c, "GET", "/v1/takeover?"+url.Values{"house": houses}.Encode(), nil)
}

// TakeOver has the circle go on from this box without houses that are lost.
func (c *Client) TakeOver(ctx context.Context, k TakeoverRequest) error {
	return c.call(ctx, "POST", "/v1/takeover", k, nil)
}
