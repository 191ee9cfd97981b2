package web

import (
	"cmp"
	"html/template"
	"strings"
	"time"

	"redhen/provision/pair/qr"
)

// linkHandout is the template data of a page that passes a link on in three forms: as a QR code for
// a phone's camera, as a message to send, and as a short URL to type.
type linkHandout struct {
	RecipientName, ValidUntil string
	HouseName                 string // the house of this box
	QRLimitedToHouseName      string // the house of this box, if the QR code works only on that house's network
	QR                        template.HTML
	MessageText, ShortURL     string
	MessageTextAreaRows       int  // height of the message's text area
	IsLANOnly                 bool // no link in the message works from outside the houses
	HasOtherHouses            bool // the message names other houses
}

// newLinkHandout returns the template data of a page that passes on a link to path as a QR code, a
// message and a short URL. name is the person that the link is for, and ttl is how long the link is
// valid. The message begins with the translation of messageKey.
func (q *request) newLinkHandout(name, path, messageKey string, ttl time.Duration) (linkHandout, error) {
	h := linkHandout{RecipientName: name, ValidUntil: q.FormatTime(q.cfg.Now().Add(ttl)), HouseName: q.LocalBoxNames().House, HasOtherHouses: len(q.otherHouseNames()) > 0}
	localBase, publicBase := q.LocalBaseURL(), q.domainStatus().URL
	if localBase != "" {
		h.ShortURL = localBase + "/c/" + q.shortLinks.add(path, q.cfg.MonotonicNow().Add(ttl))
	}
	link := cmp.Or(localBase, publicBase)
	if q.R.TLS != nil || !q.publicNameFailsAtHome() {
		link = cmp.Or(publicBase, localBase)
	}
	if link != publicBase {
		h.QRLimitedToHouseName = h.HouseName
	}
	code, err := qr.Encode(link + path)
	if err != nil {
		return h, err
	}
	h.QR = template.HTML(code.SVG())
	h.MessageText = q.Translate(messageKey, "name", name, "circle", q.LocalBoxNames().Circle, "at", h.ValidUntil)
	if publicBase == "" {
		h.IsLANOnly = true
		h.MessageText += " " + q.Translate("login-address.only")
		h.MessageTextAreaRows += 2
	}
	for _, d := range q.reachableURLs(path) {
		h.MessageText += "\n\n" + d.Label + "\n" + d.URL
		h.MessageTextAreaRows += 3
	}
	return h, nil
}

// MailtoURL returns a URL that starts an email with the message (RFC 6068).
func (h linkHandout) MailtoURL() template.URL {
	return template.URL("mailto:?body=" + escapeMessageBody(strings.ReplaceAll(h.MessageText, "\n", "\r\n")))
}
