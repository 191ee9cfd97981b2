package domainui

import (
	"context"
	"errors"
	"net/http"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/public/domain"
)

// FreeDomainRegistrar gets a name that costs nothing, and the account for it; *domain.Manager does it.
// The errors are *domain.SettingError for what can be corrected.
type FreeDomainRegistrar interface {
	NewCaptcha(ctx context.Context) (domain.Captcha, error)
	StartSignup(ctx context.Context, f domain.SignupRequest) error
	// UseExistingAccount takes a name with an account that the person has.
	UseExistingAccount(ctx context.Context, name, email, password string) error
	PendingSignup() (domain.PendingSignup, bool)
	ClearSignup() error
}

var _ FreeDomainRegistrar = (*domain.Manager)(nil)

// The ways to a free name: with a new account, or with one that the person has. With a token
// of it, the way is domain.ProviderDeSEC.
const (
	methodNewAccount      = "free"
	methodExistingAccount = "account"
)

// captchaTimeout is how long a page waits for the picture with the letters.
const captchaTimeout = 8 * time.Second

// freeDomainRoutes lists the pages about a free name.
func (p *Pages) freeDomainRoutes() map[string]page.Handler {
	return map[string]page.Handler{
		"POST /circle/name/free":        p.handleRegisterWithNewAccount,
		"POST /circle/name/account":     p.handleRegisterWithExistingAccount,
		"POST /circle/name/free/end":    p.handleCancelRegistration,
		"GET /circle/name/letters/{id}": p.handleCaptchaImage,
		"GET /live/name":                p.handleLiveDomainStatus,
	}
}

// handleCaptchaImage sends the picture that a form shows.
func (p *Pages) handleCaptchaImage(q *page.Request) error {
	captcha, ok := page.GetFlash[domain.Captcha](q.Flashes, q.User.Account, q.R.PathValue("id"))
	if !ok {
		http.NotFound(q.W, q.R)
		return nil
	}
	q.W.Header().Set("Content-Type", "image/png")
	_, err := q.W.Write(captcha.PNG)
	return err
}

// fetchCaptcha puts a new picture on the shelf and returns its place there, empty when none can be had.
func (p *Pages) fetchCaptcha(q *page.Request) string {
	ctx, cancel := context.WithTimeout(q.R.Context(), captchaTimeout)
	defer cancel()
	captcha, err := p.Registrar.NewCaptcha(ctx)
	if err != nil {
		return ""
	}
	return q.Flashes.Put(q.User.Account, captcha, time.Hour)
}

// handleRegisterWithNewAccount asks for a free name with a new account.
func (p *Pages) handleRegisterWithNewAccount(q *page.Request) error {
	rerender := func(f *page.Form) error { return p.renderDomainPage(q, f, methodNewAccount) }
	return p.submitFreeDomainForm(q, rerender, []string{"domain", "email", "letters", "password"}, func(ctx context.Context, f *page.Form) error {
		captcha, _ := page.GetFlash[domain.Captcha](q.Flashes, q.User.Account, f.Get("picture")) // an old one: desec.io refuses the letters
		return p.Registrar.StartSignup(ctx, domain.SignupRequest{Domain: f.Get("domain"), Email: f.Get("email"), CaptchaID: captcha.ID, CaptchaSolution: f.Get("letters")})
	})
}

// handleRegisterWithExistingAccount takes a name with an account that the person has.
func (p *Pages) handleRegisterWithExistingAccount(q *page.Request) error {
	rerender := func(f *page.Form) error { return p.renderDomainPage(q, f, methodExistingAccount) }
	return p.submitFreeDomainForm(q, rerender, []string{"domain", "email", "desec-password", "password"}, func(ctx context.Context, f *page.Form) error {
		return p.Registrar.UseExistingAccount(ctx, f.Get("domain"), f.Get("email"), f.Get("desec-password"))
	})
}

// submitFreeDomainForm does what a form about a free name asks for, once the keeper has proved who they are.
func (p *Pages) submitFreeDomainForm(q *page.Request, rerender func(*page.Form) error, required []string, action func(context.Context, *page.Form) error) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if !q.IsKeeper() || !f.Require(required...) {
		return rerender(f)
	}
	if err := p.verifyKeeperPassword(q, f); err != nil {
		return q.RenderFormError(f, err, rerender, "password")
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), providerTimeout)
	defer cancel()
	err = action(ctx, f)
	if settingErr, ok := errors.AsType[*domain.SettingError](err); ok {
		f.Error = settingErr.Translate(q.Translator)
		return rerender(f)
	}
	if err != nil {
		return q.RenderFormError(f, err, rerender)
	}
	q.Redirect("/circle/name")
	return nil
}

func (p *Pages) handleCancelRegistration(q *page.Request) error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	if err := p.Registrar.ClearSignup(); err != nil {
		return err
	}
	q.Redirect("/circle/name?way=" + methodNewAccount)
	return nil
}

// handleLiveDomainStatus keeps the page up to date while a name is on its way.
func (p *Pages) handleLiveDomainStatus(q *page.Request) error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		b, err := p.buildDomainBody(q, "")
		if err != nil {
			return "", nil, err
		}
		html, err := q.RenderFragment("name", "now", b)
		return html, nil, err
	})
}
