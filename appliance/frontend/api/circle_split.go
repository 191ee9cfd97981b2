package api

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// SplitRequest is a keeper's word about boxes that go their own way.
type SplitRequest struct {
	Boxes    []string `json:"boxes"`
	Keeper   string   `json:"keeper"`
	Password string   `json:"password,omitempty"` // only to sign
	// AllowOneSided: also where somebody's files would be on one side only.
	AllowOneSided bool `json:"anyway,omitempty"`
}

// SplitPreview is what a keeper should know before, in sentences.
type SplitPreview struct {
	LeavingMessage string   `json:"going"`
	StayingMessage string   `json:"staying"`
	CopyMessages   []string `json:"copies"`
	// HasOneSidedFiles says that somebody's files would be on one side only.
	HasOneSidedFiles bool   `json:"lopsided"`
	SignersMessage   string `json:"signs"`
}

// RecreateCircleRequest has a box that is out go on as a circle of its own.
type RecreateCircleRequest struct {
	Name     string `json:"name"`
	Keeper   string `json:"keeper"`
	Password string `json:"password"`
	// ExcludeOtherBoxes: without the boxes that parted together with it.
	ExcludeOtherBoxes bool `json:"alone,omitempty"`
}

// RecreateCircleResult says in which circle it goes on; Moves, that another box had begun that one.
type RecreateCircleResult struct {
	Circle        string `json:"circle"`
	JoinsExisting bool   `json:"moves,omitempty"`
}

func (s *server) registerSplitRoutes(handle func(string, func(*http.Request) (any, error))) {
	handle("POST /v1/part/look", s.splitHandler(s.previewSplit))
	handle("POST /v1/part", s.splitHandler(s.signSplit))
	handle("POST /v1/part/copy", s.splitHandler(func(ctx context.Context, p SplitRequest, keeper ident.AccountID) (any, error) {
		return nil, s.Splits.CopyOneSidedData(ctx, p.Boxes, keeper, nil)
	}))
	handle("POST /v1/part/withdraw", s.splitHandler(func(ctx context.Context, p SplitRequest, keeper ident.AccountID) (any, error) {
		return nil, s.Splits.Withdraw(ctx, p.Boxes, keeper)
	}))
	handle("POST /v1/refound", s.handleRecreateCircle)
}

func (s *server) splitHandler(do func(context.Context, SplitRequest, ident.AccountID) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		var p SplitRequest
		if err := decodeRequest(r, &p); err != nil {
			return nil, err
		}
		keeper, err := s.Circle.Account(p.Keeper)
		if err != nil {
			return nil, err
		}
		out, err := do(r.Context(), p, keeper.ID)
		return out, toSplitAPIError(err)
	}
}

func toSplitAPIError(err error) error {
	if refusal, ok := errors.AsType[*circlesplit.RefusedError](err); ok {
		return &Error{refusal.Code(), refusal.Error()}
	}
	return err
}

func (s *server) previewSplit(ctx context.Context, p SplitRequest, keeper ident.AccountID) (any, error) {
	w := i18n.FromContext(ctx)
	o, err := s.Splits.Preview(ctx, p.Boxes, keeper)
	if err != nil {
		return nil, err
	}
	return SplitPreview{o.Leaving.Translate(w), o.Staying.Translate(w), o.DescribeOneSidedData(w), o.HasOneSidedData(), o.DescribeSigners(w)}, o.CheckCanSign(w)
}

func (s *server) signSplit(ctx context.Context, p SplitRequest, keeper ident.AccountID) (any, error) {
	o, err := s.Splits.Preview(ctx, p.Boxes, keeper)
	if err != nil {
		return nil, err
	}
	if o.HasOneSidedData() && !p.AllowOneSided {
		return nil, &Error{"lopsided", "Some files would be on one side only. Nothing was changed. Have them copied first with --copy, or part all the same with --anyway."}
	}
	return s.Splits.Sign(ctx, p.Boxes, p.Keeper, p.Password)
}

func (s *server) handleRecreateCircle(r *http.Request) (any, error) {
	var req RecreateCircleRequest
	if err := decodeRequest(r, &req); err != nil {
		return nil, err
	}
	var with []ident.BoxID
	if out := s.Splits.Exclusion(); out != nil && !req.ExcludeOtherBoxes {
		for _, b := range out.Companions {
			with = append(with, b.ID)
		}
	}
	existing, err := s.Splits.ContinueAsNewCircle(r.Context(), req.Name, with, req.Keeper, req.Password)
	switch {
	case err != nil:
		return nil, toSplitAPIError(err)
	case existing != nil:
		return RecreateCircleResult{existing.Name, true}, nil
	}
	return RecreateCircleResult{Circle: s.Circle.Roster().Name()}, nil
}

// SplitPreview asks what it means if boxes part.
func (c *Client) PreviewSplit(ctx context.Context, p SplitRequest) (SplitPreview, error) {
	return fetchJSON[SplitPreview](ctx, c, "POST", "/v1/part/look", p)
}

// SignSplit signs that they do.
func (c *Client) SignSplit(ctx context.Context, p SplitRequest) (circlesplit.SignResult, error) {
	return fetchJSON[circlesplit.SignResult](ctx, c, "POST", "/v1/part", p)
}

// CopyBeforeSplit has everybody's files copied to both sides.
func (c *Client) CopyBeforeSplit(ctx context.Context, p SplitRequest) error {
	return c.call(ctx, "POST", "/v1/part/copy", p, nil)
}

// WithdrawSplit takes a keeper's word back.
func (c *Client) WithdrawSplit(ctx context.Context, p SplitRequest) error {
	return c.call(ctx, "POST", "/v1/part/withdraw", p, nil)
}

// RecreateCircle has a box that is out go on as a circle of its own.
func (c *Client) RecreateCircle(ctx context.Context, req RecreateCircleRequest) (RecreateCircleResult, error) {
	return fetchJSON[RecreateCircleResult](ctx, c, "POST", "/v1/refound", req)
}
