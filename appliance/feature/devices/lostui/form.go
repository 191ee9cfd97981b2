package lostui

import (
	"encoding/base64"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/audit"
	"redhen/raftnode/fsm/circlestate"
)

// credential is an app password, a key or a passkey that the form offers to remove.
type credential struct {
	// Field is the name of its checkbox. Each has its own, so that the choice survives a page that asks
	// for the password again.
	Field        string
	Name, Detail string
	IsChosen     bool

	appPasswordID string
	passkeyID     []byte
}

// subject says whose device is lost.
type subject struct {
	Name          string
	IsOwn         bool
	Path, BackURL string
}

func (r *request) subject() subject {
	return subject{Name: account.FullName(r.owner), IsOwn: r.isOwn(), Path: r.path(), BackURL: r.backURL()}
}

// formBody is the template data of the form.
type formBody struct {
	subject
	Apps, Passkeys []credential
	Permit         string
	// NeedsPasskeyAway means that the password does not log in from the internet.
	NeedsPasskeyAway bool
	LacksMajority    bool
}

func (r *request) renderForm() error {
	return r.render("lost-device", formBody{
		subject:          r.subject(),
		Apps:             r.listApps(),
		Passkeys:         r.listPasskeys(),
		Permit:           r.form.Get("permit"),
		NeedsPasskeyAway: r.owner.PasswordOnlyAtHome,
		LacksMajority:    r.Circle.Partitioned(),
	})
}

// listApps returns the owner's app passwords, access keys and runner tokens. It omits the logins of
// the redhen command, which end with the sessions.
func (r *request) listApps() (list []credential) {
	overview, _ := r.Devices.Overview(r.owner.ID) // a device must be listed even without its status
	lastSeen := map[string]time.Time{}
	for _, d := range overview.Devices {
		lastSeen[d.ID] = d.LastSeen
	}
	for _, p := range r.owner.AppPasswords {
		if account.IsLoginToken(p) {
			continue
		}
		c := r.newCredential("app-"+p.ID, p.Name, kindOf(p), p.CreatedAt)
		c.appPasswordID = p.ID
		if seen := lastSeen[p.ID]; !seen.IsZero() {
			c.Detail += " · " + r.q.Translate("lost-device.used", "at", r.q.FormatTime(seen))
		}
		list = append(list, c)
	}
	return list
}

func kindOf(p circlestate.AppPassword) audit.Kind {
	switch {
	case p.AccessKey != nil:
		return audit.AccessKey
	case p.RunnerToken != nil:
		return audit.RunnerToken
	}
	return audit.AppPassword
}

func (r *request) listPasskeys() (list []credential) {
	for _, p := range r.owner.Passkeys {
		c := r.newCredential("key-"+base64.RawURLEncoding.EncodeToString(p.ID), p.Name, audit.Passkey, p.CreatedAt)
		c.passkeyID = p.ID
		list = append(list, c)
	}
	return list
}

func (r *request) newCredential(field, name string, kind audit.Kind, createdAt int64) credential {
	kindName := r.q.Translate("audit.credential." + string(kind))
	if name == "" {
		name = kindName
	}
	return credential{
		Field:    field,
		Name:     name,
		Detail:   kindName + " · " + r.q.Translate("lost-device.added", "at", r.q.FormatTime(time.UnixMilli(createdAt))),
		IsChosen: r.form.Get(field) != "",
	}
}
