package api

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Part is a keeper's word about boxes that go their own way.
type Part struct {
	Boxes    []string `json:"boxes"`
	Keeper   string   `json:"keeper"`
	Password string   `json:"password,omitempty"` // only to sign
	// Anyway: also where somebody's files would be on one side only.
	Anyway bool `json:"anyway,omitempty"`
}

// PartBrief is what a keeper should know before, in sentences.
type PartBrief struct {
	Going   string   `json:"going"`
	Staying string   `json:"staying"`
	Copies  []string `json:"copies"`
	// Lopsided says that somebody's files would be on one side only.
	Lopsided bool   `json:"lopsided"`
	Signs    string `json:"signs"`
}

// Refound has a box that is out go on as a circle of its own.
type Refound struct {
	Name     string `json:"name"`
	Keeper   string `json:"keeper"`
	Password string `json:"password"`
	// Alone: without the boxes that parted together with it.
	Alone bool `json:"alone,omitempty"`
}

// Refounded says in which circle it goes on; Moves, that another box had begun that one.
type Refounded struct {
	Circle string `json:"circle"`
	Moves  bool   `json:"moves,omitempty"`
}

func (s *server) partRoutes(handle func(string, func(*http.Request) (any, error))) {
	handle("POST /v1/part/look", s.aboutParting(s.partBrief))
	handle("POST /v1/part", s.aboutParting(s.part))
	handle("POST /v1/part/copy", s.aboutParting(func(ctx context.Context, p Part, keeper ident.AccountID) (any, error) {
		return nil, s.Partings.CopyFirst(ctx, p.Boxes, keeper, nil)
	}))
	handle("POST /v1/part/withdraw", s.aboutParting(func(ctx context.Context, p Part, keeper ident.AccountID) (any, error) {
		return nil, s.Partings.Withdraw(ctx, p.Boxes, keeper)
	}))
	handle("POST /v1/refound", s.refound)
}

func (s *server) aboutParting(do func(context.Context, Part, ident.AccountID) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		var p Part
		if err := decode(r, &p); err != nil {
			return nil, err
		}
		keeper, err := s.Circle.Account(p.Keeper)
		if err != nil {
			return nil, err
		}
		out, err := do(r.Context(), p, keeper.ID)
		return out, partingError(err)
	}
}

func partingError(err error) error {
	if no, ok := errors.AsType[*circlesplit.Refusal](err); ok {
		return &Error{no.Code(), no.Error()}
	}
	return err
}

func (s *server) partBrief(ctx context.Context, p Part, keeper ident.AccountID) (any, error) {
	w := i18n.In(ctx)
	o, err := s.Partings.Outlook(ctx, p.Boxes, keeper)
	if err != nil {
		return nil, err
	}
	return PartBrief{o.Going.In(w), o.Staying.In(w), o.Copies(w), o.Lopsided(), o.Signs(w)}, o.Hindrance(w)
}

func (s *server) part(ctx context.Context, p Part, keeper ident.AccountID) (any, error) {
	o, err := s.Partings.Outlook(ctx, p.Boxes, keeper)
	if err != nil {
		return nil, err
	}
	if o.Lopsided() && !p.Anyway {
		return nil, &Error{"lopsided", "Some files would be on one side only. Nothing was changed. Have them copied first with --copy, or part all the same with --anyway."}
	}
	return s.Partings.Sign(ctx, p.Boxes, p.Keeper, p.Password)
}

func (s *server) refound(r *http.Request) (any, error) {
	var ask Refound
	if err := decode(r, &ask); err != nil {
		return nil, err
	}
	var with []ident.BoxID
	if out := s.Partings.Out(); out != nil && !ask.Alone {
		for _, b := range out.With {
			with = append(with, b.ID)
		}
	}
	begun, err := s.Partings.GoOn(r.Context(), ask.Name, with, ask.Keeper, ask.Password)
	switch {
	case err != nil:
		return nil, partingError(err)
	case begun != nil:
		return Refounded{begun.Name, true}, nil
	}
	return Refounded{Circle: s.Circle.Roster().Name()}, nil
}

// PartBrief asks what it means if boxes part.
func (c *Client) PartBrief(ctx context.Context, p Part) (PartBrief, error) {
	return got[PartBrief](ctx, c, "POST", "/v1/part/look", p)
}

// Part signs that they do.
func (c *Client) Part(ctx context.Context, p Part) (circlesplit.Word, error) {
	return got[circlesplit.Word](ctx, c, "POST", "/v1/part", p)
}

// CopyBeforeParting has everybody's files copied to both sides.
func (c *Client) CopyBeforeParting(ctx context.Context, p Part) error {
	return c.ask(ctx, "POST", "/v1/part/copy", p, nil)
}

// WithdrawParting takes a keeper's word back.
func (c *Client) WithdrawParting(ctx context.Context, p Part) error {
	return c.ask(ctx, "POST", "/v1/part/withdraw", p, nil)
}

// Refound has a box that is out go on as a circle of its own.
func (c *Client) Refound(ctx context.Context, ask Refound) (Refounded, error) {
	return got[Refounded](ctx, c, "POST", "/v1/refound", ask)
}
