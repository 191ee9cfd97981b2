package ops

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"time"

	"redhen/appliance/account/audit"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/program"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
)

// progressInterval is the time between two lines about the progress of an image.
const progressInterval = time.Second

// Programs manages the programs of hosted services.
type Programs struct {
	Services Services
	Manager  *program.Manager
}

// Operations returns the operations of this family.
func (p Programs) Operations() []Operation {
	as := opener[manager]{"As", p.Services.manager}
	return []Operation{
		bindStream(api.InstallProgram, p.install),
		bindStream(api.UploadProgram, p.upload),
		bind(api.ListSnapshots, opened(as, p.listSnapshots)),
		bind(api.RollBackService, opened(as, p.rollBack)),
		bindRaw(api.DownloadServiceData, opened(as, p.download)),
		bind(api.GetServiceLog, opened(as, p.log)),
		bind(api.ExecInService, opened(as, p.exec)),
		bind(api.ListHosting, p.listHosting),
		bindAction(api.AllowHosting, p.allow),
		bindAction(api.WithdrawHosting, p.withdraw),
	}
}

type programJob = api.Job[api.ProgramProgress]

func (p Programs) install(ctx context.Context, by api.Caller, in api.ProgramRequest) (programJob, error) {
	return p.prepare(ctx, by, in, nil)
}

func (p Programs) upload(ctx context.Context, by api.Caller, in api.UploadProgramRequest) (programJob, error) {
	request := api.ProgramRequest{Service: in.Service, As: in.As, IsUpdate: in.IsUpdate}
	decoder := json.NewDecoder(io.LimitReader(in.Content, api.MaxRequestBodyBytes))
	decoder.DisallowUnknownFields()
	if decoder.Decode(&request) != nil {
		return nil, ErrUnreadable
	}
	archive := bufio.NewReader(io.MultiReader(decoder.Buffered(), in.Content))
	if next, _ := archive.Peek(1); string(next) == "\n" { // as echo writes it
		_, _ = archive.Discard(1)
	}
	return p.prepare(ctx, by, request, archive)
}

func (p Programs) prepare(ctx context.Context, by api.Caller, in api.ProgramRequest, archive io.Reader) (programJob, error) {
	user, err := p.Services.manager(ctx, by, in.As)
	if err != nil {
		return nil, err
	} else if in.IsUpdate && in.Preset+in.Audience != "" {
		return nil, ErrUnreadable
	}
	change, err := p.Manager.Prepare(ctx, program.Request{
		User: user.id, Service: in.Service, ProgramSettings: in.ProgramSettings, Archive: archive,
		IsKeeper: by.IsBoxKeeper, IsUpdate: in.IsUpdate, Preset: in.Preset, Audience: in.Audience,
	})
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, onProgress func(api.ProgramProgress)) (line api.ProgramProgress, _ error) {
		var reportedAt time.Time
		err := change.Apply(ctx, func(done, total int64) {
			isNews := done != line.DoneBytes && (done == total || time.Since(reportedAt) >= progressInterval)
			if line.DoneBytes, line.TotalBytes = done, total; isNews {
				reportedAt = time.Now()
				onProgress(line)
			}
		})
		if user.audit.RecordCommand(err, user.id, audit.ProgramChanged, in.Service); err != nil {
			return line, err
		}
		line.Result = &service.Overview{Name: in.Service}
		if s, err := p.Services.Console.ByName(in.Service); err == nil {
			*line.Result, _ = p.Services.Console.Overview(ctx, s) // the change stands, so this is no failure
		}
		return line, nil
	}, nil
}

func (p Programs) listSnapshots(ctx context.Context, user manager, in api.SnapshotListRequest) ([]service.Snapshot, error) {
	return p.Manager.History(ctx, user.id, in.Service, in.WantsAll)
}

func (p Programs) rollBack(ctx context.Context, user manager, in api.SnapshotRequest) (service.Snapshot, error) {
	chosen, err := p.Manager.GoBack(ctx, user.id, in.Service, in.Snapshot)
	user.audit.RecordCommand(err, user.id, audit.ProgramChanged, in.Service)
	return chosen, err
}

func (p Programs) download(ctx context.Context, user manager, in api.SnapshotRequest) (http.Handler, error) {
	archive, savedAt, err := p.Manager.OpenData(ctx, user.id, in.Service, in.Snapshot)
	if err != nil {
		return nil, err
	}
	user.audit.Record(user.id, audit.SpaceRead, in.Service)
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		defer archive.Close()
		name := in.Service + savedAt.UTC().Format("-2006-01-02-150405") + ".tar"
		w.Header().Set("Content-Type", "application/x-tar")
		w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
		if _, err := io.Copy(w, archive); err != nil {
			panic(http.ErrAbortHandler) // a truncated archive must not look complete
		}
	}), nil
}

func (p Programs) log(ctx context.Context, user manager, in api.ServiceRequest) ([]service.Output, error) {
	logs, err := p.Manager.Log(ctx, user.id, in.Service)
	user.audit.RecordCommand(err, user.id, audit.SpaceRead, in.Service)
	return logs, err
}

func (p Programs) exec(ctx context.Context, user manager, in api.ExecRequest) (service.Output, error) {
	if _, err := p.Services.Console.Lookup(user.id, in.Service); err != nil {
		return service.Output{}, err
	}
	user.audit.Record(user.id, audit.ProgramCommand, in.Service) // first, because the command may outlast the request
	return p.Manager.Exec(ctx, user.id, in.Service, in.Args)
}

func (p Programs) listHosting(ctx context.Context, _ api.Caller, _ api.None) ([]service.HostingOverview, error) {
	return p.Manager.Hosting(i18n.FromContext(ctx))
}

func (p Programs) allow(ctx context.Context, by api.Caller, in api.AllowHostingRequest) error {
	return p.Manager.Allow(ctx, by.Account, in.Service, hosting.Limits{MemoryMiB: in.MemoryMiB, DiskMiB: in.DiskMiB})
}

func (p Programs) withdraw(ctx context.Context, by api.Caller, in api.WithdrawHostingRequest) error {
	return p.Manager.Withdraw(ctx, by.Account, in.Service)
}
