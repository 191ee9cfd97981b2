package peopleui

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/i18ntest"
)

func init() { i18ntest.AddMessages("sharing") }

func TestStopAll_ReportsNoMoreThanItDid(t *testing.T) {
	item := func(title string, isPending bool, err error) Item {
		return Item{Title: title, AdviceAfterStop: "Advice for " + title, Stop: func(context.Context) (bool, error) { return isPending, err }}
	}
	stopped, failing := item("Taxes", false, nil), item("Wedding", false, errors.New("disk full"))
	for name, tc := range map[string]struct {
		items        []Item
		isIncomplete bool
		isError      bool
		want, absent []string
	}{
		"all stopped": {items: []Item{stopped}, want: []string{"@shared-with.done.one", "Advice for Taxes"}},
		"nothing":     {want: []string{"@shared-with.done.nothing"}},
		"one fails": {
			items: []Item{failing, stopped}, isError: true,
			want:   []string{"@shared-with.done.partly|stopped=1", "@shared-with.done.failed|titles=“Wedding”"},
			absent: []string{"@shared-with.done.one", "Advice for Wedding"},
		},
		"not all found":  {items: []Item{stopped}, isIncomplete: true, isError: true, want: []string{"@shared-with.done.partly|stopped=1"}},
		"not replicated": {items: []Item{item("Family", true, nil)}, want: []string{"@shared-with.done.pending|titles=“Family”"}},
	} {
		t.Run(name, func(t *testing.T) {
			renderer := &page.Renderer{Config: page.Config{Logger: slog.New(slog.DiscardHandler)}}
			q := &page.Request{Renderer: renderer, Translator: i18n.English()}
			flash := describeOutcomes(q, Person{DisplayName: "Robin"}, stopAll(t.Context(), tc.items), tc.isIncomplete)
			text := flash.Text + " " + strings.Join(flash.Details, " ")
			pagetest.Want(t, text, tc.want...)
			pagetest.WantNo(t, text, tc.absent...)
			if flash.IsError != tc.isError {
				t.Errorf("IsError = %v: %s", flash.IsError, text)
			}
		})
	}
}
