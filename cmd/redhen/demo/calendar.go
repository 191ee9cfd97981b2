package demo

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// sampleEvent is an entry in the demo user's calendar. Its days are counted from today. An event
// without times lasts all day.
type sampleEvent struct {
	title, location, repeat       string
	firstDayOffset, lastDayOffset int
	startTime, endTime            string
}

var sampleEvents = []sampleEvent{
	{title: "Choir", location: "Village hall", repeat: "weekly", firstDayOffset: -19, lastDayOffset: -19, startTime: "19:00", endTime: "20:30"},
	{title: "Dentist", location: "High Street 12", firstDayOffset: -3, lastDayOffset: -3, startTime: "08:30", endTime: "09:15"},
	{title: "Farmers’ market", location: "Church Row", startTime: "10:00", endTime: "12:00"},
	{title: "Dinner with Anna", location: "Mill Lane", startTime: "18:30", endTime: "21:00"},
	{title: "Grandma’s birthday", repeat: "yearly", firstDayOffset: 2, lastDayOffset: 2},
	{title: "Trip to the coast", firstDayOffset: 5, lastDayOffset: 7},
}

// addSampleEvents uses the web UI to add the sample events around the day of now.
func (d *demoCircle) addSampleEvents(ctx context.Context, now time.Time) error {
	robin, err := d.logIn(ctx, 0, demoUserLogin)
	if err != nil {
		return err
	}
	for _, e := range sampleEvents {
		form := url.Values{
			"title": {e.title}, "location": {e.location}, "repeat": {e.repeat}, "calendar": {"Personal"},
			"start-date": {now.AddDate(0, 0, e.firstDayOffset).Format(time.DateOnly)}, "start-time": {e.startTime},
			"end-date": {now.AddDate(0, 0, e.lastDayOffset).Format(time.DateOnly)}, "end-time": {e.endTime},
		}
		if e.startTime == "" {
			form.Set("all-day", "yes")
		}
		if _, _, err := robin.sendForm(ctx, http.MethodPost, "/calendar/new", form); err != nil {
			return err
		}
	}
	return nil
}

// calendarExtra returns the sample events.
func (d *demoCircle) calendarExtra() extra {
	return extra{add: func(ctx context.Context) error { return d.addSampleEvents(ctx, time.Now()) }}
}
