package calendarui

import (
	"cmp"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/ical"
)

// doubtfulEventView is an event whose times may be wrong or missing, with the causes.
type doubtfulEventView struct {
	Name, CalendarTitle string
	Causes              []string
}

var doubtMessageKeys = map[ical.DoubtCause]string{
	ical.DoubtUnknownZone: "event.doubt.zone", ical.DoubtUnreadableRule: "event.doubt.rule",
	ical.DoubtUnsupportedScale: "event.doubt.scale", ical.DoubtInvalidDate: "event.doubt.date",
}

func (or *organizerRequest) describeDoubts(doubts []ical.Doubt) (causes []string) {
	for _, d := range doubts {
		causes = append(causes, or.Translate(doubtMessageKeys[d.Cause], "detail", d.Detail))
	}
	return causes
}

func (or *organizerRequest) newDoubtfulEventViews(events []organizer.DoubtfulEvent) (list []doubtfulEventView) {
	for _, e := range events {
		list = append(list, doubtfulEventView{cmp.Or(e.Title, or.Translate("agenda.untitled")), or.displayTitle(e.CalendarTitle), or.describeDoubts(e.Doubts)})
	}
	return list
}
