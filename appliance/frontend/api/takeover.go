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

// Takeover says that houses are lost for good, so many that the circle can decide
// nothing, in the name of the keeper of this box.
type Takeover struct {
	Houses   []string `json:"houses"`
	Keeper   string   `json:"keeper"`
	Password string   `json:"password"`
}

// TakeoverBrief is what a person should know of a house before saying that it is lost for good.
type TakeoverBrief struct {
	House string `json:"house"`
	// LastSeen is when a box in reach heard it last; zero: not since the start.
	LastSeen time.Time `json:"lastSeen,omitzero"`
	// Elsewhere names what other houses have completely, Doubtful what none in reach has.
	Elsewhere []string `json:"elsewhere"`
	Doubtful  []string `json:"doubtful,omitempty"`
	// Known and Lost say the same in sentences.
	Known string `json:"known"`
	Lost  string `json:"lost"`
}

// takeoverBriefs tells what is known of each house that is asked for, and what may be lost with it.
func (s *server) takeoverBriefs(r *http.Request) (any, error) {
	if !s.Circle.Claimed() {
		return nil, circle.ErrNoCircle
	}
	report, err := s.Status.Report(r.Context())
	if err != nil {
		return nil, err
	}
	dark := report.Dark(i18n.In(r.Context()))
	list := []TakeoverBrief{}
	for _, house := range r.URL.Query()["house"] {
		i := slices.IndexFunc(dark, func(b status.Brief) bool { return b.House == house })
		if i < 0 {
			return nil, whyNotDark(report, house)
		}
		b := dark[i]
		list = append(list, TakeoverBrief{b.House, b.LastSeen, b.Elsewhere, b.Doubtful, b.Known, b.Lost})
	}
	return list, nil
}

// whyNotDark says why a house cannot be given up.
func whyNotDark(r status.Report, house string) error {
	switch {
	case house == r.House:
		return circle.ErrOwnHouse
	case slices.ContainsFunc(r.Houses, func(h status.House) bool { return h.Name == house }):
		return raftnode.ErrNotLost
	}
	return circle.ErrNoHouse
}

func (s *server) takeover(r *http.Request) (any, error) {
	var k Takeover
	if err := decode(r, &k); err != nil {
		return nil, err
	}
	return nil, s.Circle.TakeOver(r.Context(), k.Houses, k.Keeper, k.Password)
}

// TakeoverBriefs asks what is known of houses that are not in reach, and what may be lost with them.
func (c *Client) TakeoverBriefs(ctx context.Context, houses ...string) ([]TakeoverBrief, error) {
	return got[[]TakeoverBrief](ctx, c, "GET", "/v1/takeover?"+url.Values{"house": houses}.Encode(), nil)
}

// TakeOver has the circle go on from this box without houses that are lost.
func (c *Client) TakeOver(ctx context.Context, k Takeover) error {
	return c.ask(ctx, "POST", "/v1/takeover", k, nil)
}
