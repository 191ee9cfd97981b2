// Package servicesui serves the Services page, on which users create and manage services: external
// programs that use the circle's login, public name and storage.
package servicesui

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/service"
	"redhen/appliance/feature/service/lease"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

//go:embed templates
var templates embed.FS

const (
	pagePath = "/services"
	// credentialTTL is how long a new secret is stored for the page that shows it.
	credentialTTL = 5 * time.Minute
	// minHousesForFailover is the number of houses from which a majority survives the loss of one.
	minHousesForFailover = 3
)

// Pages serves the Services page. All fields are required.
type Pages struct {
	Services    service.Console
	FindAccount func(login string) (circlestate.Account, error)
	// MoveService hands a service over to a standby runner, and waits until that runner has it.
	MoveService func(context.Context, ident.ShardID) error
}

// Routes returns the handlers and the template of the page.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: templates, MenuEntry: menuEntry, Authenticated: map[string]page.Handler{
		"GET " + pagePath:                 func(q *page.Request) error { return p.render(q, q.NewForm()) },
		"POST " + pagePath:                p.handleAction,
		"GET " + pagePath + "/{service}":  func(q *page.Request) error { return p.render(q, q.NewForm()) },
		"POST " + pagePath + "/{service}": p.handleAction,
	}}
}

// credential is a new client secret or runner token, which the page shows once. A token comes with
// the command that starts the runner.
type credential struct{ Secret, Command page.CopyableText }

// serviceBody is the template data for one service.
type serviceBody struct {
	service.Overview
	credential
	RedirectText, ThisHouse string
	CanFailOver             bool
	FormatTime              func(time.Time) string
	ManagerNames            map[string]string // display names by login name
}

// HasStandby reports whether a runner could take the service over.
func (b serviceBody) HasStandby() bool {
	return slices.ContainsFunc(b.Runners, func(r service.RunnerStatus) bool { return r.State == string(lease.StateStandby) })
}

// render shows the service that the path names, or else the list of the user's services.
func (p *Pages) render(q *page.Request, f *page.Form) error {
	if name := q.R.PathValue("service"); name != "" {
		return p.renderService(q, f, name)
	}
	list, err := p.Services.Overviews(q.R.Context(), q.UserSession.Account)
	if err != nil {
		return err
	}
	return q.Render("services", page.Page{Title: q.Translate("services.title"), ActiveTab: "more", Form: f, Body: list})
}

func (p *Pages) renderService(q *page.Request, f *page.Form, name string) error {
	s, err := p.Services.Lookup(q.UserSession.Account, name)
	if err != nil {
		return err
	}
	body := serviceBody{
		RedirectText: strings.Join(s.RedirectURIs, "\n"), ThisHouse: q.LocalBoxNames().House, FormatTime: q.FormatTime,
		CanFailOver: len(q.Circle.Roster().ActiveHouses()) >= minHousesForFailover, ManagerNames: map[string]string{},
	}
	if body.Overview, err = p.Services.Overview(q.R.Context(), s); err != nil {
		return err
	}
	names := q.UserNames()
	for i, login := range body.Managers { // in the order of EditorIDs
		body.ManagerNames[login] = cmp.Or(names[s.EditorIDs[i]], login)
	}
	id := q.R.URL.Query().Get("show")
	if c, ok := page.GetFlash[credential](q.FlashStore, q.UserSession.Account, id); ok && q.R.Method == http.MethodGet {
		body.credential = c
		q.FlashStore.Delete(id)
	}
	return q.Render("service", page.Page{Title: name, ActiveTab: "more", Form: f, Body: body})
}

func (p *Pages) handleAction(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	name := q.R.PathValue("service")
	if name == "" {
		name = strings.ToLower(f.Get("service"))
	}
	created, err := p.apply(q, f, name)
	_, lookupErr := p.Services.Lookup(q.UserSession.Account, name)
	switch invalid, isInvalid := errors.AsType[*i18n.Error](err); {
	case isInvalid:
		f.Error = invalid.Translate(q.Translator)
		return p.render(q, f)
	case err != nil:
		f.Error = q.ErrorMessage(err)
		return p.render(q, f)
	case created != credential{}:
		q.Redirect(pagePath + "/" + name + "?show=" + q.FlashStore.Put(q.UserSession.Account, created, credentialTTL))
	case lookupErr != nil: // the user has removed or left the service
		q.Redirect(pagePath)
	default:
		key := map[string]string{"create": "services.created", "move": "services.moved", "restore": "services.restored"}[f.Get("do")]
		q.RedirectFlash(pagePath+"/"+name, page.Flash{Text: q.Translate(cmp.Or(key, "services.saved"))})
	}
	return nil
}

// apply carries out the action that a form asks for.
func (p *Pages) apply(q *page.Request, f *page.Form, name string) (c credential, err error) {
	ctx, user, services := q.R.Context(), q.UserSession.Account, p.Services
	switch f.Get("do") {
	case "create":
		_, err = services.Create(ctx, user, name, service.Change{})
	case "audience":
		err = services.Update(ctx, user, name, service.Change{Audience: f.Get("audience")})
	case "save":
		err = services.Update(ctx, user, name, service.Change{RedirectURIs: append([]string{}, strings.Fields(f.Get("redirects"))...)})
	case "secret":
		c.Secret.Label = q.Translate("services.secret")
		c.Secret.Text, err = services.ResetClientSecret(ctx, user, name)
	case "token":
		c.Secret.Label, c.Command.Label = q.Translate("services.token"), q.Translate("services.command")
		c.Command.Text = "redhen service run " + name + " --token-file token --box " + boxURL(q) + " --port 8080 -- ./start.sh"
		_, c.Secret.Text, err = services.AddRunner(ctx, user, name, f.Get("label"))
	case "revoke":
		err = services.RevokeRunner(ctx, user, name, f.Get("id"))
	case "move":
		err = p.move(ctx, user, name)
	case "add-domain":
		err = services.AddDomain(ctx, user, name, f.Get("domain"))
	case "remove-domain":
		err = services.RemoveDomain(ctx, user, name, f.Get("id"))
	case "add-manager", "remove-manager":
		err = p.changeManager(q, f, name)
	case "remove":
		err = services.Remove(ctx, user, name)
	case "restore":
		err = services.Restore(ctx, user, name)
	default:
		err = space.ErrNotFound
	}
	return c, err
}

// boxURL returns the address at which a runner probably reaches this box.
func boxURL(q *page.Request) string {
	switch {
	case q.R.TLS != nil: // the public name leads to any box
		return "http://" + cmp.Or(q.BoxHostName(), "BOX")
	case strings.HasSuffix(page.NormalizeHost(q.R.Host), ".local"): // servers often lack mDNS
		return cmp.Or(q.IPBaseURL(q.R), q.BaseURL())
	}
	return q.BaseURL()
}

func (p *Pages) move(ctx context.Context, user ident.AccountID, name string) error {
	s, err := p.Services.Lookup(user, name)
	if err != nil {
		return err
	}
	return p.MoveService(ctx, s.ID)
}

func (p *Pages) changeManager(q *page.Request, f *page.Form, name string) error {
	manager, err := p.FindAccount(f.Get("manager"))
	if err != nil {
		return err
	}
	if f.Get("do") == "add-manager" {
		return p.Services.AddManager(q.R.Context(), q.UserSession.Account, name, manager.ID)
	}
	return p.Services.RemoveManager(q.R.Context(), q.UserSession.Account, name, manager.ID)
}

func menuEntry(q *page.Request) (page.MenuEntry, bool) {
	return page.MenuEntry{Path: "/services", Label: q.Translate("services.title"), Detail: q.Translate("services.more"), Icon: "services"}, true
}
