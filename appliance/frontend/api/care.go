package api

import (
	"context"
	"net/http"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/maintenance/scrub"
)

// Care is what this box does for what it keeps; *raftnode.Node is one.
type Care interface {
	// Scrub reads everything again at once; tell hears every second where it is.
	Scrub(ctx context.Context, tell func(scrub.Status)) (scrub.Round, error)
	// Damaged lists the damaged notes of what no other house has yet; GiveUpDamaged removes them.
	Damaged() []raftnode.DamagedJournal
	GiveUpDamaged() error
}

var _ Care = (*raftnode.Node)(nil)

// Scrubbing is one step of reading everything again; the last one has Result or Error.
type Scrubbing struct {
	Read   int64         `json:"read,omitempty"`  // bytes
	Total  int64         `json:"total,omitempty"` // bytes
	Result *status.Check `json:"result,omitempty"`
	// Sentence says what came of it.
	Sentence string `json:"sentence,omitempty"`
	Error    *Error `json:"error,omitempty"`
}

// scrub streams its steps, a line each. When the client goes away, the box reads on
// at its usual pace.
func (s *server) scrub(w http.ResponseWriter, r *http.Request) {
	if !s.Circle.Claimed() {
		s.answer(w, nil, circle.ErrNoCircle)
		return
	}
	tell := telling[Scrubbing](w)
	last, err := s.Care.Scrub(r.Context(), func(st scrub.Status) { tell(Scrubbing{Read: st.Round.Bytes, Total: st.Total}) })
	if err != nil {
		tell(Scrubbing{Error: s.trouble("scrub", err)})
		return
	}
	check := status.CheckOf(i18n.English(), scrub.Status{Last: last}, time.Now())
	tell(Scrubbing{Read: last.Bytes, Total: last.Bytes, Result: &check, Sentence: check.Sentence(i18n.English())})
}

// Unsent is what the disk damaged of the box's notes of what no other house has yet.
type Unsent struct {
	Notes int `json:"notes"` // damaged ones that are kept aside
	// Sentence says what became of them, and what is lost once they are given up; empty when there is none.
	Sentence string `json:"sentence,omitempty"`
}

func (s *server) unsent(r *http.Request) (any, error) {
	aside := s.Care.Damaged()
	if len(aside) == 0 {
		return Unsent{}, nil
	}
	all := func(ident.ShardID) bool { return true } // who may open the socket may read the disk
	return Unsent{len(aside), status.Unsent(i18n.In(r.Context()), aside, all)}, nil
}

func (s *server) giveUpUnsent(*http.Request) (any, error) { return nil, s.Care.GiveUpDamaged() }

// Unsent asks what the disk damaged of what no other house has yet.
func (c *Client) Unsent(ctx context.Context) (Unsent, error) {
	return got[Unsent](ctx, c, "GET", "/v1/unsent", nil)
}

// GiveUpUnsent has the box remove its damaged notes.
func (c *Client) GiveUpUnsent(ctx context.Context) error {
	return c.ask(ctx, "DELETE", "/v1/unsent", nil, nil)
}

// Scrub has the box read everything again that it keeps; tell hears how far it is.
// It returns the last step.
func (c *Client) Scrub(ctx context.Context, tell func(Scrubbing)) (Scrubbing, error) {
	return followed(ctx, c, "/v1/scrub", nil, tell)
}

// Restored tells the box that its data was restored from an old copy.
func (c *Client) Restored(ctx context.Context) error {
	return c.ask(ctx, "POST", "/v1/restored", nil, nil)
}
