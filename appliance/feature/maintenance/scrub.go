package maintenance

import (
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
)

// scrubProgress is the template data of the page section about scrubbing, in which the box reads
// and verifies all its data.
type scrubProgress struct {
	page.JobState[ScrubProgress]
	LastResult string // result of the last scrub; empty if there was none
	Percent    int
	ErrorText  string // why the scrub failed
}

// loadScrub returns the progress of the running scrub, or the result of the last one.
func (p *Pages) loadScrub(q *page.Request) (scrubProgress, error) {
	r, err := p.StatusReporter.Report(i18n.NewContext(q.R.Context(), q.Translator.WithLinks()))
	if err != nil {
		return scrubProgress{}, err
	}
	progress, _ := p.currentScrubProgress(q)
	if last := r.BoxByID(q.BoxID).ScrubResult; last != nil && progress.LastResult == "" {
		progress.LastResult = i18n.Capitalize(last.Description)
	}
	return progress, nil
}

// currentScrubProgress returns the progress of the scrub, and a channel that is closed at its next
// change.
func (p *Pages) currentScrubProgress(q *page.Request) (progress scrubProgress, changed <-chan struct{}) {
	progress.JobState, changed = p.scrubJob.Snapshot()
	progress.Percent = int(100 * min(progress.Progress.ReadBytes, progress.Progress.TotalBytes) / max(progress.Progress.TotalBytes, 1))
	if progress.LastResult = progress.Progress.Message; progress.Err != nil {
		progress.ErrorText = q.ErrorMessage(progress.Err)
	}
	return progress, changed
}

// handleStartScrub starts a scrub, which reads and verifies all data that the box stores.
func (p *Pages) handleStartScrub(q *page.Request) error {
	keepLast := func(last *ScrubProgress, line ScrubProgress) { *last = line }
	if err := page.StartStream(q, Scrub, api.None{}, &p.scrubJob, ScrubProgress{}, keepLast); err != nil {
		return err
	}
	q.Redirect(scrubPath)
	return nil
}

func (p *Pages) handleLiveScrub(q *page.Request) error {
	return q.ServeLiveFragment("scrub", "scrub", func() (any, <-chan struct{}, error) {
		progress, changed := p.currentScrubProgress(q)
		return progress, changed, nil
	})
}
