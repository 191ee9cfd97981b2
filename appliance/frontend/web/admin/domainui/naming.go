// Package domainui is the page about the public name of the circle, by which it is opened
// from everywhere: to choose one, to see how it does, to forget it.
package domainui

import (
	"context"
	"embed"
	"errors"
	"maps"
	"slices"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/public/domain"
	"redhen/provision/ident"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// Keepers know the password of a keeper; *circle.Circle does.
type Keepers interface {
	KeeperKey(ctx context.Context, keeper, password string) (ident.Key, error)
}

// Pages are the pages.
type Pages struct {
	Naming  api.Naming
	Free    Free // nil: only with a token
	Keepers Keepers
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	routes := map[string]page.Handler{
		"GET /circle/name":           p.namePage,
		"POST /circle/name":          p.set,
		"POST /circle/name/forget":   p.forget,
		"POST /circle/name/visitors": p.visitors,
	}
	if p.Free != nil {
		maps.Copy(routes, p.freeRoutes())
	}
	return routes
}

// askFor is how long a page waits for the provider of a name.
const askFor = 30 * time.Second

// body is the page about the name.
type body struct {
	page.ThisBox
	api.Name
	Houses []string // names of the houses, below that of the circle
	Until  string   // the certificate at this box; empty: it has none
	Yours  bool     // the person keeps this box
	Way    string   // the form that is shown: a provider of package domain, wayFree, wayAccount or "forget"; empty: none
	Free   bool     // the box can get a free name and the account for it
	// Letters is where the picture is that a person reads for an account; empty: none can be had now.
	Letters string
	Wish    *domain.Wish // a free name that waits for its person; nil: none
}

func (p *Pages) namePage(q *page.Request) error {
	return p.show(q, q.NewForm(), q.R.URL.Query().Get("way"))
}

func (p *Pages) show(q *page.Request, f *page.Form, way string) error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	b, err := p.body(q, way)
	if err != nil {
		return err
	}
	if b.Way == wayFree {
		b.Letters = p.picture(q)
		f.Values["letters"] = "" // they were of another picture
	}
	if b.Domain != "" && f.Values["domain"] == "" {
		f.Values["domain"] = b.Domain
	}
	return q.Show("name", page.Page{Title: q.Say("name.title"), Tab: "circle", Form: f, Body: b, Live: b.Wish != nil})
}

// body tells how the name does; a way that there is not is none.
func (p *Pages) body(q *page.Request, way string) (body, error) {
	n, err := p.Naming.Name()
	b := body{ThisBox: q.ThisBox(), Name: n, Yours: q.KeepsThis(), Way: way, Free: p.Free != nil}
	if len(n.Names) > 1 {
		b.Houses = n.Names[1:]
	}
	if !n.Ends.IsZero() {
		b.Until = q.Words.LongDate(n.Ends.In(q.Now().Location()))
	}
	if b.Free {
		if w, ok := p.Free.Wished(); ok {
			b.Wish = &w
		}
	}
	known := []string{domain.DeSEC, domain.RFC2136, domain.ByHand}
	if b.Free {
		known = append(known, wayFree, wayAccount)
	}
	if n.Domain != "" {
		known = append(known, "forget")
	}
	if !slices.Contains(known, way) {
		b.Way = ""
	}
	return b, err
}

// settings are those of a form; every way has fields of its own.
func settings(f *page.Form) domain.Settings {
	s := domain.Settings{Domain: f.Get("domain"), Provider: f.Get("way"), Email: f.Get("email")}
	switch s.Provider {
	case domain.DeSEC:
		s.Token = f.Get("token")
	case domain.RFC2136:
		s.Server, s.KeyName, s.KeyAlg, s.Key, s.Zone = f.Get("server"), f.Get("key-name"), f.Get("key-alg"), f.Get("key"), f.Get("zone")
	}
	return s
}

// needed are the fields that a way cannot do without.
func needed(way string) []string {
	switch way {
	case domain.DeSEC:
		return []string{"domain", "token", "password"}
	case domain.RFC2136:
		return []string{"domain", "server", "key-name", "key", "password"}
	}
	return []string{"domain", "password"}
}

// set takes a name. The keeper's password is asked, since whoever has the name can show
// people pages that look like ours.
func (p *Pages) set(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return p.show(q, f, f.Get("way")) }
	if !q.IsKeeper() || !f.Needs(needed(f.Get("way"))...) {
		return again(f)
	}
	if err := p.keeper(q, f); err != nil {
		return q.Blamed(f, err, again, "password")
	}
	ctx, end := context.WithTimeout(q.R.Context(), askFor)
	defer end()
	s := settings(f)
	err = p.Naming.SetName(ctx, s)
	if wrong, ok := errors.AsType[*domain.SettingError](err); ok {
		f.Error = wrong.Say(q.Words)
		return again(f)
	}
	if err != nil {
		return q.Blamed(f, err, again)
	}
	q.Tell("/circle/name", page.Note{Text: q.Say("name.set", "name", s.Domain), Lines: []string{q.Say("name.set.soon")}})
	return nil
}

func (p *Pages) keeper(q *page.Request, f *page.Form) error {
	_, err := p.Keepers.KeeperKey(q.R.Context(), q.Who.Name, f.Get("password"))
	return err
}

// forget ends the name.
func (p *Pages) forget(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return p.show(q, f, "forget") }
	if !q.IsKeeper() || !f.Needs("password") {
		return again(f)
	}
	err = p.keeper(q, f)
	if err == nil {
		err = p.Naming.RemoveName(q.R.Context())
	}
	if err != nil {
		return q.Blamed(f, err, again, "password")
	}
	q.Tell("/circle/name", page.Note{Text: q.Say("name.forgotten"), Lines: []string{q.Say("name.forgotten.there")}})
	return nil
}

// visitors has this box serve visitors of the name, or only pass them on.
func (p *Pages) visitors(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	on := f.Get("serve") == "yes"
	if err := p.Naming.ServeVisitors(on); err != nil {
		return err
	}
	said := map[bool]string{true: "name.serves.on", false: "name.serves.off"}[on]
	q.Tell("/circle/name", page.Note{Text: q.Say(said, "box", q.ThisBox().Box)})
	return nil
}
