package jobs

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"redhen/appliance/feature/importer"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
)

const (
	// lookEvery is how often it is looked whether a job that waits can go on.
	lookEvery = 5 * time.Second
	// pause is how long one rests that was in trouble.
	pause = 30 * time.Second
	// planLife is how long a plan that nobody works on is believed, and takes memory.
	planLife = time.Hour
	// fewNames is how many names of what could not be read a job has.
	fewNames = 10
)

// keptPlan is the one plan that is in memory.
type keptPlan struct {
	*importer.Plan
	of    *job
	until time.Time
}

// Run does the jobs until ctx ends; it returns nil.
func (p *Porter) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		if time.Now().After(p.kept.until) {
			p.kept = keptPlan{}
		}
		p.mu.Lock()
		jobs := slices.Clone(p.jobs)
		p.mu.Unlock()
		var again <-chan time.Time
		for _, j := range jobs {
			if p.turn(ctx, j) || p.kept.Plan != nil {
				again = time.After(lookEvery)
			}
		}
		select {
		case <-ctx.Done():
		case <-p.wake:
		case <-again:
		}
	}
	return nil
}

// turn works on a job if it is due, and reports whether it was busy.
func (p *Porter) turn(life context.Context, j *job) bool {
	ctx, stop := context.WithCancel(life)
	defer stop()
	p.mu.Lock()
	w := work{Porter: p, job: j, was: j.Job, wanted: j.wanted}
	due := j.Stage.Busy() && slices.Contains(p.jobs, j) && !time.Now().Before(j.next)
	if due {
		p.active, p.stop = j, stop
	}
	p.mu.Unlock()
	if !due {
		return w.was.Stage.Busy()
	}
	stage, err := w.do(life, ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.active, j.Comparing, j.Rest = nil, false, 0
	if ctx.Err() == nil {
		p.settle(j, stage, err)
		j.wanted = w.wanted
	}
	if life.Err() == nil && (j.Stage != w.was.Stage || j.Tally != w.was.Tally) {
		p.save()
	}
	return true
}

// settle notes how the work on a job ended; the caller holds mu.
func (p *Porter) settle(j *job, stage Stage, err error) {
	before := j.Err
	switch j.Err = err; {
	case err == nil:
		j.Stage = stage
		return
	case j.Stage == Looking:
		j.Stage = Failed
	case j.Stage == Undoing:
	case errors.Is(err, importer.ErrGone):
		j.Stage = Gone
		return
	case errors.Is(err, space.ErrFull):
		j.Stage = Full
	default:
		j.Stage = Paused
	}
	if j.next = time.Now().Add(pause); before == nil {
		p.cfg.Logger.Info("import does not go on", "stage", j.Stage, "err", err)
	}
}

// work is one turn of a job.
type work struct {
	*Porter
	job    *job
	was    Job
	wanted int64
	files  *space.FS
}

func (w *work) tell(fn func(*Job)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fn(&w.job.Job)
}

// do returns the stage that follows. ctx ends when the job is stopped, life when the box is.
func (w *work) do(life, ctx context.Context) (_ Stage, err error) {
	if w.files, err = w.cfg.Space(ctx, w.was.Account, w.was.Space); err != nil {
		return "", err
	}
	store := importer.Into(w.files)
	if w.was.Stage == Undoing {
		tell := func(u importer.Undone) { w.tell(func(j *Job) { j.Undone = u }) }
		done, err := store.Undo(ctx, w.was.Tally.ID, tell)
		tell(done)
		return Undone, err
	}
	if w.was.Stage == Full {
		if room, err := store.Room(ctx); err != nil || room < w.wanted {
			return "", cmp.Or(err, space.ErrFull)
		}
	}
	cfg, closeSource, err := w.source(ctx)
	if err != nil {
		return "", err
	}
	defer closeSource()
	cfg.Store, cfg.Zone, cfg.ID = store, w.cfg.Now().Location(), w.was.Tally.ID
	plan, err := w.plan(ctx, cfg)
	// A yes is for what a disk had: one that comes back with other photos is asked about again.
	if err != nil || w.was.Stage == Looking || w.was.Disk != "" && plan.Content != w.was.Content {
		return Asking, err
	}
	return Done, w.copy(life, ctx, plan, cfg)
}

func (w *work) source(ctx context.Context) (cfg importer.Config, done func(), err error) {
	if w.was.Disk == "" {
		return importer.Config{Source: importer.Own(ctx, w.files), Names: w.was.Names, Own: true}, func() {}, nil
	}
	disk, err := w.cfg.Open(w.was.Disk)
	if errors.Is(err, fs.ErrNotExist) {
		w.dropPlan() // it may come back with other files
		return cfg, nil, importer.ErrGone
	}
	if err != nil {
		return cfg, nil, errors.Join(ErrDisk, err)
	}
	return importer.Config{Source: disk, There: disk.There}, func() {
		if err := disk.Close(); err != nil {
			w.cfg.Logger.Warn("disk of an import", "err", err)
		}
	}, nil
}

func (w *work) dropPlan() {
	if w.kept.of == w.job {
		w.kept = keptPlan{}
	}
}

// plan returns the job's plan, and makes it unless it is in memory.
func (w *work) plan(ctx context.Context, cfg importer.Config) (*importer.Plan, error) {
	if w.kept.of == w.job {
		return w.kept.Plan, nil
	}
	w.kept = keptPlan{}
	cfg.Tell = func(t importer.Tally) { w.tell(func(j *Job) { j.Comparing, j.Tally.Seen = true, t.Seen }) }
	plan, err := importer.Look(ctx, cfg)
	if err != nil {
		return nil, err
	}
	zips := map[string]string{}
	for _, zip := range plan.Zips {
		if !cfg.Own {
			break
		}
		if info, err := w.files.Stat(ctx, zip); err == nil {
			zips[info.Path] = info.ETag()
		}
	}
	w.kept = keptPlan{plan, w.job, time.Now().Add(planLife)}
	w.tell(func(j *Job) {
		j.Comparing, j.Tally, j.Content, j.Unread, j.Zips = false, plan.Tally, plan.Content, few(plan), zips
	})
	return plan, nil
}

func few(plan *importer.Plan) []importer.Miss {
	return slices.Clone(plan.UnreadNames[:min(len(plan.UnreadNames), fewNames)])
}

// copy copies, and writes the report however that ends: by it an import is found to be undone.
func (w *work) copy(life, ctx context.Context, plan *importer.Plan, cfg importer.Config) error {
	first, begun := plan.Tally, time.Now()
	cfg.Tell = func(t importer.Tally) {
		rest, _ := t.Rest(first, time.Since(begun))
		w.tell(func(j *Job) {
			if j.Tally, j.Rest = t, rest; j.Stage != Stopped && t.Came > first.Came {
				j.Stage, j.Err = Copying, nil
			}
		})
	}
	err := plan.Copy(ctx, cfg)
	w.wanted, w.kept.until = plan.Wanted(), time.Now().Add(planLife)
	if err == nil || errors.Is(err, importer.ErrGone) || ctx.Err() != nil {
		w.dropPlan()
	}
	if err != nil && plan.Came == first.Came {
		return err
	}
	report, unwritten := plan.Report(life, cfg.Store, cmp.Or(i18n.Named(w.was.Lang), i18n.English()), w.was.Title)
	w.tell(func(j *Job) { j.Tally, j.Unread, j.Report = plan.Tally, few(plan), cmp.Or(report, j.Report) })
	return cmp.Or(err, unwritten)
}
