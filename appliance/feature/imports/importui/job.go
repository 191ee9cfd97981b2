package importui

import (
	"errors"

	"redhen/appliance/feature/imports/importer"
	"redhen/appliance/feature/imports/importer/jobs"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// jobView is the template data that describes an import job in the user's language.
type jobView struct {
	jobs.Job
	Heading, LeadText   string
	DetailLines         []string
	UnreadableFileLines []string // the files that could not be read
	ShowProgress        bool     // whether the page shows a progress bar
	Steps               []progressStep
	ReportURL           string
	ZipRemovalOffer     string // the text that offers to delete the imported archives
}

// progressStep is one of the two steps that make imported photos durable: copying them to this box,
// and replicating them to a second house. State is the CSS class "now" or "done", or empty.
type progressStep struct{ State, Text, Detail string }

func (p *Pages) handleLiveJob(q *page.Request) error {
	if _, ok := p.Jobs.JobForUser(q.UserSession.Account); !ok && q.RedirectScriptPoll(basePath) {
		return nil
	}
	return q.ServeLiveFragment("bring-job", "now", func() (any, <-chan struct{}, error) {
		job, _ := p.Jobs.JobForUser(q.UserSession.Account)
		return p.newJobView(q, job), nil, nil
	})
}

func (p *Pages) newJobView(q *page.Request, job jobs.Job) jobView {
	v := jobView{Job: job}
	if job.Stage == jobs.StageDone || job.Stage == jobs.StageUndone {
		p.Jobs.MarkResultSeen(q.UserSession.Account, q.Now())
	}
	switch w, t := q.Translator, job.Stats; job.Stage {
	case jobs.StageScanning:
		v.Heading, v.LeadText = q.Translate("import.looking"), importer.TranslateCount(w, "import.looked", t.ScannedCount)
	case jobs.StageScanFailed:
		v.Heading, v.LeadText = q.Translate("import.failed"), jobErrorText(q, job)
	case jobs.StageAwaitingConfirmation:
		v.Heading, v.DetailLines, v.UnreadableFileLines = t.ContentsMessage(w), t.PreviewMessages(w), describeUnreadableFiles(q, job)
		if p.DescribeUploadReaders != nil {
			v.DetailLines = append(v.DetailLines, p.DescribeUploadReaders(q, importer.PhotosDir)...)
		}
	case jobs.StageCopying, jobs.StageOutOfDiskSpace, jobs.StageDiskUnplugged, jobs.StageWaitingToRetry:
		v.describeCopying(q)
		if r, err := p.Status.Report(q.R.Context()); err == nil && importer.IsSingleHouse(r) {
			v.Steps[1] = progressStep{Text: q.Translate("import.step.alone")}
		}
	case jobs.StageStopped:
		v.Heading, v.LeadText, v.DetailLines = q.Translate("import.stopped"), t.ProgressMessage(w), []string{q.Translate("import.stopped.text")}
	case jobs.StageDone:
		p.describeFinished(q, &v)
	case jobs.StageUndoing:
		v.Heading, v.LeadText = q.Translate("import.undoing"), job.UndoResult.Describe(w)[0]
		if job.Err != nil {
			v.DetailLines = []string{jobErrorText(q, job), q.Translate("import.paused.text")}
		}
	case jobs.StageUndone:
		v.Heading, v.DetailLines = q.Translate("import.undone.head"), job.UndoResult.Describe(w)
	}
	if job.IsQueued {
		v.LeadText = q.Translate("import.queued")
	}
	return v
}

func describeUnreadableFiles(q *page.Request, job jobs.Job) (lines []string) {
	for _, m := range job.UnreadableFiles {
		lines = append(lines, m.Describe(q.Translator))
	}
	if more := job.Stats.UnreadableCount - len(lines); more > 0 {
		lines = append(lines, importer.TranslateCount(q.Translator, "import.report.more", more))
	}
	return lines
}

func jobErrorText(q *page.Request, job jobs.Job) string {
	switch {
	case job.Err == nil: // the job failed before a restart, and its error was not stored
		return ""
	case errors.Is(job.Err, importer.ErrSourceGone):
		return q.Translate("import.disk.gone")
	case errors.Is(job.Err, importer.ErrTooManyPhotos):
		return importer.TranslateCount(q.Translator, "import.too-many", importer.MaxPhotosPerImport)
	case errors.Is(job.Err, jobs.ErrDiskUnreadable):
		return q.Translate("import.disk.damaged")
	}
	return space.ExplainErrorIn(q.Translator, job.Err).Problem
}

func (v *jobView) describeCopying(q *page.Request) {
	v.Heading, v.LeadText, v.ShowProgress = q.Translate("import.copying"), v.Stats.ProgressMessage(q.Translator), true
	first := progressStep{"now", q.Translate("import.step.here"), q.Translate("import.goes-on")}
	switch {
	case v.IsComparingWithImported:
		v.DetailLines = []string{q.Translate("import.comparing")}
	case v.Stage == jobs.StageOutOfDiskSpace:
		v.Heading, v.DetailLines = q.Translate("import.full"), []string{q.Translate("import.full.text", "bytes", q.Translator.FormatBytes(v.Stats.ShortfallBytes))}
	case v.Stage == jobs.StageDiskUnplugged:
		v.Heading, v.DetailLines = q.Translate("import.gone"), []string{q.Translate("import.gone.text")}
	case v.Stage == jobs.StageWaitingToRetry:
		v.Heading, v.DetailLines = q.Translate("import.paused"), []string{jobErrorText(q, v.Job), q.Translate("import.paused.text")}
	case v.TimeRemaining > 0:
		first.Text = importer.FinishTimeMessage(q.Translator, q.Now(), v.TimeRemaining)
	}
	second := progressStep{Text: q.Translate("import.step.second")}
	if v.DiskID != "" {
		first.Detail += " " + q.Translate("import.plugged")
		second.Detail = q.Translate("import.step.then")
	}
	v.Steps = []progressStep{first, second}
}

func (p *Pages) describeFinished(q *page.Request, v *jobView) {
	v.Heading, v.DetailLines, v.UnreadableFileLines = q.Translate("import.done"), v.Stats.ResultMessages(q.Translator), describeUnreadableFiles(q, v.Job)
	if v.Stats.UnreadableCount > 0 {
		v.Heading = q.Translate("import.done.but")
	} else if v.Stats.HasOmissions() {
		v.Heading = q.Translate("import.done.part")
	}
	if v.ReportPath != "" {
		v.ReportURL = fileURL(q, v.ReportPath)
	}
	first, second := progressStep{State: "done", Text: q.Translate("import.step.here.done")}, progressStep{State: "now", Text: q.Translate("import.step.second")}
	if v.DiskID != "" {
		first.Detail = q.Translate("import.unplug")
	}
	r, err := p.Status.Report(q.R.Context())
	safe := err == nil && importer.IsSpaceReplicated(r, q.UserSession.LoginName)
	if safe {
		second = progressStep{State: "done", Text: q.Translate("import.step.second.done")}
	} else if err == nil && importer.IsSingleHouse(r) {
		second = progressStep{Text: q.Translate("import.step.alone")}
	} else if err == nil {
		second.Detail = replicationStatusText(r.SummaryFor(q.Translator, q.UserSession.LoginName, q.IsKeeper()))
	}
	second.Detail += v.Stats.SourceEraseAdvice(q.Translator, safe)
	v.Steps = []progressStep{first, second}
	if zips := p.deletableSourceArchives(q, v.Job); len(zips) > 0 {
		v.ZipRemovalOffer = zipRemovalOffer(q, zips, v.Stats.SkippedCount)
	}
}

// replicationStatusText returns what the status summary says about copying the user's files to a
// second house. It is used while the imported photos have not reached one yet. If the summary
// nevertheless reports [status.LevelSafe], that refers only to files from before the import, so its
// main text is omitted.
func replicationStatusText(summary status.Summary) (text string) {
	if summary.Safety != status.LevelSafe {
		text = summary.Text + " "
	}
	if summary.Note != "" {
		text += i18n.EnsureFullStop(summary.Note) + " "
	}
	return text
}

// zipRemovalOffer returns the text that offers to delete the imported archives. skipped is the
// number of files in them that were not imported.
func zipRemovalOffer(q *page.Request, zips []space.Info, skipped int) string {
	var size int64
	for _, zip := range zips {
		size += zip.Size
	}
	text := q.Translate("import.zips", "n", len(zips), "bytes", q.Translator.FormatBytes(size))
	if skipped > 0 {
		text += " " + q.Translate("import.zips.left")
	}
	return text
}

// ProgressMaxBytes returns the maximum value of the progress bar, in bytes.
func (v jobView) ProgressMaxBytes() int64 { return max(1, v.Stats.ImportedBytes+v.Stats.PendingBytes) }
