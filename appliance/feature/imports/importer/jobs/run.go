package jobs

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"redhen/appliance/feature/imports/importer"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
)

const (
	// pollInterval is how often Run checks whether a waiting job can resume.
	pollInterval = 5 * time.Second
	// retryDelay is how long a job waits after an error.
	retryDelay = 30 * time.Second
	// planTTL is how long an unused import plan (the result of scanning a source) is trusted and
	// kept in memory.
	planTTL = time.Hour
	// maxListedUnreadableFiles is the maximum number of unreadable files that a job lists by name.
	maxListedUnreadableFiles = 10
)

// cachedPlan is the single import plan that is held in memory, together with the job that it
// belongs to.
type cachedPlan struct {
	*importer.Plan
	job       *scheduledJob
	expiresAt time.Time
}

// Run runs the jobs until ctx is done. It always returns nil.
func (m *Manager) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		if time.Now().After(m.planCache.expiresAt) {
			m.planCache = cachedPlan{}
		}
		m.mu.Lock()
		jobs := slices.Clone(m.jobs)
		m.mu.Unlock()
		var poll <-chan time.Time
		for _, j := range jobs {
			if m.runIfDue(ctx, j) || m.planCache.Plan != nil {
				poll = time.After(pollInterval)
			}
		}
		select {
		case <-ctx.Done():
		case <-m.wake:
		case <-poll:
		}
	}
	return nil
}

// runIfDue works on a job if it is due, and reports whether the job was active.
func (m *Manager) runIfDue(runCtx context.Context, j *scheduledJob) bool {
	ctx, stop := context.WithCancel(runCtx)
	defer stop()
	m.mu.Lock()
	w := jobAttempt{Manager: m, job: j, jobAtStart: j.Job, requiredFreeBytes: j.requiredFreeBytes}
	due := j.Stage.IsActive() && slices.Contains(m.jobs, j) && !time.Now().Before(j.retryAt)
	if due {
		m.activeJob, m.cancelActiveJob = j, stop
	}
	m.mu.Unlock()
	if !due {
		return w.jobAtStart.Stage.IsActive()
	}
	stage, err := w.execute(runCtx, ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.activeJob, j.IsComparingWithImported, j.TimeRemaining = nil, false, 0
	if ctx.Err() == nil {
		m.recordOutcome(j, stage, err)
		j.requiredFreeBytes = w.requiredFreeBytes
	}
	if runCtx.Err() == nil && (j.Stage != w.jobAtStart.Stage || j.Stats != w.jobAtStart.Stats) {
		m.saveState()
	}
	return true
}

// recordOutcome updates a job with the outcome of an attempt. The caller must hold mu.
func (m *Manager) recordOutcome(j *scheduledJob, stage Stage, err error) {
	before := j.Err
	switch j.Err = err; {
	case err == nil:
		j.Stage = stage
		return
	case j.Stage == StageScanning:
		j.Stage = StageScanFailed
	case j.Stage == StageUndoing:
	case errors.Is(err, importer.ErrSourceGone):
		j.Stage = StageDiskUnplugged
		return
	case errors.Is(err, space.ErrFull):
		j.Stage = StageOutOfDiskSpace
	default:
		j.Stage = StageWaitingToRetry
	}
	if j.retryAt = time.Now().Add(retryDelay); before == nil {
		m.cfg.Logger.Info("import interrupted", "stage", j.Stage, "err", err)
	}
}

// jobAttempt is a single attempt to advance a job.
type jobAttempt struct {
	*Manager
	job *scheduledJob
	// jobAtStart is a snapshot of the job from the start of the attempt.
	jobAtStart        Job
	requiredFreeBytes int64
	spaceFS           *space.FS
}

func (a *jobAttempt) updateProgress(fn func(*Job)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	fn(&a.job.Job)
}

// execute performs the attempt and returns the job's next stage. The context ctx is cancelled when
// the job is stopped, and runCtx when the box stops.
func (a *jobAttempt) execute(runCtx, ctx context.Context) (_ Stage, err error) {
	if a.spaceFS, err = a.cfg.OpenSpace(ctx, a.jobAtStart.Account, a.jobAtStart.SpaceName); err != nil {
		return "", err
	}
	store := importer.NewSpaceStore(a.spaceFS)
	if a.jobAtStart.Stage == StageUndoing {
		onProgress := func(u importer.UndoResult) { a.updateProgress(func(j *Job) { j.UndoResult = u }) }
		done, err := store.UndoImport(ctx, a.jobAtStart.Stats.ImportID, onProgress)
		onProgress(done)
		return StageUndone, err
	}
	if a.jobAtStart.Stage == StageOutOfDiskSpace {
		if freeBytes, err := store.FreeSpace(ctx); err != nil || freeBytes < a.requiredFreeBytes {
			return "", cmp.Or(err, space.ErrFull)
		}
	}
	cfg, closeSource, err := a.openSource(ctx)
	if err != nil {
		return "", err
	}
	defer closeSource()
	cfg.DestinationStore, cfg.DefaultTimeZone, cfg.ResumeImportID = store, a.cfg.Now().Location(), a.jobAtStart.Stats.ImportID
	cfg.CannotHide = a.cfg.FormatLevel != nil && a.cfg.FormatLevel() < photometa.VisibilityMinFormatLevel
	plan, err := a.loadOrScanPlan(ctx, cfg)
	// The user confirmed the contents that the disk had at the time of the scan. If the disk comes
	// back with different photos, the user must confirm again.
	if err != nil || a.jobAtStart.Stage == StageScanning || a.jobAtStart.DiskID != "" && plan.SourceContentID != a.jobAtStart.SourceContentID {
		return StageAwaitingConfirmation, err
	}
	return StageDone, a.copyAndReport(runCtx, ctx, plan, cfg)
}

func (a *jobAttempt) openSource(ctx context.Context) (cfg importer.Config, done func(), err error) {
	if a.jobAtStart.DiskID == "" {
		return importer.Config{Source: importer.NewSpaceSource(ctx, a.spaceFS), SourcePaths: a.jobAtStart.SourcePaths, IsSourceInDestinationStore: true}, func() {}, nil
	}
	disk, err := a.cfg.OpenDisk(a.jobAtStart.DiskID)
	if errors.Is(err, fs.ErrNotExist) {
		a.dropCachedPlan() // the disk may come back with different files
		return cfg, nil, importer.ErrSourceGone
	}
	if err != nil {
		return cfg, nil, errors.Join(ErrDiskUnreadable, err)
	}
	return importer.Config{Source: disk, IsSourcePresent: disk.IsPluggedIn}, func() {
		if err := disk.Close(); err != nil {
			a.cfg.Logger.Warn("cannot close import disk", "err", err)
		}
	}, nil
}

func (a *jobAttempt) dropCachedPlan() {
	if a.planCache.job == a.job {
		a.planCache = cachedPlan{}
	}
}

// loadOrScanPlan returns the job's cached plan, or scans the source if there is none.
func (a *jobAttempt) loadOrScanPlan(ctx context.Context, cfg importer.Config) (*importer.Plan, error) {
	if a.planCache.job == a.job {
		return a.planCache.Plan, nil
	}
	a.planCache = cachedPlan{}
	cfg.OnProgress = func(t importer.Stats) {
		a.updateProgress(func(j *Job) { j.IsComparingWithImported, j.Stats.ScannedCount = true, t.ScannedCount })
	}
	plan, err := importer.Scan(ctx, cfg)
	if err != nil {
		return nil, err
	}
	zips := map[string]string{}
	for _, zip := range plan.ZipPaths {
		if !cfg.IsSourceInDestinationStore {
			break
		}
		if info, err := a.spaceFS.Stat(ctx, zip); err == nil {
			zips[info.Path] = info.ETag()
		}
	}
	a.planCache = cachedPlan{plan, a.job, time.Now().Add(planTTL)}
	a.updateProgress(func(j *Job) {
		j.IsComparingWithImported, j.Stats, j.SourceContentID, j.UnreadableFiles, j.ZipETags = false, plan.Stats, plan.SourceContentID, firstUnreadableFiles(plan), zips
	})
	return plan, nil
}

func firstUnreadableFiles(plan *importer.Plan) []importer.SkippedFile {
	return slices.Clone(plan.UnreadableFiles[:min(len(plan.UnreadableFiles), maxListedUnreadableFiles)])
}

// copyAndReport copies the files and then writes the import's report file. It writes the report
// even if the copy is interrupted, because past imports are listed by their reports, and an import
// without one could not be undone.
func (a *jobAttempt) copyAndReport(runCtx, ctx context.Context, plan *importer.Plan, cfg importer.Config) error {
	first, start := plan.Stats, time.Now()
	cfg.OnProgress = func(t importer.Stats) {
		remaining, _ := t.EstimateRemaining(first, time.Since(start))
		a.updateProgress(func(j *Job) {
			if j.Stats, j.TimeRemaining = t, remaining; j.Stage != StageStopped && t.ImportedCount > first.ImportedCount {
				j.Stage, j.Err = StageCopying, nil
			}
		})
	}
	err := plan.Copy(ctx, cfg)
	a.requiredFreeBytes, a.planCache.expiresAt = plan.RequiredSpace(), time.Now().Add(planTTL)
	if err == nil || errors.Is(err, importer.ErrSourceGone) || ctx.Err() != nil {
		a.dropCachedPlan()
	}
	if err != nil && plan.ImportedCount == first.ImportedCount {
		return err
	}
	report, reportErr := plan.SaveReport(runCtx, cfg.DestinationStore, cmp.Or(i18n.ForLanguage(a.jobAtStart.ReportLanguage), i18n.English()), a.jobAtStart.SourceTitle)
	a.updateProgress(func(j *Job) {
		j.Stats, j.UnreadableFiles, j.ReportPath = plan.Stats, firstUnreadableFiles(plan), cmp.Or(report, j.ReportPath)
	})
	return cmp.Or(err, reportErr)
}
