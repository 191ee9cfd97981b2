package sitesui

import (
	"cmp"
	"context"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/webxdc"
)

// maxWriters is how many are listed. A flood of guests goes in one step.
const maxWriters = 100

// entriesBody is who has entered something at a site that is an app.
type entriesBody struct {
	about
	Writers      []writer
	More, Guests bool
}

type writer struct {
	Address    webxdc.Address
	Name, Says string
}

// isApp reports whether visitors enter something at the site.
func (q *inside) isApp(ctx context.Context) bool {
	is, _ := webxdc.IsApp(ctx, q.fs, site.Public) // its page says why files cannot be read
	return is
}

func (q *inside) entriesPage() error {
	writers, more, err := webxdc.Writers(q.R.Context(), q.fs, maxWriters)
	if err != nil {
		return err
	}
	b := entriesBody{about: q.about(), More: more, Guests: more}
	for _, w := range writers {
		name := cmp.Or(w.Name, q.Say("shared.guest"))
		if w.Address.Stranger() && w.Name != "" {
			name = q.Say("entries.guest", "name", name)
		}
		b.Guests = b.Guests || w.Address.Stranger()
		b.Writers = append(b.Writers, writer{w.Address, name, q.Say("entries.count", "n", w.Updates, "when", q.When(w.Last))})
	}
	return q.show("site-entries", q.Say("entries"), nil, b)
}

// removeEntries takes away those of one guest, of all guests, or of everybody.
func (q *inside) removeEntries() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	switch one := webxdc.Address(f.Get("who")); {
	case f.Get("what") == "anew":
		err = webxdc.BeginAnew(q.R.Context(), q.fs)
	case f.Get("what") == "guests":
		_, err = webxdc.Remove(q.R.Context(), q.fs, webxdc.Address.Stranger)
	case one.Stranger():
		_, err = webxdc.Remove(q.R.Context(), q.fs, func(a webxdc.Address) bool { return a == one })
	default:
		return space.ErrNotFound
	}
	here := q.home() + "/entries"
	return q.done(err, here, here, page.Note{Text: q.Say("entries.removed")})
}
