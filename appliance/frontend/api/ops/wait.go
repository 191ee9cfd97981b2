package ops

import (
	"cmp"
	"context"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
	"redhen/images/layout"
	"redhen/raftnode"
)

// Waits lets a caller wait until the box is up to date.
type Waits struct{ Node *raftnode.Node }

// Operations returns the operations of this family.
func (s Waits) Operations() []Operation { return []Operation{BindAction(boxapi.Wait, s.wait)} }

// waitReasons holds the message keys for the errors of [raftnode.Node.WaitSettled].
var waitReasons = map[error]string{
	raftnode.ErrCatchingUp:       "wait.catching-up",
	raftnode.ErrChunksPending:    "wait.chunks",
	raftnode.ErrWritesPending:    "wait.writes",
	raftnode.ErrPlacementPending: "wait.placement",
	raftnode.ErrUpgradePending:   "wait.upgrade",
}

func (s Waits) wait(ctx context.Context, _ api.Caller, in boxapi.WaitRequest) error {
	if in.TimeoutSeconds < 0 || in.TimeoutSeconds > boxapi.MaxWaitTimeout.Seconds() {
		return i18n.Refusal(api.CodeBadRequest, "wait.bad-timeout")
	}
	timeout := time.Duration(in.TimeoutSeconds * float64(time.Second))
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(timeout, boxapi.DefaultWaitTimeout))
	defer cancel()
	if err := s.Node.WaitSettled(ctx, layout.FormatLevel); err != nil {
		return i18n.Conflict(boxapi.CodeWaitTimeout, cmp.Or(waitReasons[err], "wait.pending"))
	}
	return nil
}
