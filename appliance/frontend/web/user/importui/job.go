package importui

import (
	"errors"

	"redhen/appliance/feature/importer"
	"redhen/appliance/feature/importer/jobs"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// view is a job in words.
type view struct {
	jobs.Job
	Head, Lead string
	Lines      []string
	Missed     []string // what cannot be read
	Moving     bool     // it has a bar
	Steps      []step
	ReportLink string
	Zips       string // the offer to remove them
}

// step is one of those on the way to safety.
type step struct{ State, Text, More string }

func (p *Pages) liveJob(q *page.Request) error {
	if _, ok := p.Porter.Of(q.Who.Account); !ok && q.LeadsOn(here) {
		return nil
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		job, _ := p.Porter.Of(q.Who.Account)
		html, err := q.Part("bring-job", "now", p.view(q, job))
		return html, nil, err
	})
}

func (p *Pages) view(q *page.Request, job jobs.Job) view {
	v := view{Job: job}
	if job.Stage == jobs.Done || job.Stage == jobs.Undone {
		p.Porter.Saw(q.Who.Account, q.Now())
	}
	switch w, t := q.Words, job.Tally; job.Stage {
	case jobs.Looking:
		v.Head, v.Lead = q.Say("bring.looking"), importer.Counted(w, "bring.looked", t.Seen)
	case jobs.Failed:
		v.Head, v.Lead = q.Say("bring.failed"), trouble(q, job)
	case jobs.Asking:
		v.Head, v.Lines, v.Missed = t.Found(w), t.Before(w), missed(q, job)
	case jobs.Copying, jobs.Full, jobs.Gone, jobs.Paused:
		v.underWay(q)
		if r, err := p.Status.Report(q.R.Context()); err == nil && importer.Alone(r) {
			v.Steps[1] = step{Text: q.Say("bring.step.alone")}
		}
	case jobs.Stopped:
		v.Head, v.Lead, v.Lines = q.Say("bring.stopped"), t.Far(w), []string{q.Say("bring.stopped.text")}
	case jobs.Done:
		p.done(q, &v)
	case jobs.Undoing:
		v.Head, v.Lead = q.Say("bring.undoing"), job.Undone.Say(w)[0]
		if job.Err != nil {
			v.Lines = []string{trouble(q, job), q.Say("bring.paused.text")}
		}
	case jobs.Undone:
		v.Head, v.Lines = q.Say("bring.undone.head"), job.Undone.Say(w)
	}
	if job.Queued {
		v.Lead = q.Say("bring.queued")
	}
	return v
}

func missed(q *page.Request, job jobs.Job) (lines []string) {
	for _, m := range job.Unread {
		lines = append(lines, m.Say(q.Words))
	}
	if more := job.Tally.Unread - len(lines); more > 0 {
		lines = append(lines, importer.Counted(q.Words, "bring.report.more", more))
	}
	return lines
}

func trouble(q *page.Request, job jobs.Job) string {
	switch {
	case job.Err == nil: // before the restart
		return ""
	case errors.Is(job.Err, importer.ErrGone):
		return q.Say("bring.disk.gone")
	case errors.Is(job.Err, importer.ErrTooMany):
		return importer.Counted(q.Words, "bring.too-many", importer.MaxPhotos)
	case errors.Is(job.Err, jobs.ErrDisk):
		return q.Say("bring.disk.damaged")
	}
	return space.ExplainIn(q.Words, job.Err).What
}

func (v *view) underWay(q *page.Request) {
	v.Head, v.Lead, v.Moving = q.Say("bring.copying"), v.Tally.Far(q.Words), true
	first := step{"now", q.Say("bring.step.here"), q.Say("bring.goes-on")}
	switch {
	case v.Comparing:
		v.Lines = []string{q.Say("bring.comparing")}
	case v.Stage == jobs.Full:
		v.Head, v.Lines = q.Say("bring.full"), []string{q.Say("bring.full.text", "bytes", q.Words.Bytes(v.Tally.Lacks))}
	case v.Stage == jobs.Gone:
		v.Head, v.Lines = q.Say("bring.gone"), []string{q.Say("bring.gone.text")}
	case v.Stage == jobs.Paused:
		v.Head, v.Lines = q.Say("bring.paused"), []string{trouble(q, v.Job), q.Say("bring.paused.text")}
	case v.Rest > 0:
		first.Text = importer.Ready(q.Words, q.Now(), v.Rest)
	}
	second := step{Text: q.Say("bring.step.second")}
	if v.Disk != "" {
		first.More += " " + q.Say("bring.plugged")
		second.More = q.Say("bring.step.then")
	}
	v.Steps = []step{first, second}
}

func (p *Pages) done(q *page.Request, v *view) {
	v.Head, v.Lines, v.Missed = q.Say("bring.done"), v.Tally.After(q.Words), missed(q, v.Job)
	if v.Tally.Unread > 0 {
		v.Head = q.Say("bring.done.but")
	} else if v.Tally.Partial() {
		v.Head = q.Say("bring.done.part")
	}
	if v.Report != "" {
		v.ReportLink = fileLink(q, v.Report)
	}
	first, second := step{State: "done", Text: q.Say("bring.step.here.done")}, step{State: "now", Text: q.Say("bring.step.second")}
	if v.Disk != "" {
		first.More = q.Say("bring.unplug")
	}
	r, err := p.Status.Report(q.R.Context())
	safe := err == nil && importer.Safe(r, q.Who.Name)
	if safe {
		second = step{State: "done", Text: q.Say("bring.step.second.done")}
	} else if err == nil && importer.Alone(r) {
		second = step{Text: q.Say("bring.step.alone")}
	} else if err == nil {
		second.More = meanwhile(r.Mine(q.Words, q.Who.Name, q.IsKeeper()))
	}
	second.More += v.Tally.Erasing(q.Words, safe)
	v.Steps = []step{first, second}
	if zips := p.zipsOf(q, v.Job); len(zips) > 0 {
		v.Zips = offer(q, zips, v.Tally.Left)
	}
}

// meanwhile is what the calm line knows of the way to a second house. A whole egg is about older files.
func meanwhile(calm status.Calm) (text string) {
	if calm.Egg != status.WholeEgg {
		text = calm.Text + " "
	}
	if calm.Note != "" {
		text += i18n.Ended(calm.Note) + " "
	}
	return text
}

func offer(q *page.Request, zips []space.Info, left int) string {
	var size int64
	for _, zip := range zips {
		size += zip.Size
	}
	text := q.Say("bring.zips", "n", len(zips), "bytes", q.Words.Bytes(size))
	if left > 0 {
		text += " " + q.Say("bring.zips.left")
	}
	return text
}

// Whole is what the bar counts up to, in bytes.
func (v view) Whole() int64 { return max(1, v.Tally.CameBytes+v.Tally.WaitBytes) }
