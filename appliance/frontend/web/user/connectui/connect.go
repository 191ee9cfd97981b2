// Package connectui is the pages by which a person connects the apps that they have: what to
// install and to type, passwords and codes for them, and the log-in that apps begin themselves.
package connectui

import (
	"cmp"
	"context"
	"embed"
	"net/netip"
	"net/url"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

const style = "connect.css"

// Devices are passwords for programs and machines of one account; *circle.Circle has them.
type Devices interface {
	AddDevice(ctx context.Context, login, label string) (id, password string, err error)
	RemoveDevice(ctx context.Context, login, id string) error
	Answer(ctx context.Context, login string, k account.Knock, instead string) error
	Answered(login string, k account.Knock) (answered, mine bool, err error)
}

// People are the accounts of the circle; *circle.Circle has them.
type People interface {
	Account(login string) (circlestate.Account, error)
	// Apart reports whether too few houses are in reach to change one.
	Apart() bool
}

// Knocks are apps that ask to be let in; see account.Knock.
type Knocks interface {
	Knock(userAgent string) (token, link string)
	OpenKnock(link string) (account.Knock, error)
	Collect(token string) (login, password string, err error)
}

// Reports say in how many houses files are; *status.Watch does.
type Reports interface {
	Report(ctx context.Context) (status.Report, error)
}

// Pages are the pages. All fields are needed.
type Pages struct {
	Devices Devices
	People  People
	Knocks  Knocks
	Status  Reports
	// World returns the public name of the circle, empty while none works.
	World func() string
	// Near returns the start of addresses that others in this house can open; it may be empty.
	Near func(*page.Request) string
}

// Routes lists what people who are logged in may open, and send. See also ServeApp.
func (p *Pages) Routes() map[string]page.Handler {
	routes := map[string]page.Handler{
		"POST /me/devices":           page.Deciding(p.add),
		"GET /me/devices/{id}":       p.passwordPage,
		"POST /me/devices/remove":    page.Deciding(p.remove),
		"GET " + askPath + "{link}":  p.askPage,
		"POST " + askPath + "{link}": page.Deciding(p.answer),
	}
	for _, w := range []way{phone, computer, calendar, folder} {
		routes["GET "+w.path()] = func(q *page.Request) error { return p.show(q, w, q.NewForm()) }
	}
	return routes
}

// way is what is connected; each has its part of the page.
type way string

const (
	phone    way = "phone"
	computer way = "computer"
	calendar way = "calendar"
	folder   way = "folder" // by WebDAV alone
)

func (w way) path() string {
	if w == phone {
		return "/connect"
	}
	return "/connect/" + string(w)
}

// reach is the address that an app gets, and from where that works.
type reach struct {
	Address string
	World   string // the public name in it; empty: it works in this house alone
	House   string
	Number  bool // it is an IP address, which a router may change
	Keeper  bool // the person can get the circle a name
}

// reachOf prefers the name of the whole circle, which outlives every house. Without one, phones
// get the number of the box: apps on Android often find no name that ends in .local.
func (p *Pages) reachOf(q *page.Request, w way) reach {
	r := reach{Address: q.Here(), World: p.World(), House: q.ThisBox().House, Keeper: q.IsKeeper()}
	host := page.HostOf(q.R.Host)
	switch number := q.AddressURL(q.R); {
	case r.World != "":
		r.Address = "https://" + r.World
	case q.R.TLS != nil: // whatever is wrong with the name, it has led here
		r.World = host
	case (w == phone || w == calendar) && strings.HasSuffix(host, ".local") && number != "":
		r.Address, r.Number = number, true
	default:
		if w == phone { // which is not the machine that says "localhost"
			r.Address = cmp.Or(p.Near(q), r.Address)
		}
		_, err := netip.ParseAddr(page.HostOf(strings.TrimPrefix(r.Address, "http://")))
		r.Number = err == nil
	}
	if w == folder {
		r.Address += "/dav/" + url.PathEscape(q.Who.Name) + "/"
	}
	return r
}

// kept says how the files of a person stand, for who thinks of deleting them from a phone.
type kept struct {
	Now  string
	Safe bool // two houses or more have all of them
}

func (p *Pages) keptOf(q *page.Request) kept {
	r, err := p.Status.Report(q.R.Context())
	if err != nil {
		q.Logger.Warn("report", "err", err)
		return kept{Now: q.Say("calm.unknown")}
	}
	s, _ := r.Space(q.Who.Name)
	return kept{Now: r.Mine(q.Words, q.Who.Name, q.IsKeeper()).Text, Safe: len(s.Houses) > 1 && !s.Apart}
}

// body is the page "Connect"; with a Secret, the one that follows its button.
type body struct {
	reach
	Way    way
	Kept   kept
	Secret *secret
}

func (p *Pages) bodyOf(q *page.Request, w way) body {
	b := body{reach: p.reachOf(q, w), Way: w}
	if w == phone {
		b.Kept = p.keptOf(q)
	}
	return b
}

func (p *Pages) show(q *page.Request, w way, f *page.Form) error {
	return q.Show("connect", page.Page{Title: q.Say("connect.title"), Tab: "me", Style: style, Form: f, Body: p.bodyOf(q, w)})
}
