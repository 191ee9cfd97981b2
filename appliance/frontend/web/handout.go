package web

import (
	"cmp"
	"html/template"
	"time"

	"redhen/provision/qr"
)

// handout is a page that hands something on: as a picture for a phone's camera, as a letter to
// send, and as an address for whoever types.
type handout struct {
	Name, Until   string
	House         string // of this box
	Here          string // the same, if the picture opens there alone
	QR            template.HTML
	Letter, Typed string
	Rows          int  // of the letter
	Others        bool // it names other houses
}

// handout makes one for a path. The letter begins with a text of the pages.
func (q *request) handout(name, path, text string, life time.Duration) (handout, error) {
	h := handout{Name: name, Until: q.When(q.cfg.Now().Add(life)), House: q.ThisBox().House, Others: len(q.otherHouses()) > 0}
	near, world := q.near(), q.world()
	if near != "" {
		h.Typed = near + "/c/" + q.shorts.put(path, q.cfg.Ran().Add(life))
	}
	link := cmp.Or(near, world)
	if q.R.TLS != nil {
		link = cmp.Or(world, near)
	}
	if link != world {
		h.Here = h.House
	}
	code, err := qr.Draw(link + path)
	if err != nil {
		return h, err
	}
	h.QR = template.HTML(code.SVG())
	h.Letter = q.Say(text, "name", name, "circle", q.ThisBox().Circle, "at", h.Until)
	if world == "" {
		h.Letter += " " + q.Say("door.only")
		h.Rows += 2
	}
	for _, d := range q.doors(path) {
		h.Letter += "\n\n" + d.Where + "\n" + d.URL
		h.Rows += 3
	}
	return h, nil
}
