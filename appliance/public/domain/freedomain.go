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

// FreeDomainSuffix is the end of the names that desec.io gives away.
const FreeDomainSuffix = "dedyn.io"

const (
	signupLinkLifetime     = 12 * time.Hour // so long the link in the mail is good
	signupFastPollPeriod   = 10 * time.Minute
	signupSlowPollInterval = time.Minute // between two looks, after the brisk ones
	maxSignupFileSize      = 8 << 10
)

// SignupRequest is what a person says to get a free name.
type SignupRequest struct {
	Domain          string // FreeDomainSuffix may be left out
	Email           string
	CaptchaID       string // ID of the one that they read
	CaptchaSolution string
}

// PendingSignup is a free name that waits until its person has opened the link in a mail.
type PendingSignup struct {
	Domain    string    `json:"domain"`
	Email     string    `json:"email"`
	StartedAt time.Time `json:"since"`
	// Expired says that the link was not opened while it was good.
	Expired bool `json:"late,omitempty"`

	Password string `json:"password,omitempty"` // of the account, made here
	Token    string `json:"token,omitempty"`    // had already; the name is not set yet
}

// NewCaptcha asks for letters that a person has to read.
func (d *Manager) NewCaptcha(ctx context.Context) (Captcha, error) {
	p, err := d.accountClient().fetchCaptcha(ctx)
	if err != nil {
		d.cfg.Logger.Info("no picture", "err", err)
		return p, newSettingError("silent", "provider", "desec.io")
	}
	return p, nil
}

func (d *Manager) accountClient() desecAccountClient { return desecAccountClient{d.cfg.DeSECURL} }

// expandFreeDomain completes what people type: "hens" is hens.dedyn.io.
func expandFreeDomain(typed string) string {
	name := strings.ToLower(strings.TrimSuffix(strings.TrimSpace(typed), "."))
	if name != "" && !strings.Contains(name, ".") {
		name += "." + FreeDomainSuffix
	}
	return name
}

// StartSignup asks for a free name and an account for it. The name is the circle's soon after the
// person has opened the link in the mail, while Run does. Its errors are *SettingError.
func (d *Manager) StartSignup(ctx context.Context, f SignupRequest) error {
	name := expandFreeDomain(f.Domain)
	if !isValidDomain(name) {
		return newSettingError("no-name", "name", f.Domain)
	}
	w := PendingSignup{Domain: name, Email: strings.TrimSpace(f.Email), StartedAt: d.cfg.Now(), Password: rand.Text()}
	err := d.accountClient().register(ctx, registrationRequest{
		Email: w.Email, Password: w.Password, Domain: name, Captcha: captchaSolution{f.CaptchaID, strings.TrimSpace(f.CaptchaSolution)},
	})
	if err != nil {
		return d.signupError(name, err)
	}
	return d.saveSignup(&w)
}

// signupError makes a sentence of an error of the provider.
func (d *Manager) signupError(name string, err error) error {
	if settingErr, ok := errors.AsType[*SettingError](err); ok {
		return settingErr
	}
	d.cfg.Logger.Info("no free name", "name", name, "err", err)
	if rateLimit, ok := errors.AsType[*RateLimitError](err); ok {
		return newSettingError("slow", "provider", "desec.io", "minutes", int(rateLimit.RetryAfter.Minutes())+1)
	}
	return toSettingError(Settings{Domain: name, Provider: ProviderDeSEC}, err)
}

// UseExistingAccount takes a name with an account that a person has at desec.io.
func (d *Manager) UseExistingAccount(ctx context.Context, name, email, password string) error {
	name = expandFreeDomain(name)
	if !isValidDomain(name) {
		return newSettingError("no-name", "name", name)
	}
	token, err := d.accountClient().createToken(ctx, strings.TrimSpace(email), password)
	switch {
	case errors.Is(err, errTwoFactorRequired):
		return newSettingError("two-steps", "provider", "desec.io")
	case errors.Is(err, ErrTokenRejected):
		return newSettingError("login", "provider", "desec.io")
	case err != nil:
		return d.signupError(name, err)
	}
	if err := d.SetSettings(ctx, Settings{Domain: name, Provider: ProviderDeSEC, Token: token, Email: strings.TrimSpace(email)}); err != nil {
		return err
	}
	return d.ClearSignup()
}

// PendingSignup returns the wish of this box, false when there is none.
func (d *Manager) PendingSignup() (w PendingSignup, ok bool) {
	if d.cfg.SignupFile == "" {
		return w, false
	}
	raw, err := atomicfile.ReadWithBackup(d.cfg.SignupFile, maxSignupFileSize)
	if err != nil || json.Unmarshal(raw, &w) != nil || w.Domain == "" {
		return PendingSignup{}, false
	}
	w.Expired = d.cfg.Now().Sub(w.StartedAt) > signupLinkLifetime
	return w, true
}

func (d *Manager) saveSignup(w *PendingSignup) error {
	raw, err := json.Marshal(w)
	if err == nil {
		err = atomicfile.WriteWithBackup(d.cfg.SignupFile, raw)
	}
	if err != nil {
		return fmt.Errorf("domain: keep the wish for a name: %w", err)
	}
	return nil
}

// ClearSignup forgets the wish.
func (d *Manager) ClearSignup() error {
	if d.cfg.SignupFile == "" {
		return nil
	}
	if err := atomicfile.RemoveWithBackup(d.cfg.SignupFile); err != nil {
		return fmt.Errorf("domain: end the wish for a name: %w", err)
	}
	return nil
}

// pollSignup looks whether the mail was opened, and takes the name.
func (d *Manager) pollSignup(ctx context.Context) {
	w, ok := d.PendingSignup()
	now := d.cfg.Now()
	if !ok || w.Expired || now.Sub(w.StartedAt) > signupFastPollPeriod && now.Sub(d.lastSignupPoll) < signupSlowPollInterval {
		return
	}
	d.lastSignupPoll = now
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if w.Token == "" {
		token, err := d.accountClient().createToken(ctx, w.Email, w.Password)
		if err != nil {
			d.cfg.Logger.Debug("the mail was not opened yet", "err", err)
			return
		}
		if now, ok := d.PendingSignup(); !ok || !now.StartedAt.Equal(w.StartedAt) {
			return // its person wants another one
		}
		w.Token = token
		if err := d.saveSignup(&w); err != nil {
			d.cfg.Logger.Warn("free name", "err", err)
		}
	}
	err := d.SetSettings(ctx, Settings{Domain: w.Domain, Provider: ProviderDeSEC, Token: w.Token, Email: w.Email})
	if err == nil {
		err = d.ClearSignup()
	}
	if err != nil {
		d.cfg.Logger.Warn("free name", "name", w.Domain, "err", err)
	}
}
