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
	return []Operation{
		bind(api.ListBursts, s.listBursts),
		bindAction(api.DismissBursts, s.dismissBursts),
		bind(api.PreviewRewind, s.preview),
		bindStream(api.Rewind, s.rewind),
	}
}

// open opens a space that the caller manages. At the machine, the caller acts as the owner.
func (s Rewinds) open(by api.Caller, name string) (rewind.Space, error) {
	if !by.IsAtMachine() {
		return s.Service.Open(by.Account, name)
	}
	sp, err := s.Service.Open("", name)
	if err == nil {
		auditRead(s.Audit, by, name) // a preview lists the names of files
	}
	return sp, err
}

func (s Rewinds) listBursts(ctx context.Context, by api.Caller, in api.PathRequest) ([]rewind.Burst, error) {
	sp, err := s.open(by, in.Space)
	if err != nil {
		return nil, err
	}
	return sp.Bursts(ctx, in.Path)
}

func (s Rewinds) dismissBursts(ctx context.Context, by api.Caller, in api.SpaceRequest) error {
	sp, err := s.open(by, in.Space)
	if err != nil {
		return err
	}
	return sp.Dismiss(ctx)
}

func (s Rewinds) preview(ctx context.Context, by api.Caller, in api.RewindRequest) (rewind.Preview, error) {
	sp, err := s.open(by, in.Space)
	if err != nil {
		return rewind.Preview{}, err
	}
	return sp.Preview(ctx, in.Request)
}

func (s Rewinds) rewind(_ context.Context, by api.Caller, in api.RewindRequest) (api.Job[api.RewindProgress], error) {
	sp, err := s.open(by, in.Space)
	if err != nil {
		return nil, err
	}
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
