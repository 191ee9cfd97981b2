package audit

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/vault"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// The kinds of credential that appear only in the lists after a password reset or a lost device.
const (
	Passkey          Kind = "passkey"
	ShareLink        Kind = "link"
	Invitation       Kind = "invitation"
	MetricsPassword  Kind = "metrics"
	AlertAddress     Kind = "address"
	DailyMailAddress Kind = "daily-mail"
)

// Credential is something that gives access to a user's account or data, and that outlasts a change
// of the password.
type Credential struct {
	// ID is that of the app password for an AppPassword, an AccessKey and a RunnerToken.
	ID        string
	Kind      Kind
	Name      string    // may be empty
	CreatedAt time.Time // zero if unknown
	PasskeyID []byte
	// EmailAddress is set for an AlertAddress and a DailyMailAddress.
	EmailAddress string
}

// covers reports whether a notice is about a credential.
func (n Notice) covers(c Credential) bool {
	switch {
	case n.Kind != PasswordReset:
		return slices.Contains(n.CredentialIDs, c.ID)
	case c.Kind == ShareLink: // there can be too many to store their IDs
		return !c.CreatedAt.Before(n.First)
	}
	return !slices.Contains(n.CredentialIDs, c.ID)
}

// Credentials returns the credentials that a notice is about and that still exist. For a password
// reset, these are all that were created since.
func (l *Log) Credentials(user ident.AccountID, n Notice) ([]Credential, error) {
	all, err := l.AllCredentials(user)
	return slices.DeleteFunc(all, func(c Credential) bool { return !n.covers(c) }), err
}

// vaultCredentials lists the values that the packages alert and dailymail store for a user.
var vaultCredentials = []struct {
	kind         Kind
	valueName    string
	addressField string // the JSON field that holds an email address, if there is one
}{
	{MetricsPassword, "figures", ""},
	{AlertAddress, "address", "mail"},
	{DailyMailAddress, "daily-mail", "address"},
}

// stringField returns a field of a JSON object, or "" if there is no such string.
func stringField(object []byte, name string) string {
	var fields map[string]any
	json.Unmarshal(object, &fields) // a value that is no object has no fields
	text, _ := fields[name].(string)
	return text
}

// AllCredentials returns all credentials of a user.
func (l *Log) AllCredentials(user ident.AccountID) (list []Credential, err error) {
	for _, stored := range vaultCredentials {
		if value, err := l.cfg.Vault.Get(vault.AccountValueName(user, stored.valueName)); err == nil {
			list = append(list, Credential{ID: hashID(value), Kind: stored.kind, EmailAddress: stringField(value, stored.addressField)})
		}
	}
	err = l.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		list = slices.Concat(accountCredentials(v, user), spaceCredentials(v, user), list)
		return nil
	})
	return list, err
}

func accountCredentials(v circlestate.View, user ident.AccountID) (list []Credential) {
	owner, _ := v.Account(user)
	for _, p := range account.ValidAppPasswords(owner) {
		c := Credential{ID: p.ID, Kind: AppPassword, Name: p.Name, CreatedAt: time.UnixMilli(p.CreatedAt)}
		if p.AccessKey != nil {
			c.Kind = AccessKey
		} else if p.RunnerToken != nil {
			c.Kind = RunnerToken
		}
		list = append(list, c)
	}
	for _, p := range owner.Passkeys {
		list = append(list, Credential{ID: hashID(p.ID, p.PublicKey), Kind: Passkey, Name: p.Name, CreatedAt: time.UnixMilli(p.CreatedAt), PasskeyID: p.ID})
	}
	for _, i := range v.Invites() {
		if i.InvitedBy == user {
			list = append(list, Credential{ID: hashID(i.SecretHash[:]), Kind: Invitation, Name: i.FullName, CreatedAt: time.UnixMilli(i.CreatedAt)})
		}
	}
	return list
}

func spaceCredentials(v circlestate.View, user ident.AccountID) (list []Credential) {
	for _, sp := range v.Spaces() {
		if sp.PermissionOf(user) < circlestate.PermissionManage {
			continue
		}
		if sp.IsService() && sp.Site.Service.ClientSecretHash != [32]byte{} {
			list = append(list, Credential{ID: hashID(sp.Site.Service.ClientSecretHash[:]), Kind: ClientSecret, Name: sp.Name})
		}
		for _, link := range v.ShareLinks(sp.ID) {
			if link.CreatedBy == user {
				list = append(list, Credential{ID: hashID(link.KeyHash[:]), Kind: ShareLink, Name: sp.Title, CreatedAt: time.UnixMilli(link.CreatedAt)})
			}
		}
	}
	return list
}

// PasswordID returns a value that changes whenever the user's password is set.
func (l *Log) PasswordID(user ident.AccountID) string {
	return circlestate.Read(l.cfg.RaftNode, func(v circlestate.View) string { // after an error, the ID matches no password
		owner, _ := v.Account(user)
		return hashID(owner.PasswordRecord)
	})
}

// hashID returns an ID that no app password can have.
func hashID(parts ...[]byte) string {
	return fmt.Sprintf("#%.12x", sha256.Sum256(slices.Concat(parts...)))
}
