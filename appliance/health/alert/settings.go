package alert

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/health/mail"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// ErrOften says that somebody has had many letters sent for trial within the hour.
var ErrOften = errors.New("alarm: too many trials")

// ErrNoPost says that the circle has no mail server.
var ErrNoPost = errors.New("alarm: no mail server")

const (
	postName  = "mail/server"
	maxTrials = 12 // for a person, an hour and a box
)

// Post is how the circle sends mail; without a Host, it sends none.
type Post struct {
	mail.Server
	By ident.AccountID `json:"by"`
	// Roster is how many changes the roster had when it was set.
	Roster uint64 `json:"roster"`
}

// Address is where a person is told; without Mail, in their apps alone.
type Address struct {
	Mail string `json:"mail"`
	// Lang is the language in which they typed it.
	Lang string `json:"lang"`
}

func addressName(who ident.AccountID) string { return vault.Of(who, "address") }

// Post returns how the circle sends mail.
func (a *Alarm) Post() (p Post, err error) {
	err = a.get(postName, &p)
	return p, err
}

// Exposed reports whether a box that was stolen or has parted knows the password of the mail server.
func (a *Alarm) Exposed(p Post) bool {
	c, _ := a.cfg.Circle() // without it, nobody is known to be out
	return p.Password != "" && c.ShutOut > p.Roster
}

// Address returns where a person is told.
func (a *Alarm) Address(who ident.AccountID) (to Address, err error) {
	err = a.get(addressName(who), &to)
	return to, err
}

// Trouble returns why a letter has not reached a person for an hour or more; empty: none waits.
func (a *Alarm) Trouble(who ident.AccountID) mail.Trouble {
	var t told
	if a.get(toldName(who), &t); t.Trouble == "" { // what cannot be read tells of none
		t = a.toldHere(who)
	}
	return t.Trouble
}

// SetPost has the circle send by a server, if that takes a letter for trial to its own address, or to that of who sets it.
func (a *Alarm) SetPost(ctx context.Context, by ident.AccountID, s mail.Server) error {
	to, err := a.Address(by)
	if err != nil {
		return err
	}
	c, err := a.cfg.Circle()
	if err != nil {
		return err
	}
	if to.Mail == "" {
		to.Mail = s.From
	}
	if err := a.try(ctx, by, s, to.Mail); err != nil {
		return err
	}
	return a.put(ctx, postName, Post{s, by, c.Changes})
}

// DropPost has the circle send no mail.
func (a *Alarm) DropPost(ctx context.Context) error { return a.cfg.Vault.Delete(ctx, postName) }

// SetAddress has a person be told at an address, in the language of ctx; an empty one ends that.
func (a *Alarm) SetAddress(ctx context.Context, who ident.AccountID, typed string) error {
	if typed == "" {
		return a.cfg.Vault.Delete(ctx, addressName(who))
	}
	to, err := mail.Address(typed)
	if err != nil {
		return err
	}
	return a.put(ctx, addressName(who), Address{to, i18n.In(ctx).Lang()})
}

// Try sends a person a letter for trial.
func (a *Alarm) Try(ctx context.Context, who ident.AccountID) error {
	post, err := a.Post()
	to, unread := a.Address(who)
	if err = errors.Join(err, unread); err != nil {
		return err
	}
	if post.Host == "" {
		return ErrNoPost
	}
	return a.try(ctx, who, post.Server, to.Mail)
}

func (a *Alarm) try(ctx context.Context, who ident.AccountID, s mail.Server, to string) error {
	if !a.mayTry(who) {
		return ErrOften
	}
	c, err := a.cfg.Circle()
	if err != nil {
		return err
	}
	w := i18n.In(ctx)
	return a.cfg.Send(ctx, s, a.envelope(w, c.Name, c.House, mail.Letter{To: to, Subject: w.Say("alarm.trial"), Text: w.Say("alarm.trial.text"), ID: rand.Text()}))
}

func (a *Alarm) mayTry(who ident.AccountID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.trials[who] = slices.DeleteFunc(a.trials[who], func(t time.Time) bool { return time.Since(t) >= time.Hour })
	if len(a.trials[who]) >= maxTrials {
		return false
	}
	a.trials[who] = append(a.trials[who], time.Now())
	return true
}

func figuresName(who ident.AccountID) string { return vault.Of(who, "figures") }

// NewFiguresKey returns a password that opens the figures of all boxes and nothing else. A person has one; only its hash is kept.
func (a *Alarm) NewFiguresKey(ctx context.Context, who ident.AccountID) (string, error) {
	key := strings.ToLower(rand.Text())
	sum := sha256.Sum256([]byte(key))
	return key, a.cfg.Vault.Put(ctx, figuresName(who), sum[:])
}

// DropFiguresKey ends it.
func (a *Alarm) DropFiguresKey(ctx context.Context, who ident.AccountID) error {
	return a.cfg.Vault.Delete(ctx, figuresName(who))
}

// HasFiguresKey reports whether a person has one.
func (a *Alarm) HasFiguresKey(who ident.AccountID) bool {
	_, err := a.cfg.Vault.Get(figuresName(who))
	return err == nil
}

// OpensFigures reports whether a password is that of somebody who keeps a box.
func (a *Alarm) OpensFigures(key string) bool {
	c, _ := a.cfg.Circle() // without it, nobody is a keeper
	sum := sha256.Sum256([]byte(key))
	return slices.ContainsFunc(c.People, func(p Person) bool {
		kept, err := a.cfg.Vault.Get(figuresName(p.ID))
		return p.Keeper && err == nil && subtle.ConstantTimeCompare(kept, sum[:]) == 1
	})
}
