package losthouse

import (
	"strings"
	"testing"

	"redhen/appliance/circle/rejoin"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

func TestRejoinCard_IsGravestIfTheBoxHasMissingChanges(t *testing.T) {
	q := &page.Request{Translator: i18n.English()}
	request := rejoin.Request{BoxName: "Hilda", HouseName: "Hill Farm"}
	for holder, want := range map[string]page.Urgency{"Hilda": page.UrgencyDanger, "Another box": page.UrgencyWaiting} {
		backlog := status.Backlog{BoxName: holder, HouseName: "Hill Farm", State: status.BacklogRemoved, WriteCount: 39}
		card := rejoinCard(q, request, status.Report{Spaces: []status.Space{{Backlogs: []status.Backlog{backlog}}}})
		if card.Urgency != want || strings.Contains(card.Text, "39 changes") != card.IsDanger() {
			t.Errorf("if the changes are on %s, the card is %+v, want the urgency %d", holder, card, want)
		}
	}
}
