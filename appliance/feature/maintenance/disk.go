package maintenance

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

// diskBody is the template data of the page on which a keeper moves the data to another disk.
type diskBody struct {
	page.BoxNames
	IsSupported  bool // the box runs from an image
	Job          diskJob
	NewDisks     []datadisk.CandidateDisk
	OldDisks     []datadisk.CandidateDisk
	RefusalTexts []string // why the other disks cannot be used
	FailedForm   string
}

// diskJob is the template data of the live section of that page.
type diskJob struct {
	IsRunning, CanStop, HasProgress bool
	Percent                         int
	Text, Estimate                  string
	ErrorText, ErrorDetail          string
}

func (p *Pages) currentDiskJob(q *page.Request) (j diskJob, changed <-chan struct{}) {
	format, changed := p.diskFormatJob.Snapshot()
	s := p.DataDiskSelector.Status()
	switch {
	case format.Running:
		return diskJob{IsRunning: true, Text: q.Translate("disk.now", "disk", format.Progress)}, changed
	case format.Err != nil && !s.IsRunning():
		return diskJob{ErrorText: describeDiskError(q, format.Err)}, changed
	case s.Activity == datadisk.Idle && s.DiskName != "":
		return diskJob{Text: q.Translate("disk.current", "disk", s.DiskName)}, changed
	case s.Activity == datadisk.Idle:
		return j, changed
	case s.Activity == datadisk.Failed:
		return diskJob{ErrorText: q.Translate("disk.wrong."+string(s.Failure), "disk", s.DiskName), ErrorDetail: s.Detail}, changed
	}
	j = diskJob{IsRunning: s.IsRunning(), Percent: s.Percent, Text: q.Translate("disk.job."+string(s.Activity), "disk", s.DiskName)}
	j.CanStop, j.HasProgress = j.IsRunning && s.Activity != datadisk.Restarting, s.Activity == datadisk.Copying || s.Activity == datadisk.Erasing
	if j.Estimate = q.Translate("disk.percent", "percent", s.Percent); s.Remaining > 0 {
		j.Estimate = q.Translate("disk.estimate", "percent", s.Percent, "time", q.Translator.FormatDuration(max(s.Remaining, time.Minute)))
	}
	return j, changed
}

func describeDiskError(q *page.Request, err error) string {
	if r, ok := errors.AsType[*flash.RefusedError](err); ok && r.Code != "" {
		return q.Translate("disk.wrong."+r.Code, r.Details...)
	}
	return q.Translate("disk.failed")
}

func (p *Pages) renderDiskPage(q *page.Request, f *page.Form, failedForm string) error {
	body := diskBody{BoxNames: q.LocalBoxNames(), IsSupported: p.DataDiskSelector != nil, FailedForm: failedForm}
	if body.IsSupported {
		body.Job, _ = p.currentDiskJob(q)
	}
	if body.IsSupported && !body.Job.IsRunning {
		body.NewDisks, body.OldDisks = p.DataDiskSelector.CandidateDisks(), p.DataDiskSelector.OldDisks()
		for i, d := range body.NewDisks {
			if slices.ContainsFunc(body.OldDisks, func(old datadisk.CandidateDisk) bool { return old.DevicePath == d.DevicePath }) {
				body.NewDisks[i].HasDataPartition, body.NewDisks[i].IsInitialized = false, false // the section on old disks describes it
			}
		}
		for _, err := range p.DataDiskSelector.UnsuitableDisks() {
			body.RefusalTexts = append(body.RefusalTexts, describeDiskError(q, err))
		}
	}
	return q.Render("disk", page.Page{Title: q.Translate("disk.title"), ActiveTab: "more", Form: f, Body: body, AutoUpdates: body.Job.IsRunning})
}

// handleStartDiskMove erases the disk whose name the user typed, and moves the box's data there.
func (p *Pages) handleStartDiskMove(q *page.Request, f *page.Form) error {
	return p.withConfirmedDisk(q, f, "disk", p.DataDiskSelector.CandidateDisks(), func(ctx context.Context, by api.Caller, device, typed string) error {
		_, err := ChooseDataDisk.Do(ctx, q.Operations, by, ChooseDataDiskRequest{Device: device, TypedName: typed})
		return err
	})
}

func (p *Pages) handleEraseOldDisk(q *page.Request, f *page.Form) error {
	return p.withConfirmedDisk(q, f, "old-disk", p.DataDiskSelector.OldDisks(), func(_ context.Context, _ api.Caller, device, typed string) error {
		return p.DataDiskSelector.EraseOldDisk(device, typed)
	})
}

// withConfirmedDisk runs erase in the background for the listed disk whose name the keeper typed in a
// form. The keeper must confirm with their password.
func (p *Pages) withConfirmedDisk(q *page.Request, f *page.Form, form string, list []datadisk.CandidateDisk, erase func(ctx context.Context, by api.Caller, device, typed string) error) error {
	nameField, rerender := form+"-name", func(f *page.Form) error { return p.renderDiskPage(q, f, form) }
	if !f.Require(nameField) {
		return rerender(f)
	}
	typed := f.Get(nameField)
	matches := slices.DeleteFunc(slices.Clone(list), func(t datadisk.CandidateDisk) bool { return !t.MatchesTypedName(typed) })
	switch len(matches) {
	case 0:
		f.AddError(nameField, "disk.name")
		return rerender(f)
	case 1:
	default: // several disks have this name, and erasing the wrong one could destroy a box's files
		f.AddError(nameField, "disk.alike")
		return rerender(f)
	}
	if ok, err := confirmPassword(q, f, form+"-password", rerender); !ok {
		return err
	}
	by := q.Caller()
	p.diskFormatJob.Start(q, matches[0].Name, func(ctx context.Context, _ func(func(*string))) error {
		return erase(ctx, by, matches[0].DevicePath, typed)
	})
	q.Redirect("/box/disk")
	return nil
}

func (p *Pages) handleStopDiskJob(q *page.Request) error {
	if err := p.DataDiskSelector.Cancel(); err != nil {
		return err
	}
	q.Redirect("/box/disk")
	return nil
}

func (p *Pages) handleLiveDiskJob(q *page.Request) error {
	if j, _ := p.currentDiskJob(q); !j.IsRunning && q.RedirectScriptPoll("/box/disk") {
		return nil
	}
	return q.ServeLiveFragment("disk", "job", func() (any, <-chan struct{}, error) {
		j, changed := p.currentDiskJob(q)
		return j, changed, nil
	})
}
