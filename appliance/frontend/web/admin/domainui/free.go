package domainui

import (
	"context"
	"errors"
	"net/http"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/public/domain"
)

// Free gets a name that costs nothing, and the account for it; *domain.Domain does it.
// The errors are *domain.SettingError for what can be corrected.
type Free interface {
	Picture(ctx context.Context) (domain.Picture, error)
	Wish(ctx context.Context, f domain.FreeName) error
	// Enter takes a name with an account that the person has.
	Enter(ctx context.Context, name, email, password string) error
	Wished() (domain.Wish, bool)
	EndWish() error
}

var _ Free = (*domain.Domain)(nil)

// The ways to a free name: with a new account, or with one that the person has. With a token
// of it, the way is domain.DeSEC.
const (
	wayFree    = "free"
	wayAccount = "account"
)

// lettersFor is how long a page waits for the picture with the letters.
const lettersFor = 8 * time.Second

// freeRoutes lists the pages about a free name.
func (p *Pages) freeRoutes() map[string]page.Handler {
	return map[string]page.Handler{
		"POST /circle/name/free":        p.wish,
		"POST /circle/name/account":     p.enter,
		"POST /circle/name/free/end":    p.endWish,
		"GET /circle/name/letters/{id}": p.letters,
		"GET /live/name":                p.liveName,
	}
}

// letters sends the picture that a form shows.
func (p *Pages) letters(q *page.Request) error {
	pic, ok := page.Take[domain.Picture](q.Shelf, q.Who.Account, q.R.PathValue("id"))
	if !ok {
		http.NotFound(q.W, q.R)
		return nil
	}
	q.W.Header().Set("Content-Type", "image/png")
	_, err := q.W.Write(pic.PNG)
	return err
}

// picture puts a new picture on the shelf and returns its place there, empty when none can be had.
func (p *Pages) picture(q *page.Request) string {
	ctx, end := context.WithTimeout(q.R.Context(), lettersFor)
	defer end()
	pic, err := p.Free.Picture(ctx)
	if err != nil {
		return ""
	}
	return q.Shelf.Put(q.Who.Account, pic, time.Hour)
}

// wish asks for a free name with a new account.
func (p *Pages) wish(q *page.Request) error {
	again := func(f *page.Form) error { return p.show(q, f, wayFree) }
	return p.free(q, again, []string{"domain", "email", "letters", "password"}, func(ctx context.Context, f *page.Form) error {
		pic, _ := page.Take[domain.Picture](q.Shelf, q.Who.Account, f.Get("picture")) // an old one: desec.io refuses the letters
		return p.Free.Wish(ctx, domain.FreeName{Domain: f.Get("domain"), Email: f.Get("email"), Picture: pic.ID, Letters: f.Get("letters")})
	})
}

// enter takes a name with an account that the person has.
func (p *Pages) enter(q *page.Request) error {
	again := func(f *page.Form) error { return p.show(q, f, wayAccount) }
	return p.free(q, again, []string{"domain", "email", "desec-password", "password"}, func(ctx context.Context, f *page.Form) error {
		return p.Free.Enter(ctx, f.Get("domain"), f.Get("email"), f.Get("desec-password"))
	})
}

// free does what a form about a free name asks for, once the keeper has proved who they are.
func (p *Pages) free(q *page.Request, again func(*page.Form) error, needed []string, do func(context.Context, *page.Form) error) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if !q.IsKeeper() || !f.Needs(needed...) {
		return again(f)
	}
	if err := p.keeper(q, f); err != nil {
		return q.Blamed(f, err, again, "password")
	}
	ctx, end := context.WithTimeout(q.R.Context(), askFor)
	defer end()
	err = do(ctx, f)
	if wrong, ok := errors.AsType[*domain.SettingError](err); ok {
		f.Error = wrong.Say(q.Words)
		return again(f)
	}
	if err != nil {
		return q.Blamed(f, err, again)
	}
	q.Redirect("/circle/name")
	return nil
}

func (p *Pages) endWish(q *page.Request) error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	if err := p.Free.EndWish(); err != nil {
		return err
	}
	q.Redirect("/circle/name?way=" + wayFree)
	return nil
}

// liveName keeps the page up to date while a name is on its way.
func (p *Pages) liveName(q *page.Request) error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		b, err := p.body(q, "")
		if err != nil {
			return "", nil, err
		}
		html, err := q.Part("name", "now", b)
		return html, nil, err
	})
}
