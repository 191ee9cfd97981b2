package ticket

import "net/url"

// Sender says in words where a ticket is from: the person who invites, the circle and the house.
// It is for people to read and proves nothing.
type Sender struct{ Person, Circle, House string }

// LinkWithSender is Link with words, for a line that is sent: its page can say who invites to what
// before anything was asked. Parse reads it as it reads every link, from the last # on. A code
// has no room for them.
func (t Ticket) LinkWithSender(f Sender) string {
	page, text := LinkPrefix[:len(LinkPrefix)-1], t.Text()
	return page + "?" + url.Values{"by": {f.Person}, "circle": {f.Circle}, "at": {f.House}}.Encode() + "#" + text
}

// SenderFromQuery reads the words of a link.
func SenderFromQuery(query url.Values) Sender {
	return Sender{query.Get("by"), query.Get("circle"), query.Get("at")}
}
