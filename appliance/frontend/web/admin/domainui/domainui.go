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

// KeeperKeyOpener know the password of a keeper; *circle.Circle does.
type KeeperKeyOpener interface {
	KeeperKey(ctx context.Context, keeper, password string) (ident.Key, error)
}

// Pages are the pages.
type Pages struct {
	DomainManager api.DomainManager
	Registrar     FreeDomainRegistrar // nil: only with a token
	KeeperKeys    KeeperKeyOpener
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	routes := map[string]page.Handler{
		"GET /circle/name":           p.handleDomainPage,
		"POST /circle/name":          p.handleSetDomain,
		"POST /circle/name/forget":   p.handleRemoveDomain,
		"POST /circle/name/visitors": p.handleServeVisitors,
	}
	if p.Registrar != nil {
		maps.Copy(routes, p.freeDomainRoutes())
	}
	return routes
}

// providerTimeout is how long a page waits for the provider of a name.
const providerTimeout = 30 * time.Second

// domainBody is the page about the name.
type domainBody struct {
	page.BoxNames
	api.DomainStatus
	HouseSubdomains     []string // names of the houses, below that of the circle
	CertExpiryText      string   // the certificate at this box; empty: it has none
	IsBoxKeeper         bool     // the person keeps this box
	SetupMethod         string   // the form that is shown: a provider of package domain, methodNewAccount, methodExistingAccount or "forget"; empty: none
	CanRegisterFreeName bool     // the box can get a free name and the account for it
	// CaptchaID is where the picture is that a person reads for an account; empty: none can be had now.
	CaptchaID           string
	PendingRegistration *domain.PendingSignup // a free name that waits for its person; nil: none
}

func (p *Pages) handleDomainPage(q *page.Request) error {
	return p.renderDomainPage(q, q.NewForm(), q.R.URL.Query().Get("way"))
}

func (p *Pages) renderDomainPage(q *page.Request, f *page.Form, method string) error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	b, err := p.buildDomainBody(q, method)
	if err != nil {
		return err
	}
	if b.SetupMethod == methodNewAccount {
		b.CaptchaID = p.fetchCaptcha(q)
		f.Values["letters"] = "" // they were of another picture
	}
	if b.Domain != "" && f.Values["domain"] == "" {
		f.Values["domain"] = b.Domain
	}
	return q.Render("name", page.Page{Title: q.Translate("name.title"), ActiveTab: "circle", Form: f, Body: b, AutoUpdates: b.PendingRegistration != nil})
}

// buildDomainBody tells how the name does; a way that there is not is none.
func (p *Pages) buildDomainBody(q *page.Request, method string) (domainBody, error) {
	n, err := p.DomainManager.PublicName()
	b := domainBody{BoxNames: q.LocalBoxNames(), DomainStatus: n, IsBoxKeeper: q.IsKeeperOfThisBox(), SetupMethod: method, CanRegisterFreeName: p.Registrar != nil}
	if len(n.HostNames) > 1 {
		b.HouseSubdomains = n.HostNames[1:]
	}
	if !n.CertExpiry.IsZero() {
		b.CertExpiryText = q.Translator.FormatLongDate(n.CertExpiry.In(q.Now().Location()))
	}
	if b.CanRegisterFreeName {
		if w, ok := p.Registrar.PendingSignup(); ok {
			b.PendingRegistration = &w
		}
	}
	known := []string{domain.ProviderDeSEC, domain.ProviderRFC2136, domain.ProviderManual}
	if b.CanRegisterFreeName {
		known = append(known, methodNewAccount, methodExistingAccount)
	}
	if n.Domain != "" {
		known = append(known, "forget")
	}
	if !slices.Contains(known, method) {
		b.SetupMethod = ""
	}
	return b, err
}

// settingsFromForm are those of a form; every way has fields of its own.
func settingsFromForm(f *page.Form) domain.Settings {
	s := domain.Settings{Domain: f.Get("domain"), Provider: f.Get("way"), Email: f.Get("email")}
	switch s.Provider {
	case domain.ProviderDeSEC:
		s.Token = f.Get("token")
	case domain.ProviderRFC2136:
		s.NameServer, s.TSIGKeyName, s.TSIGAlgorithm, s.TSIGSecret, s.Zone = f.Get("server"), f.Get("key-name"), f.Get("key-alg"), f.Get("key"), f.Get("zone")
	}
	return s
}

// requiredFields are the fields that a way cannot do without.
func requiredFields(method string) []string {
	switch method {
	case domain.ProviderDeSEC:
		return []string{"domain", "token", "password"}
	case domain.ProviderRFC2136:
		return []string{"domain", "server", "key-name", "key", "password"}
	}
	return []string{"domain", "password"}
}

// handleSetDomain takes a name. The keeper's password is asked, since whoever has the name can show
// people pages that look like ours.
func (p *Pages) handleSetDomain(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return p.renderDomainPage(q, f, f.Get("way")) }
	if !q.IsKeeper() || !f.Require(requiredFields(f.Get("way"))...) {
		return rerender(f)
	}
	if err := p.verifyKeeperPassword(q, f); err != nil {
		return q.RenderFormError(f, err, rerender, "password")
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), providerTimeout)
	defer cancel()
	s := settingsFromForm(f)
	err = p.DomainManager.SetPublicName(ctx, s)
	if settingErr, ok := errors.AsType[*domain.SettingError](err); ok {
		f.Error = settingErr.Translate(q.Translator)
		return rerender(f)
	}
	if err != nil {
		return q.RenderFormError(f, err, rerender)
	}
	q.RedirectFlash("/circle/name", page.Flash{Text: q.Translate("name.set", "name", s.Domain), Details: []string{q.Translate("name.set.soon")}})
	return nil
}

func (p *Pages) verifyKeeperPassword(q *page.Request, f *page.Form) error {
	_, err := p.KeeperKeys.KeeperKey(q.R.Context(), q.User.LoginName, f.Get("password"))
	return err
}

// handleRemoveDomain ends the name.
func (p *Pages) handleRemoveDomain(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return p.renderDomainPage(q, f, "forget") }
	if !q.IsKeeper() || !f.Require("password") {
		return rerender(f)
	}
	err = p.verifyKeeperPassword(q, f)
	if err == nil {
		err = p.DomainManager.RemovePublicName(q.R.Context())
	}
	if err != nil {
		return q.RenderFormError(f, err, rerender, "password")
	}
	q.RedirectFlash("/circle/name", page.Flash{Text: q.Translate("name.forgotten"), Details: []string{q.Translate("name.forgotten.there")}})
	return nil
}

// handleServeVisitors has this box serve visitors of the name, or only pass them on.
func (p *Pages) handleServeVisitors(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	on := f.Get("serve") == "yes"
	if err := p.DomainManager.SetServeVisitors(on); err != nil {
		return err
	}
	messageKey := map[bool]string{true: "name.serves.on", false: "name.serves.off"}[on]
	q.RedirectFlash("/circle/name", page.Flash{Text: q.Translate(messageKey, "box", q.LocalBoxNames().Box)})
	return nil
}
