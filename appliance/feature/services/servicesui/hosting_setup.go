package servicesui

import "redhen/appliance/frontend/page"

// hostingSetupCards tells the keeper of an installed box how to turn hosting on, until they have declined
// every program.
func hostingSetupCards(q *page.Request) []page.ActionCard {
	for _, h := range hostingOf(q) {
		if h.IsUnanswered() {
			return []page.ActionCard{{
				Key:         "hosting-setup",
				Heading:     q.Translate("hosting.setup.title"),
				Text:        q.Translate("hosting.setup.card"),
				Urgency:     page.UrgencyWaiting,
				ButtonPath:  hostingPath,
				ButtonLabel: q.Translate("hosting.setup.how"),
			}}
		}
	}
	return nil
}
