package peopleui

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/frontend/page"
)

const (
	// stopTimeout limits how long all removals may take together.
	stopTimeout        = 2 * time.Minute
	maxConcurrentStops = 16
	// maxNamedItems is the number of items that one sentence of the result names.
	maxNamedItems = 5
)

// outcome is the result of one [Item.Stop].
type outcome struct {
	Item
	isPending bool
	err       error
}

// handleStop stops everything that is shared with a person at this moment, whatever the page showed.
// Without a majority it changes nothing.
func (p *Pages) handleStop(q *page.Request, person Person) error {
	path := personPath(person.LoginName)
	if err := p.CatchUp(q.R.Context()); err != nil {
		q.RedirectFlash(path, page.Flash{IsError: true, IsInline: true, Text: q.ErrorMessage(err)})
		return nil
	}
	found := p.findAccess(q, person)
	// A user who closes the page must not leave half of it shared.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(q.R.Context()), stopTimeout)
	defer cancel()
	flash := describeOutcomes(q, person, stopAll(ctx, found.Shared), found.IsIncomplete)
	if boxes := p.OfflineBoxNames(); len(boxes) > 0 {
		flash.Details = append(flash.Details, q.Translate("shared-with.done.offline", "n", len(boxes), "boxes", q.Translator.JoinList(boxes)))
	}
	if len(found.Remaining) > 0 {
		flash.Details = append(flash.Details, q.Translate("shared-with.done.remaining", "name", person.DisplayName))
	}
	q.RedirectFlash(path, flash)
	return nil
}

// stopAll stops all items, also after some have failed.
func stopAll(ctx context.Context, items []Item) []outcome {
	outcomes := make([]outcome, len(items))
	var group errgroup.Group
	group.SetLimit(maxConcurrentStops)
	for i, item := range items {
		group.Go(func() error {
			isPending, err := item.Stop(ctx)
			outcomes[i] = outcome{item, isPending, err}
			return nil
		})
	}
	_ = group.Wait() // the outcomes hold the errors
	return outcomes
}

// describeOutcomes reports a success only if everything was found and stopped.
func describeOutcomes(q *page.Request, person Person, outcomes []outcome, isIncomplete bool) page.Flash {
	var failed, pending, advice []string
	for _, o := range outcomes {
		if o.err != nil {
			q.Logger.Warn("cannot stop sharing with a user", "err", o.err)
			failed = append(failed, o.Title)
			continue
		}
		if o.isPending {
			pending = append(pending, o.Title)
		}
		if o.AdviceAfterStop != "" {
			advice = append(advice, o.AdviceAfterStop)
		}
	}
	flash := page.Flash{IsInline: true, IsError: len(failed) > 0 || isIncomplete}
	stopped := len(outcomes) - len(failed)
	switch {
	case flash.IsError:
		flash.Text = q.Translate("shared-with.done.partly", "name", person.DisplayName, "stopped", stopped)
	case stopped == 0:
		flash.Text = q.Translate("shared-with.done.nothing")
	default:
		flash.Text = q.Translate("shared-with.done", "name", person.DisplayName, "n", stopped)
	}
	if len(failed) > 0 {
		flash.Details = append(flash.Details, q.Translate("shared-with.done.failed", "titles", formatTitles(q, failed)))
	}
	if len(pending) > 0 {
		flash.Details = append(flash.Details, q.Translate("shared-with.done.pending", "titles", formatTitles(q, pending)))
	}
	flash.Details = append(flash.Details, advice...)
	return flash
}

func formatTitles(q *page.Request, titles []string) string {
	named := min(len(titles), maxNamedItems)
	return q.Translator.FormatFileNames(titles[:named], len(titles)-named)
}
