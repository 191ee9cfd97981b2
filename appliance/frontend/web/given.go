package web

import "redhen/appliance/health/status"

// unconfirmed asks a keeper about the figures of their boxes that were exceeded before they were bounds.
func (q *request) unconfirmed(r status.Report) (list []deed) {
	if r.Room.Waiting(q.Words) != "" {
		return nil // no answer could be noted
	}
	for _, b := range q.Circle.Roster().Members() {
		if box := r.BoxOf(b.ID); b.Keeper == q.Who.Account && box.Unconfirmed {
			list = append(list, deed{Key: "room " + string(b.ID), Path: "/box", Button: q.Say("deed.room.button"),
				Head: q.Say("deed.room", "box", b.Name), Text: r.GivenWords(q.Words, b.ID)})
		}
	}
	return list
}
