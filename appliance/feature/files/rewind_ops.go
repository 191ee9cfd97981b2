package files

import (
	"context"

	"redhen/appliance/account/audit"
	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/files/rewind"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
)

// Rewinds returns folders to an earlier time.
type Rewinds struct {
	Service *rewind.Service
	Audit   *audit.Log
}

// Operations returns the operations of this family.
func (s Rewinds) Operations() []ops.Operation {
	managed := ops.Opener[rewind.Space]{Field: "Space", Open: s.open}
	return []ops.Operation{
		ops.Bind(fileapi.ListBursts, ops.Opened(managed, s.listBursts)),
		ops.Bind(fileapi.DismissBursts, ops.OpenedAction(managed, s.dismissBursts)),
		ops.Bind(fileapi.PreviewRewind, ops.Opened(managed, s.preview)),
		ops.BindStream(fileapi.Rewind, ops.Opened(managed, s.rewind)),
	}
}

// open opens a space that the caller manages. At the machine, the caller acts as the owner.
func (s Rewinds) open(_ context.Context, by api.Caller, name string) (rewind.Space, error) {
	if !by.IsAtMachine() {
		return s.Service.Open(by.Account, name)
	}
	sp, err := s.Service.Open("", name)
	if err == nil {
		ops.AuditRead(s.Audit, by, name) // a preview lists the names of files
	}
	return sp, err
}

func (s Rewinds) listBursts(ctx context.Context, sp rewind.Space, in fileapi.PathRequest) ([]rewind.Burst, error) {
	return sp.Bursts(ctx, in.Path)
}

func (s Rewinds) dismissBursts(ctx context.Context, sp rewind.Space, _ fileapi.SpaceRequest) error {
	return sp.Dismiss(ctx)
}

func (s Rewinds) preview(ctx context.Context, sp rewind.Space, in fileapi.RewindRequest) (rewind.Preview, error) {
	return sp.Preview(ctx, in.Request)
}

func (s Rewinds) rewind(_ context.Context, sp rewind.Space, in fileapi.RewindRequest) (api.Job[fileapi.RewindProgress], error) {
	return func(ctx context.Context, send func(fileapi.RewindProgress)) (fileapi.RewindProgress, error) {
		var line fileapi.RewindProgress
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
