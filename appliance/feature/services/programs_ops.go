package services

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"time"

	"redhen/appliance/account/audit"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/program"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/serviceapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
)

// progressInterval is the time between two lines about the progress of an image.
const progressInterval = time.Second

// Programs manages the programs of hosted services.
type Programs struct {
	Services Services
	Manager  *program.Manager
	// FindTree returns the files that an export has for the named program.
	FindTree func(name string) (export.Tree, bool)
}

// Operations returns the operations of this family.
func (p Programs) Operations() []ops.Operation {
	as := ops.Opener[manager]{Field: "As", Open: p.Services.manager}
	return []ops.Operation{
		ops.BindStream(serviceapi.InstallProgram, p.install),
		ops.BindStream(serviceapi.UploadProgram, p.upload),
		ops.Bind(serviceapi.ListSnapshots, ops.Opened(as, p.listSnapshots)),
		ops.Bind(serviceapi.RollBackService, ops.Opened(as, p.rollBack)),
		ops.BindRaw(serviceapi.DownloadServiceData, ops.Opened(as, p.download)),
		ops.Bind(serviceapi.GetServiceLog, ops.Opened(as, p.log)),
		ops.Bind(serviceapi.ExecInService, ops.Opened(as, p.exec)),
		ops.Bind(serviceapi.ExecWithInput, ops.Opened(as, p.execWithInput)),
		ops.Bind(serviceapi.UploadServiceData, ops.Opened(as, p.uploadData)),
		ops.BindRaw(serviceapi.ExportProgram, ops.Opened(as, p.export)),
		ops.Bind(serviceapi.ListHosting, p.listHosting),
		ops.BindAction(serviceapi.AllowHosting, p.allow),
		ops.BindAction(serviceapi.WithdrawHosting, p.withdraw),
	}
}

type programJob = api.Job[serviceapi.ProgramProgress]

func (p Programs) install(ctx context.Context, by api.Caller, in serviceapi.ProgramRequest) (programJob, error) {
	return p.prepare(ctx, by, in, nil)
}

func (p Programs) upload(ctx context.Context, by api.Caller, in serviceapi.UploadProgramRequest) (programJob, error) {
	request := serviceapi.ProgramRequest{Service: in.Service, As: in.As, IsUpdate: in.IsUpdate}
	decoder := json.NewDecoder(io.LimitReader(in.Content, api.MaxRequestBodyBytes))
	decoder.DisallowUnknownFields()
	if decoder.Decode(&request) != nil {
		return nil, ops.ErrUnreadable
	}
	archive := bufio.NewReader(io.MultiReader(decoder.Buffered(), in.Content))
	if next, _ := archive.Peek(1); string(next) == "\n" { // as echo writes it
		_, _ = archive.Discard(1)
	}
	return p.prepare(ctx, by, request, archive)
}

func (p Programs) prepare(ctx context.Context, by api.Caller, in serviceapi.ProgramRequest, archive io.Reader) (programJob, error) {
	user, err := p.Services.manager(ctx, by, in.As)
	if err != nil {
		return nil, err
	} else if in.IsUpdate && in.Preset+in.Audience != "" {
		return nil, ops.ErrUnreadable
	}
	change, err := p.Manager.Prepare(ctx, program.Request{
		User: user.id, Service: in.Service, ProgramSettings: in.ProgramSettings, Archive: archive,
		IsKeeper: by.IsBoxKeeper, IsUpdate: in.IsUpdate, Preset: in.Preset, Audience: in.Audience,
	})
	if err != nil {
		return nil, err
	}
	return p.job(user, in.Service, change.Apply), nil
}

// job returns the work that applies a change to the named service, and reports its progress.
func (p Programs) job(user manager, name string, apply func(context.Context, func(image.Progress)) error) programJob {
	return func(ctx context.Context, onProgress func(serviceapi.ProgramProgress)) (line serviceapi.ProgramProgress, _ error) {
		var reportedAt time.Time
		before, _ := p.Services.Console.ByName(name) // zero for a new service
		err := apply(ctx, func(now image.Progress) {
			isDue := now.DoneBytes == now.TotalBytes || time.Since(reportedAt) >= progressInterval
			isNews := now.IsWaiting || line.IsWaiting || (isDue && now.DoneBytes != line.DoneBytes)
			line = serviceapi.ProgramProgress{DoneBytes: now.DoneBytes, TotalBytes: now.TotalBytes, IsWaiting: now.IsWaiting}
			if isNews {
				reportedAt = time.Now()
				onProgress(line)
			}
		})
		line.IsWaiting = false
		if user.audit.RecordCommand(err, user.id, audit.ProgramChanged, name); err != nil {
			return line, err
		}
		line.Result = &service.Overview{Name: name}
		if s, err := p.Services.Console.ByName(name); err == nil {
			*line.Result, _ = p.Services.Console.Overview(ctx, s) // the change stands, so this is no failure
			warnAboutRemovals(ctx, line.Result, before, s)
		}
		return line, nil
	}
}

func (p Programs) listSnapshots(ctx context.Context, user manager, in serviceapi.SnapshotListRequest) ([]service.Snapshot, error) {
	if in.Snapshot != "" {
		chosen, err := p.Manager.PreviewGoBack(ctx, user.id, in.Service, in.Snapshot)
		return []service.Snapshot{chosen}, err
	}
	return p.Manager.History(ctx, user.id, in.Service, in.WantsAll)
}

func (p Programs) rollBack(ctx context.Context, user manager, in serviceapi.RollBackRequest) (service.Snapshot, error) {
	chosen, err := p.Manager.GoBack(ctx, user.id, in.Service, in.Snapshot, in.KeepsSecrets)
	user.audit.RecordCommand(err, user.id, audit.ProgramChanged, in.Service)
	return chosen, err
}

func (p Programs) download(ctx context.Context, user manager, in serviceapi.SnapshotRequest) (http.Handler, error) {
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

func (p Programs) log(ctx context.Context, user manager, in serviceapi.LogRequest) ([]service.Output, error) {
	logs, err := p.Manager.Log(ctx, user.id, in.Service, in.Container)
	user.audit.RecordCommand(err, user.id, audit.SpaceRead, in.Service)
	return logs, err
}

func (p Programs) exec(ctx context.Context, user manager, in serviceapi.ExecRequest) (service.Output, error) {
	return p.runCommand(ctx, user, in, nil)
}

func (p Programs) runCommand(ctx context.Context, user manager, in serviceapi.ExecRequest, input io.Reader) (service.Output, error) {
	if _, err := p.Services.Console.Lookup(user.id, in.Service); err != nil {
		return service.Output{}, err
	}
	user.audit.Record(user.id, audit.ProgramCommand, in.Service) // first, because the command may outlast the request
	return p.Manager.Exec(ctx, user.id, in.Service, hosting.Command{Args: in.Args, Container: in.Container, Input: input})
}

func (p Programs) listHosting(ctx context.Context, _ api.Caller, _ api.None) ([]service.HostingOverview, error) {
	return p.Manager.Hosting(i18n.FromContext(ctx))
}

func (p Programs) allow(ctx context.Context, by api.Caller, in serviceapi.AllowHostingRequest) error {
	return p.Manager.Allow(ctx, by.Account, in.Service, hosting.Limits{MemoryMiB: in.MemoryMiB, DiskMiB: in.DiskMiB})
}

func (p Programs) withdraw(ctx context.Context, by api.Caller, in serviceapi.WithdrawHostingRequest) error {
	return p.Manager.Withdraw(ctx, by.Account, in.Service)
}
