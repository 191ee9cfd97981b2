package web

import (
	"cmp"
	"html/template"
	"time"

	"redhen/provision/qr"
)

// linkHandout is a page that hands something on: as a picture for a phone's camera, as a letter to
// send, and as an address for whoever types.
type linkHandout struct {
	Name, Until           string
	House                 string // of this box
	OnlyAtHouse           string // the same, if the picture opens there alone
	QR                    template.HTML
	MessageText, ShortURL string
	Rows                  int  // of the letter
	HasOtherHouses        bool // it names other houses
}

// newLinkHandout makes one for a path. The letter begins with a text of the pages.
func (q *request) newLinkHandout(name, path, messageKey string, ttl time.Duration) (linkHandout, error) {
	h := linkHandout{Name: name, Until: q.FormatTime(q.cfg.Now().Add(ttl)), House: q.LocalBoxNames().House, HasOtherHouses: len(q.otherHouseNames()) > 0}
	localBase, publicBase := q.localBaseURL(), q.publicBaseURL()
	if localBase != "" {
		h.ShortURL = localBase + "/c/" + q.shortLinks.add(path, q.cfg.MonotonicNow().Add(ttl))
	}
	link := cmp.Or(localBase, publicBase)
	if q.R.TLS != nil {
		link = cmp.Or(publicBase, localBase)
	}
	if link != publicBase {
		h.OnlyAtHouse = h.House
	}
	code, err := qr.Encode(link + path)
	if err != nil {
		return h, err
	}
	h.QR = template.HTML(code.SVG())
	h.MessageText = q.Translate(messageKey, "name", name, "circle", q.LocalBoxNames().Circle, "at", h.Until)
	if publicBase == "" {
		h.MessageText += " " + q.Translate("door.only")
		h.Rows += 2
	}
	for _, d := range q.reachableURLs(path) {
		h.MessageText += "\n\n" + d.Where + "\n" + d.URL
		h.Rows += 3
	}
	return h, nil
}
