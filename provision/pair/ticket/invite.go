package ticket

import "net/url"

// Sender names the person, the circle and the house that a ticket comes from. It is for display
// only and is not authenticated.
type Sender struct{ PersonName, Circle, House string }

// LinkWithSender is like [Ticket.Link], but adds the sender's names for a link that is sent as a
// message. The linked page can then show who is inviting to which circle before it makes any
// request. [Parse] reads this link like any other, from the last # on. A QR code has no room for
// the names.
func (t Ticket) LinkWithSender(f Sender) string {
	page, text := LinkPrefix[:len(LinkPrefix)-1], t.Text()
	return page + "?" + url.Values{"by": {f.PersonName}, "circle": {f.Circle}, "at": {f.House}}.Encode() + "#" + text
}

// SenderFromQuery extracts the sender's names from the query of a link.
func SenderFromQuery(query url.Values) Sender {
	return Sender{query.Get("by"), query.Get("circle"), query.Get("at")}
}
