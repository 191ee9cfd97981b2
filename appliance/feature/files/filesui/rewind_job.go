package filesui

import (
	"context"
	"time"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/catalog"
)

// rewindWaitTime is how long the form waits for a rewind before it shows the progress instead.
const rewindWaitTime = 2 * time.Second

// rewindProgress is the state of the last rewind of a space that this box's pages have started.
type rewindProgress struct {
	request rewind.Request
	zone    *time.Location // of the user who started the rewind
	isUndo  bool
	fileapi.RewindProgress
}

// rewindJobBody is the template data of the page that shows the progress and result of a rewind.
type rewindJobBody struct {
	LiveURL, URL, FolderURL       string
	Heading, CountText, ErrorText string
	IsRunning                     bool
	Done, Total                   int
	Exceptions                    []rewind.Line
	ContinueURL                   string   // the preview of what is left after a failure or a skipped file
	UndoTo, UndoPreviewedAt       string   // empty if there is nothing to undo
	UndoReopens                   []string // see rewind.Request.Reopen
	IncludesCalendars             bool
	Device                        catalog.DeviceID
}

func (q rewindPage) job() *page.Job[rewindProgress] {
	job, _ := q.rewindJobs.LoadOrStore(q.target.ID, &page.Job[rewindProgress]{})
	return job.(*page.Job[rewindProgress])
}

// handleRewindAction starts a rewind or its undo, or dismisses the notice about a burst.
func (q rewindPage) handleRewindAction(f *page.Form) (err error) {
	if f.Get("what") == "dismiss" {
		if err := page.Run(q.Request, fileapi.DismissBursts, fileapi.SpaceRequest{Space: q.spaceName}); err != nil {
			return err
		}
		return q.RedirectWithMessage(q.urlFor("/files", "/"), q.Translate("rewind.dismissed"))
	}
	r := rewind.Request{
		Path:              q.path,
		IncludesCalendars: f.Get("calendars") != "",
		Device:            catalog.DeviceID(f.Get("device")),
		Reopen:            rewind.SelectWithdrawals(q.R.PostForm["reopen"]),
	}
	if r.To, err = time.Parse(time.RFC3339, f.Get("to")); err == nil {
		r.PreviewedAt, err = time.Parse(time.RFC3339, f.Get("seen"))
	}
	if err != nil {
		q.Redirect(q.rewindURL(q.path))
		return nil
	}
	if err := page.WithCommitTimeout(disconnectDevices)(new(*q.Request)); err != nil { // a copy, because its context ends with the call
		return err
	}
	work, err := page.Do(q.Request, fileapi.Rewind.Job(), fileapi.RewindRequest{Space: q.spaceName, Request: r})
	if err != nil {
		return err
	}
	if !q.startJob(work, r, f.Get("what") == "undo") {
		return rewind.ErrRunning
	}
	q.Redirect(q.urlFor("/rewinding", ""))
	return nil
}

// startJob starts a rewind and waits briefly for its end. It returns false if another is running.
func (q rewindPage) startJob(work api.Job[fileapi.RewindProgress], r rewind.Request, isUndo bool) bool {
	job := q.job()
	if last, _ := job.Snapshot(); last.Started && last.Err == nil && last.Progress.request == r {
		return true // a second tap must not replace the result, which holds the undo
	}
	isStarted := job.Start(q.Request, rewindProgress{request: r, zone: q.zone, isUndo: isUndo}, func(ctx context.Context, report func(func(*rewindProgress))) error {
		show := func(line fileapi.RewindProgress) { report(func(p *rewindProgress) { p.RewindProgress = line }) }
		last, err := work(ctx, show)
		show(last)
		return err
	})
	timeout := time.NewTimer(rewindWaitTime)
	defer timeout.Stop()
	for state, changed := job.Snapshot(); isStarted && state.Running; state, changed = job.Snapshot() {
		select {
		case <-changed:
		case <-timeout.C:
			return true
		}
	}
	return isStarted
}

// handleRewindJobPage shows the last rewind. After a restart of the box there is none, and the user
// is told how to continue.
func (q rewindPage) handleRewindJobPage() error {
	state, _ := q.job().Snapshot()
	if !state.Started {
		return q.RedirectWithMessage(q.rewindURL("/"), q.Translate("rewind.interrupted"))
	}
	body := q.buildJobBody(state)
	return q.Render("rewinding", page.Page{Title: q.Translate("rewind.title"), ActiveTab: "files", Body: body, AutoUpdates: body.IsRunning, ExtraStylesheet: "rewind.css"})
}

func (q rewindPage) handleLiveRewindJob() error {
	if state, _ := q.job().Snapshot(); !state.Running && q.RedirectScriptPoll(q.urlFor("/rewinding", "")) {
		return nil
	}
	return q.ServeLiveFragment("rewinding", "progress", func() (any, <-chan struct{}, error) {
		state, changed := q.job().Snapshot()
		return q.buildJobBody(state), changed, nil
	})
}

func (q rewindPage) buildJobBody(state page.JobState[rewindProgress]) rewindJobBody {
	p, r := state.Progress, state.Progress.request
	body := rewindJobBody{LiveURL: q.urlFor("/live/rewinding", ""), URL: q.rewindURL(r.Path), FolderURL: q.urlFor("/files", r.Path),
		IsRunning: state.Running, Done: p.DoneCount, Total: p.TotalCount + 1, IncludesCalendars: r.IncludesCalendars} // one more step ends the notice
	body.Device = r.Device
	switch {
	case state.Running:
		body.Heading = q.Translate("rewind.running")
		if p.TotalCount > 0 {
			body.CountText = q.Translate("rewind.running.count", "done", rewind.FormatCount(q.Translator, p.DoneCount), "total", rewind.FormatCount(q.Translator, p.TotalCount))
		}
		return body
	case state.Err != nil:
		body.Heading, body.ErrorText = q.Translate("rewind.failed"), q.ErrorMessage(state.Err)
	case p.isUndo:
		body.Heading = q.Translate("rewind.undone")
	default:
		body.Heading = q.Translate("rewind.done", "time", rewind.FormatTime(q.Translator, r.To.In(p.zone)))
	}
	if state.Err == nil {
		n := p.Result.ChangeCount
		body.CountText = q.Translate("rewind.done.count", "n", n, "count", rewind.FormatCount(q.Translator, n))
		body.Exceptions = p.Result.Exceptions(q.Translator, p.zone)
	}
	var withdrawals []rewind.Withdrawal
	if state.Err == nil {
		withdrawals = p.Result.Withdrawals(q.Translator)
	}
	for _, w := range withdrawals {
		body.Exceptions = append(body.Exceptions, w.Lines...)
	}
	leftOutCount := p.Result.Skipped.Count + p.Result.Damaged.Count
	if state.Err != nil || leftOutCount > 0 || len(withdrawals) > 0 {
		body.ContinueURL = previewURL(body.URL, r)
	}
	if undo := p.Undo; !undo.To.IsZero() && !p.isUndo {
		body.UndoTo, body.UndoPreviewedAt = formatExactTime(undo.To), formatExactTime(undo.PreviewedAt)
		body.UndoReopens = undo.ReopenedKinds()
	}
	if _, err := q.fs.Stat(q.R.Context(), r.Path); err != nil { // the folder did not exist at that time
		parent, _ := space.Split(r.Path)
		body.FolderURL = q.urlFor("/files", parent)
	}
	return body
}
