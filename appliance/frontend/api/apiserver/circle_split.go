package apiserver

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

func (s *server) registerSplitRoutes(handle func(string, func(*http.Request) (any, error))) {
	handle("POST /v1/part/look", s.splitHandler(s.previewSplit))
	handle("POST /v1/part", s.splitHandler(s.signSplit))
	handle("POST /v1/part/copy", s.splitHandler(func(ctx context.Context, p api.SplitRequest, keeper ident.AccountID) (any, error) {
		return nil, s.CircleSplitManager.CopyOneSidedData(ctx, p.LeavingBoxes, keeper, nil)
	}))
	handle("POST /v1/part/withdraw", s.splitHandler(func(ctx context.Context, p api.SplitRequest, keeper ident.AccountID) (any, error) {
		return nil, s.CircleSplitManager.Withdraw(ctx, p.LeavingBoxes, keeper)
	}))
	handle("POST /v1/refound", s.handleRecreateCircle)
}

// splitHandler returns a handler for a request about splitting the circle in two. The handler
// decodes an [api.SplitRequest], looks up the account of the keeper named in it, and calls do with
// both.
func (s *server) splitHandler(do func(context.Context, api.SplitRequest, ident.AccountID) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		var p api.SplitRequest
		if err := decodeRequest(r, &p); err != nil {
			return nil, err
		}
		keeper, err := s.Circle.Account(p.KeeperLogin)
		if err != nil {
			return nil, err
		}
		out, err := do(r.Context(), p, keeper.ID)
		return out, toAPIRefusal(err)
	}
}

// toAPIRefusal converts an [i18n.Error], with which a package rejects a request, to an
// [api.Error] that has the same code and message. It returns other errors unchanged.
func toAPIRefusal(err error) error {
	if refusal, ok := errors.AsType[*i18n.Error](err); ok {
		return &api.Error{Code: refusal.Code(), Message: refusal.Error()}
	}
	return err
}

func (s *server) previewSplit(ctx context.Context, p api.SplitRequest, keeper ident.AccountID) (any, error) {
	w := i18n.FromContext(ctx)
	o, err := s.CircleSplitManager.Preview(ctx, p.LeavingBoxes, keeper)
	if err != nil {
		return nil, err
	}
	return api.SplitPreview{
		LeavingBoxesText:       o.LeavingBoxes.Translate(w),
		StayingBoxesText:       o.StayingBoxes.Translate(w),
		OneSidedDataMessages:   o.DescribeOneSidedData(w),
		HasOneSidedFiles:       o.HasOneSidedData(),
		RequiredSignersMessage: o.DescribeSigners(w),
	}, o.CheckCanSign(w)
}

func (s *server) signSplit(ctx context.Context, p api.SplitRequest, keeper ident.AccountID) (any, error) {
	o, err := s.CircleSplitManager.Preview(ctx, p.LeavingBoxes, keeper)
	if err != nil {
		return nil, err
	}
	if o.HasOneSidedData() && !p.AllowOneSidedFiles {
		return nil, &api.Error{Code: "lopsided", Message: "Some files would be on one side only. Nothing was changed. Copy them first with --copy, or split without them with --anyway."}
	}
	return s.CircleSplitManager.Sign(ctx, p.LeavingBoxes, p.KeeperLogin, p.Password)
}

func (s *server) handleRecreateCircle(r *http.Request) (any, error) {
	var req api.RecreateCircleRequest
	if err := decodeRequest(r, &req); err != nil {
		return nil, err
	}
	var with []ident.BoxID
	if out := s.CircleSplitManager.Exclusion(); out != nil && !req.ExcludeOtherBoxes {
		for _, b := range out.CoDepartedBoxes {
			with = append(with, b.ID)
		}
	}
	existing, err := s.CircleSplitManager.ContinueAsNewCircle(r.Context(), req.Name, with, req.KeeperLogin, req.Password)
	switch {
	case err != nil:
		return nil, toAPIRefusal(err)
	case existing != nil:
		return api.RecreateCircleResult{CircleName: existing.Name, JoinsExistingCircle: true}, nil
	}
	return api.RecreateCircleResult{CircleName: s.Circle.Roster().Name()}, nil
}
