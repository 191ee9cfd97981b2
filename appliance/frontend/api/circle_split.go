package api

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// SplitRequest is a keeper's request concerning a circle split, in which the listed boxes leave to
// form their own circle.
type SplitRequest struct {
	LeavingBoxes []string `json:"boxes"`
	Keeper       string   `json:"keeper"`
	Password     string   `json:"password,omitempty"` // needed only for signing
	// AllowOneSidedFiles allows the circle to split even if some user's files would end up only on
	// the leaving boxes or only on the staying boxes.
	AllowOneSidedFiles bool `json:"anyway,omitempty"`
}

// SplitPreview holds, as sentences, what a keeper should know before signing a circle split.
type SplitPreview struct {
	LeavingSideMessage string   `json:"going"`
	StayingSideMessage string   `json:"staying"`
	CopyMessages       []string `json:"copies"`
	// HasOneSidedFiles reports that after the circle split, some user's files would be only on the
	// leaving boxes or only on the staying boxes.
	HasOneSidedFiles       bool   `json:"lopsided"`
	RequiredSignersMessage string `json:"signs"`
}

// RecreateCircleRequest asks a box that is no longer a member of its circle to continue as a circle
// of its own.
type RecreateCircleRequest struct {
	Name     string `json:"name"`
	Keeper   string `json:"keeper"`
	Password string `json:"password"`
	// ExcludeOtherBoxes leaves out of the new circle the other boxes that left the old circle
	// together with this box.
	ExcludeOtherBoxes bool `json:"alone,omitempty"`
}

// RecreateCircleResult names the new circle in which a box continues after leaving its old one.
// JoinsExistingCircle reports that another box had already created the new circle, so this box
// joins it.
type RecreateCircleResult struct {
	Circle              string `json:"circle"`
	JoinsExistingCircle bool   `json:"moves,omitempty"`
}

func (s *server) registerSplitRoutes(handle func(string, func(*http.Request) (any, error))) {
	handle("POST /v1/part/look", s.splitHandler(s.previewSplit))
	handle("POST /v1/part", s.splitHandler(s.signSplit))
	handle("POST /v1/part/copy", s.splitHandler(func(ctx context.Context, p SplitRequest, keeper ident.AccountID) (any, error) {
		return nil, s.CircleSplitManager.CopyOneSidedData(ctx, p.LeavingBoxes, keeper, nil)
	}))
	handle("POST /v1/part/withdraw", s.splitHandler(func(ctx context.Context, p SplitRequest, keeper ident.AccountID) (any, error) {
		return nil, s.CircleSplitManager.Withdraw(ctx, p.LeavingBoxes, keeper)
	}))
	handle("POST /v1/refound", s.handleRecreateCircle)
}

// splitHandler returns a handler that decodes a SplitRequest, looks up its keeper and calls do.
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

// toSplitAPIError converts a refusal of package circlesplit to an Error. It returns other errors
// unchanged.
func toSplitAPIError(err error) error {
	if refusal, ok := errors.AsType[*circlesplit.RefusedError](err); ok {
		return &Error{refusal.Code(), refusal.Error()}
	}
	return err
}

func (s *server) previewSplit(ctx context.Context, p SplitRequest, keeper ident.AccountID) (any, error) {
	w := i18n.FromContext(ctx)
	o, err := s.CircleSplitManager.Preview(ctx, p.LeavingBoxes, keeper)
	if err != nil {
		return nil, err
	}
	return SplitPreview{o.LeavingBoxes.Translate(w), o.StayingBoxes.Translate(w), o.DescribeOneSidedData(w), o.HasOneSidedData(), o.DescribeSigners(w)}, o.CheckCanSign(w)
}

func (s *server) signSplit(ctx context.Context, p SplitRequest, keeper ident.AccountID) (any, error) {
	o, err := s.CircleSplitManager.Preview(ctx, p.LeavingBoxes, keeper)
	if err != nil {
		return nil, err
	}
	if o.HasOneSidedData() && !p.AllowOneSidedFiles {
		return nil, &Error{"lopsided", "Some files would be on one side only. Nothing was changed. Have them copied first with --copy, or part all the same with --anyway."}
	}
	return s.CircleSplitManager.Sign(ctx, p.LeavingBoxes, p.Keeper, p.Password)
}

func (s *server) handleRecreateCircle(r *http.Request) (any, error) {
	var req RecreateCircleRequest
	if err := decodeRequest(r, &req); err != nil {
		return nil, err
	}
	var with []ident.BoxID
	if out := s.CircleSplitManager.Exclusion(); out != nil && !req.ExcludeOtherBoxes {
		for _, b := range out.CoDepartedBoxes {
			with = append(with, b.ID)
		}
	}
	existing, err := s.CircleSplitManager.ContinueAsNewCircle(r.Context(), req.Name, with, req.Keeper, req.Password)
	switch {
	case err != nil:
		return nil, toSplitAPIError(err)
	case existing != nil:
		return RecreateCircleResult{existing.Name, true}, nil
	}
	return RecreateCircleResult{Circle: s.Circle.Roster().Name()}, nil
}

// PreviewSplit describes what would happen if the boxes in p.LeavingBoxes left the circle to form
// their own.
func (c *Client) PreviewSplit(ctx context.Context, p SplitRequest) (SplitPreview, error) {
	return fetchJSON[SplitPreview](ctx, c, "POST", "/v1/part/look", p)
}

// SignSplit submits a keeper's signature for a circle split.
func (c *Client) SignSplit(ctx context.Context, p SplitRequest) (circlesplit.SignResult, error) {
	return fetchJSON[circlesplit.SignResult](ctx, c, "POST", "/v1/part", p)
}

// CopyBeforeSplit prepares for splitting the circle in two. It copies files so that both the
// leaving and the staying boxes have every user's files.
func (c *Client) CopyBeforeSplit(ctx context.Context, p SplitRequest) error {
	return c.call(ctx, "POST", "/v1/part/copy", p, nil)
}

// WithdrawSplit withdraws a keeper's signature for a circle split.
func (c *Client) WithdrawSplit(ctx context.Context, p SplitRequest) error {
	return c.call(ctx, "POST", "/v1/part/withdraw", p, nil)
}

// RecreateCircle makes a box that is no longer a member of its circle continue as a circle of its
// own.
func (c *Client) RecreateCircle(ctx context.Context, req RecreateCircleRequest) (RecreateCircleResult, error) {
	return fetchJSON[RecreateCircleResult](ctx, c, "POST", "/v1/refound", req)
}
