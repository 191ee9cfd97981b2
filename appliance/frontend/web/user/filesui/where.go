package filesui

import (
	"html/template"
	"slices"
	"strings"

	"redhen/appliance/frontend/web/diagram"
	"redhen/appliance/health/status"
)

// whereBody says in which houses a file is.
type whereBody struct {
	Live    string // the address that keeps this up to date
	Known   bool
	Words   string
	Drawing template.HTML
	Rows    []whereRow
	Growing bool // it is on its way to more houses
	Ending  bool // all its copies are to go
}

type whereRow struct {
	House, Words string
	Has          bool
}

// where says in which houses the space of a place is complete: each of its files is
// there, too.
func (p place) where() (b whereBody) {
	b.Live = p.urlOf("/live/where", p.path)
	r, err := p.cfg.Status.Report(p.R.Context())
	if err != nil {
		p.Logger.Warn("report", "err", err)
		b.Words = p.Say("kept.unknown")
		return b
	}
	switch broken := r.Broken(p.space); {
	case r.IsOut():
		b.Words = p.Say("out.where")
		return b
	case slices.Contains(broken, strings.TrimPrefix(p.path, "/")):
		b.Words = p.Say("where.lost")
		return b
	case len(broken) > 0 && len(r.Houses) == 1: // nothing is on its way
		b.Words = p.Say("where.others-lost")
		return b
	}
	s, ok := r.Space(p.space)
	if b.Words = p.kept(s); !ok {
		b.Words = p.Say("kept.unknown")
		return b
	} else if !s.Known { // without a leader, the status line knows most
		line := r.Mine(p.Words, p.space, false)
		b.Words = strings.TrimSpace(line.Text + " " + line.Note)
		return b
	}
	b.Known, b.Growing, b.Ending = true, !s.Complete(), s.Ending
	b.Drawing = diagram.Space(r, s, p.Words)
	for _, h := range r.Houses {
		if row, ok := p.whereRow(s, h); ok {
			b.Rows = append(b.Rows, row)
		}
	}
	return b
}

// whereRow says whether a house has a space; false for one that is not to have it.
func (p place) whereRow(s status.Space, h status.House) (whereRow, bool) {
	if slices.Contains(s.Houses, h.Name) {
		return whereRow{h.Name, p.Say("where.has"), true}, true
	}
	i := slices.IndexFunc(s.Late, func(l status.Late) bool { return l.House == h.Name })
	switch {
	case i < 0:
		return whereRow{}, false
	case s.Late[i].Away:
		return whereRow{h.Name, p.Say("where.away"), false}, true
	}
	return whereRow{h.Name, p.Say("where.growing"), false}, true
}

func (q *request) liveWhere() error { return q.livePlace("file", "where") }
func (q *request) liveKept() error  { return q.livePlace("files", "kept") }

// livePlace keeps the part of a page up to date that says where things are.
func (q *request) livePlace(name, part string) error {
	p, err := q.place()
	if err != nil {
		return err
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		html, err := q.Part(name, part, p.where())
		return html, nil, err
	})
}
