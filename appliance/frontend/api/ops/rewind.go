package ops

import (
	"context"

	"redhen/appliance/account/audit"
	"redhen/appliance/files/rewind"
	"redhen/appliance/frontend/api"
)

// Rewinds returns folders to an earlier time.
type Rewinds struct {
	Service *rewind.Service
	Audit   *audit.Log
}

// Operations returns the operations of this family.
func (s Rewinds) Operations() []Operation {
	managed := opener[rewind.Space]{"Space", s.open}
	return []Operation{
		bind(api.ListBursts, opened(managed, s.listBursts)),
		bind(api.DismissBursts, openedAction(managed, s.dismissBursts)),
		bind(api.PreviewRewind, opened(managed, s.preview)),
		bindStream(api.Rewind, opened(managed, s.rewind)),
	}
}

// open opens a space that the caller manages. At the machine, the caller acts as the owner.
func (s Rewinds) open(_ context.Context, by api.Caller, name string) (rewind.Space, error) {
	if !by.IsAtMachine() {
		return s.Service.Open(by.Account, name)
	}
	sp, err := s.Service.Open("", name)
	if err == nil {
		auditRead(s.Audit, by, name) // a preview lists the names of files
	}
	return sp, err
}

func (s Rewinds) listBursts(ctx context.Context, sp rewind.Space, in api.PathRequest) ([]rewind.Burst, error) {
	return sp.Bursts(ctx, in.Path)
}

func (s Rewinds) dismissBursts(ctx context.Context, sp rewind.Space, _ api.SpaceRequest) error {
	return sp.Dismiss(ctx)
}

func (s Rewinds) preview(ctx context.Context, sp rewind.Space, in api.RewindRequest) (rewind.Preview, error) {
	return sp.Preview(ctx, in.Request)
}

func (s Rewinds) rewind(_ context.Context, sp rewind.Space, in api.RewindRequest) (api.Job[api.RewindProgress], error) {
	return func(ctx context.Context, send func(api.RewindProgress)) (api.RewindProgress, error) {
		var line api.RewindProgress
		result, err := sp.Rewind(ctx, in.Request, func(done, total int) {
			line.DoneCount, line.TotalCount = done, total
			send(line)
		})
		if line.Undo = result.Undo; err == nil {
			line.Result = &result
		}
		return line, err
	}, nil
}
