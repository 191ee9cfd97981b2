// Package servicesui serves the Services page, on which users create and manage services: external
// programs that use the circle's login, public name and storage.
package servicesui

import (
	"cmp"
	"embed"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/serviceapi"
	"redhen/appliance/frontend/page"
)

// Templates holds the templates and assets of this package.
//
//go:embed templates static
var Templates embed.FS

const (
	pagePath = "/services"
	// credentialTTL is how long a new secret is stored for the page that shows it.
	credentialTTL = 5 * time.Minute
	// minHousesForFailover is the number of houses from which a majority survives the loss of one.
	minHousesForFailover = 3
)

// Pages serves the Services page.
type Pages struct {
	Services service.Console
	// CanTurnOnHosting means that the box is installed on a Linux server, and that hosting is off.
	CanTurnOnHosting bool

	installations installations
}

// Routes returns the handlers and the template of the page.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: Templates, Settings: p.settings, Sidebar: p.sidebarEntries, Authenticated: map[string]page.Handler{
		"GET " + pagePath:                 func(q *page.Request) error { return p.render(q, q.NewForm()) },
		"POST " + pagePath:                page.WithForm(p.handleAction),
		"GET " + pagePath + "/{service}":  func(q *page.Request) error { return p.render(q, q.NewForm()) },
		"POST " + pagePath + "/{service}": page.WithForm(p.handleAction),
		"GET " + removedPath:              page.WithForm(p.handleRemoved),
		"POST " + removedPath:             page.WithForm(p.handleRemoved),
	}}
}

// credential is a new client secret or runner token, which the page shows once. A token comes with
// the command that starts the runner.
type credential struct{ Secret, Command page.CopyableText }

// serviceBody is the template data for one service.
type serviceBody struct {
	service.Overview
	credential
	RedirectText, LogoutText, ThisHouse string
	CanFailOver                         bool
	FormatTime                          func(time.Time) string
	ProgramStatus                       programStatus
	ManagerNames                        map[string]string // display names by login name
}

// OpenPathsText returns the open paths, one per line.
func (b serviceBody) OpenPathsText() string { return strings.Join(b.OpenPaths, "\n") }

// HasStandby reports whether a runner could take the service over.
func (b serviceBody) HasStandby() bool {
	return slices.ContainsFunc(b.Runners, func(r service.RunnerStatus) bool { return r.State == string(lease.StateStandby) })
}

// render shows the service that the path names, or else the list of the user's services.
func (p *Pages) render(q *page.Request, f *page.Form) error {
	if name := q.R.PathValue("service"); name != "" {
		return p.renderService(q, f, name)
	}
	list, err := page.Get(q, serviceapi.ListServices)
	if err != nil {
		return err
	}
	return q.Render("services", page.Page{Title: q.Translate("nav.programs"), ActiveTab: "more", Form: f, Body: struct {
		List         []service.Overview
		ShowsHosting bool
	}{list, len(hostingOf(q)) > 0}})
}

func (p *Pages) renderService(q *page.Request, f *page.Form, name string) error {
	s, err := p.Services.Lookup(q.UserSession.Account, name)
	if err != nil {
		return err
	}
	if i, _ := p.installationOf(q); i != nil && q.R.Method == http.MethodGet {
		return p.handleProgress(q)
	}
	body := serviceBody{
		RedirectText: strings.Join(s.RedirectURIs, "\n"), LogoutText: strings.Join(s.LogoutURIs, "\n"),
		ThisHouse: q.LocalBoxNames().House, FormatTime: q.FormatTime,
		CanFailOver: len(q.Circle.Roster().ActiveHouses()) >= minHousesForFailover, ManagerNames: map[string]string{},
	}
	if body.Overview, err = p.Services.Overview(q.R.Context(), s); err != nil {
		return err
	}
	body.ProgramStatus = newProgramStatus(q, name, body.Program)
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

func (p *Pages) handleAction(q *page.Request, f *page.Form) error {
	name := q.R.PathValue("service")
	if name == "" {
		name = strings.ToLower(f.Get("service"))
	}
	created, err := apply(q, f, name)
	_, lookupErr := p.Services.Lookup(q.UserSession.Account, name)
	switch {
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
func apply(q *page.Request, f *page.Form, name string) (c credential, err error) {
	in, update := serviceapi.ServiceRequest{Service: name}, serviceapi.UpdateServiceRequest{Service: name}
	switch f.Get("do") {
	case "create":
		return c, page.Run(q, serviceapi.CreateService, serviceapi.CreateServiceRequest{Service: name})
	case "secret":
		client, err := page.Do(q, serviceapi.ResetClientSecret, in)
		return credential{Secret: page.CopyableText{Label: q.Translate("services.secret"), Text: client.ClientSecret}}, err
	case "token":
		runner, err := page.Do(q, serviceapi.AddRunnerToken, serviceapi.RunnerTokenRequest{Service: name, Label: f.Get("label")})
		command := "redhen service run " + name + " --token-file token --box " + boxURL(q) + " --port 8080 -- ./start.sh"
		return credential{page.CopyableText{Label: q.Translate("services.token"), Text: runner.Token}, page.CopyableText{Label: q.Translate("services.command"), Text: command}}, err
	case "revoke":
		return c, page.Run(q, serviceapi.RevokeRunnerToken, serviceapi.RevokeRunnerTokenRequest{Service: name, ID: f.Get("id")})
	case "move":
		return c, page.Run(q, serviceapi.MoveService, in)
	case "remove":
		return c, page.Run(q, serviceapi.RemoveService, in)
	case "restore":
		return c, page.Run(q, serviceapi.RestoreService, in)
	case "audience":
		update.Audience = f.Get("audience")
	case "save":
		update.RedirectURIs = append([]string{}, strings.Fields(f.Get("redirects"))...)
		update.LogoutURIs, update.ClientType = append([]string{}, strings.Fields(f.Get("logouts"))...), f.Get("client-type")
	case "open-paths":
		update.OpenPaths = append([]string{}, strings.Fields(strings.ReplaceAll(f.Get("open-paths"), ", ", " "))...)
	case "email-domain":
		update.EmailDomain = cmp.Or(f.Get("email-domain"), service.NeutralEmailDomain)
	case "use-current-name":
		update.UsesCurrentName = true
	case "add-domain":
		update.AddDomain = f.Get("domain")
	case "remove-domain":
		update.RemoveDomain = f.Get("id")
	case "add-manager":
		update.AddManager = f.Get("manager")
	case "remove-manager":
		update.RemoveManager = f.Get("manager")
	}
	return c, page.Run(q, serviceapi.UpdateService, update)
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

// settings lists the programs for a user whose sidebar lacks them, who can then add the first one.
func (p *Pages) settings(q *page.Request) []page.Setting {
	list := []page.Setting{{
		Section: page.SectionAccount, Order: 70, Path: pagePath, IsSearchOnly: len(p.sidebarEntries(q)) > 0,
		Label: q.Translate("nav.programs"), Detail: q.Translate("services.more"), KeywordsKey: "keywords.programs",
	}}
	if !q.IsKeeperOfThisBox() {
		return list
	}
	return append(list, page.Setting{
		Section: page.SectionBox, Order: 90, Path: hostingPath,
		Label: q.Translate("hosting.title"), KeywordsKey: "keywords.hosting", IsSearchOnly: true,
	})
}

// sidebarEntries links to the programs for a user who manages one.
func (p *Pages) sidebarEntries(q *page.Request) []page.SidebarEntry {
	list, _ := p.Services.List() // after an error, Settings still links to the page
	isOwn := func(s service.Service) bool { return s.DeletedAt.IsZero() && s.HasEditor(q.UserSession.Account) }
	if !slices.ContainsFunc(list, isOwn) {
		return nil
	}
	return []page.SidebarEntry{{Path: pagePath, Label: q.Translate("nav.programs"), Icon: "services", OtherPaths: []string{"/programs"}}}
}
