package apiserver

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/raftnode"
)

// waitReasons explains the errors of [raftnode.Node.WaitSettled].
var waitReasons = map[error]string{
	raftnode.ErrCatchingUp:       "It could not confirm that it has the latest changes. Other boxes may be offline.",
	raftnode.ErrChunksPending:    "It still lacks the contents of some files.",
	raftnode.ErrWritesPending:    "Other houses have not confirmed some of its changes yet.",
	raftnode.ErrPlacementPending: "A new copy is still being set up, here or at another box.",
	raftnode.ErrUpgradePending:   "The move to a new format level is not finished.",
}

func (s *server) handleWait(r *http.Request) (any, error) {
	var in api.WaitRequest
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	if in.TimeoutSeconds < 0 || in.TimeoutSeconds > api.MaxWaitTimeout.Seconds() {
		return nil, &api.Error{Code: api.CodeBadRequest, Message: "The timeout must be between 0 and 24 hours."}
	}
	if !s.Circle.IsClaimed() {
		return nil, circle.ErrNoCircle
	}
	timeout := time.Duration(in.TimeoutSeconds * float64(time.Second))
	ctx, cancel := context.WithTimeout(r.Context(), cmp.Or(timeout, api.DefaultWaitTimeout))
	defer cancel()
	if err := s.Maintenance.WaitSettled(ctx, s.BoxInfo().MaxFormatLevel); err != nil {
		return nil, &api.Error{Code: api.CodeWaitTimeout, Message: "This box is not up to date yet. " + waitReasons[err]}
	}
	return nil, nil
}
