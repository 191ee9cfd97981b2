package domain

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"redhen/provision/atomicfile"
)

// FreeBelow is the end of the names that desec.io gives away.
const FreeBelow = "dedyn.io"

const (
	wishHolds  = 12 * time.Hour // so long the link in the mail is good
	wishBrisk  = 10 * time.Minute
	wishSlowly = time.Minute // between two looks, after the brisk ones
	maxWish    = 8 << 10
)

// FreeName is what a person says to get a free name.
type FreeName struct {
	Domain  string // FreeBelow may be left out
	Email   string
	Picture string // ID of the one that they read
	Letters string
}

// Wish is a free name that waits until its person has opened the link in a mail.
type Wish struct {
	Domain string    `json:"domain"`
	Email  string    `json:"email"`
	Since  time.Time `json:"since"`
	// Late says that the link was not opened while it was good.
	Late bool `json:"late,omitempty"`

	Password string `json:"password,omitempty"` // of the account, made here
	Token    string `json:"token,omitempty"`    // had already; the name is not set yet
}

// Picture asks for letters that a person has to read.
func (d *Domain) Picture(ctx context.Context) (Picture, error) {
	p, err := d.account().picture(ctx)
	if err != nil {
		d.cfg.Logger.Info("no picture", "err", err)
		return p, wrong("silent", "provider", "desec.io")
	}
	return p, nil
}

func (d *Domain) account() account { return account{d.cfg.API} }

// freeName completes what people type: "hens" is hens.dedyn.io.
func freeName(typed string) string {
	name := strings.ToLower(strings.TrimSuffix(strings.TrimSpace(typed), "."))
	if name != "" && !strings.Contains(name, ".") {
		name += "." + FreeBelow
	}
	return name
}

// Wish asks for a free name and an account for it. The name is the circle's soon after the
// person has opened the link in the mail, while Run does. Its errors are *SettingError.
func (d *Domain) Wish(ctx context.Context, f FreeName) error {
	name := freeName(f.Domain)
	if !isName(name) {
		return wrong("no-name", "name", f.Domain)
	}
	w := Wish{Domain: name, Email: strings.TrimSpace(f.Email), Since: d.cfg.Now(), Password: rand.Text()}
	err := d.account().register(ctx, registration{
		Email: w.Email, Password: w.Password, Domain: name, Captcha: solved{f.Picture, strings.TrimSpace(f.Letters)},
	})
	if err != nil {
		return d.sayWhy(name, err)
	}
	return d.keepWish(&w)
}

// sayWhy makes a sentence of an error of the provider.
func (d *Domain) sayWhy(name string, err error) error {
	if said, ok := errors.AsType[*SettingError](err); ok {
		return said
	}
	d.cfg.Logger.Info("no free name", "name", name, "err", err)
	if slow, ok := errors.AsType[*SlowError](err); ok {
		return wrong("slow", "provider", "desec.io", "minutes", int(slow.Wait.Minutes())+1)
	}
	return explain(Settings{Domain: name, Provider: DeSEC}, err)
}

// Enter takes a name with an account that a person has at desec.io.
func (d *Domain) Enter(ctx context.Context, name, email, password string) error {
	name = freeName(name)
	if !isName(name) {
		return wrong("no-name", "name", name)
	}
	token, err := d.account().token(ctx, strings.TrimSpace(email), password)
	switch {
	case errors.Is(err, errTwoSteps):
		return wrong("two-steps", "provider", "desec.io")
	case errors.Is(err, ErrToken):
		return wrong("login", "provider", "desec.io")
	case err != nil:
		return d.sayWhy(name, err)
	}
	if err := d.Set(ctx, Settings{Domain: name, Provider: DeSEC, Token: token, Email: strings.TrimSpace(email)}); err != nil {
		return err
	}
	return d.EndWish()
}

// Wished returns the wish of this box, false when there is none.
func (d *Domain) Wished() (w Wish, ok bool) {
	if d.cfg.WishFile == "" {
		return w, false
	}
	raw, err := atomicfile.Kept(d.cfg.WishFile, maxWish)
	if err != nil || json.Unmarshal(raw, &w) != nil || w.Domain == "" {
		return Wish{}, false
	}
	w.Late = d.cfg.Now().Sub(w.Since) > wishHolds
	return w, true
}

func (d *Domain) keepWish(w *Wish) error {
	raw, err := json.Marshal(w)
	if err == nil {
		err = atomicfile.Keep(d.cfg.WishFile, raw)
	}
	if err != nil {
		return fmt.Errorf("domain: keep the wish for a name: %w", err)
	}
	return nil
}

// EndWish forgets the wish.
func (d *Domain) EndWish() error {
	if d.cfg.WishFile == "" {
		return nil
	}
	if err := atomicfile.Drop(d.cfg.WishFile); err != nil {
		return fmt.Errorf("domain: end the wish for a name: %w", err)
	}
	return nil
}

// fulfil looks whether the mail was opened, and takes the name.
func (d *Domain) fulfil(ctx context.Context) {
	w, ok := d.Wished()
	now := d.cfg.Now()
	if !ok || w.Late || now.Sub(w.Since) > wishBrisk && now.Sub(d.wishAsked) < wishSlowly {
		return
	}
	d.wishAsked = now
	ctx, done := context.WithTimeout(ctx, roundWithin)
	defer done()
	if w.Token == "" {
		token, err := d.account().token(ctx, w.Email, w.Password)
		if err != nil {
			d.cfg.Logger.Debug("the mail was not opened yet", "err", err)
			return
		}
		if now, ok := d.Wished(); !ok || !now.Since.Equal(w.Since) {
			return // its person wants another one
		}
		w.Token = token
		if err := d.keepWish(&w); err != nil {
			d.cfg.Logger.Warn("free name", "err", err)
		}
	}
	err := d.Set(ctx, Settings{Domain: w.Domain, Provider: DeSEC, Token: w.Token, Email: w.Email})
	if err == nil {
		err = d.EndWish()
	}
	if err != nil {
		d.cfg.Logger.Warn("free name", "name", w.Domain, "err", err)
	}
}
