package circlestate

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// revokeAfterTheft runs as part of the command that marks a box as stolen. It revokes the
// credentials that were created at the box, or queues them for review, as package datakind states.
func (t *txn) revokeAfterTheft(stolen roster.Box) {
	if t.FormatLevel() < CredentialOriginLevel {
		return
	}
	house, _ := t.roster.House(stolen.House)
	t.logEvent(Event{Type: "digest-revoked", Attrs: map[string]string{"box": stolen.Name, "house": house.Name}})
	for _, a := range t.Accounts() {
		t.revokeAppPasswords(t.restorePasswordOnlyAtHome(a, stolen, house.Name), stolen, house.Name)
	}
	if t.FormatLevel() >= SecretOriginMinFormatLevel {
		t.exposePrograms(stolen)
		t.revokeClientSecrets(stolen, house.Name)
		t.revokeSealedValues(stolen, house.Name)
	}
	for _, i := range t.Invites() {
		if o, _ := t.CredentialOrigin(CredentialRef{Kind: CredInvite, ID: i.SecretHash[:]}); o.Box == stolen.ID {
			t.dropInvite(i.SecretHash, true)
			t.logEvent(Event{Type: "invite-revoked", Attrs: map[string]string{"box": stolen.Name, "house": house.Name}})
		}
	}
	for _, o := range scanTable[CredentialOrigin](t.View, tableCredentialOrigins) {
		if a, ok := t.activeAccount(o.Ref.Account); ok && o.Box == stolen.ID && o.Ref.Kind != CredAppPassword && !o.IsRevoked {
			t.logEvent(credentialEvent("review-needed", o.Ref.Kind, a, stolen.Name, house.Name))
		}
	}
	for _, s := range t.Spaces() {
		for _, l := range t.ShareLinks(s.ID) {
			t.recordOriginAt(CredentialRef{CredLink, l.CreatedBy, l.KeyHash[:]}, stolen.ID)
		}
	}
	for _, b := range t.roster.ActiveBoxes() {
		if b.InviterBox == stolen.ID {
			ref := CredentialRef{CredBox, b.KeeperID, []byte(b.ID)}
			t.put(ref.key(), CredentialOrigin{Ref: ref, Box: stolen.ID, CreatedAt: b.AdmittedAt})
		}
	}
}

func (t *txn) revokeAppPasswords(a Account, stolen roster.Box, house string) {
	var revoked []CredentialOrigin
	a.AppPasswords = slices.DeleteFunc(a.AppPasswords, func(d AppPassword) bool {
		o, _ := t.CredentialOrigin(CredentialRef{CredAppPassword, a.ID, []byte(d.ID)})
		if o.IsRevoked = o.Box == stolen.ID && d.kind().IsRevokedAfterTheft(); o.IsRevoked {
			o.RevokedAppPasswordName = d.Name
			revoked = append(revoked, o)
		}
		return o.IsRevoked
	})
	if len(revoked) > 0 {
		t.putAccount(a)
	}
	for _, o := range revoked {
		t.put(o.Ref.key(), o)
		t.logEvent(credentialEvent("app-password-revoked", CredAppPassword, a, stolen.Name, house))
	}
}

// code returns the kind as events store it.
func (k CredentialKind) code() string { return strconv.Itoa(int(k)) }

func credentialEvent(eventType string, kind CredentialKind, a Account, box, house string) Event {
	return Event{Type: eventType, Attrs: map[string]string{"kind": kind.code(), "name": a.LoginName, "box": box, "house": house}}
}

// ReviewCredential is a keeper's decision about one of the credentials that
// [View.ExposedCredentials] returns.
type ReviewCredential struct {
	Ref      CredentialRef   `cbor:"1,keyasint"`
	Reviewer ident.AccountID `cbor:"2,keyasint"`
	// ShouldRevoke invalidates the credential. An account, passkey, share link, share member or
	// client secret is removed. For a password, the command clears the password, ends the account's sessions, and
	// removes the app passwords and passkeys that were created since the password was set. A program
	// is stopped. A box cannot be revoked this way. If ShouldRevoke is false, the credential stays valid.
	ShouldRevoke bool `cbor:"3,keyasint,omitempty"`
}

func (r *ReviewCredential) check() error {
	return errors.Join(r.Ref.check(), checkHexID(string(r.Reviewer)))
}

func (r *ReviewCredential) apply(t *txn) ResultCode {
	if r.Ref.Kind == CredClientSecret {
		return t.reviewClientSecret(r)
	}
	o, _ := t.CredentialOrigin(r.Ref)
	box, _ := t.roster.Box(o.Box)
	switch {
	case box.Status != roster.StatusStolen || o.IsRevoked || !t.credentialExists(o.Ref):
		return NotFound
	case !t.isKeeper(r.Reviewer):
		return NotAuthorized
	}
	eventType := "review-kept"
	if r.ShouldRevoke {
		if code := t.revokeCredential(o); code != Done {
			return code
		}
		eventType = "review-revoked"
	}
	t.deleteOrigin(r.Ref)
	a, _ := t.Account(r.Ref.Account)
	keeper, _ := t.Account(r.Reviewer)
	house, _ := t.roster.House(box.House)
	e := credentialEvent(eventType, r.Ref.Kind, a, box.Name, house.Name)
	e.Attrs["keeper"] = keeper.LoginName
	if r.Ref.Kind == CredProgram {
		s, _ := t.ServiceOfProgram(r.Ref)
		e.Attrs["service"] = s.Name
	}
	t.logEvent(e)
	return Done
}

func (t *txn) revokeCredential(o CredentialOrigin) ResultCode {
	a, _ := t.Account(o.Ref.Account)
	switch o.Ref.Kind {
	case CredAccount:
		return (&RemoveAccount{ID: a.ID, IfVersion: a.ModifiedAtIndex}).apply(t)
	case CredPasskey:
		return (&RemovePasskey{Account: a.ID, ID: o.Ref.ID}).apply(t)
	case CredLink:
		l, _ := t.ShareLink([32]byte(o.Ref.ID))
		return (&DropShareLink{Space: l.Space, KeyHash: l.KeyHash}).apply(t)
	case CredShare:
		return t.revokeShare(o.Ref)
	case CredProgram:
		s, _ := t.ServiceOfProgram(o.Ref)
		t.stopProgram(s)
		return Done
	case CredPublicBucket:
		s, _ := t.BucketOfCredential(o.Ref)
		return (&SetBucket{Space: s.ID, Setting: BucketPublicPrefixes}).apply(t)
	case CredPassword:
		a.AppPasswords = slices.DeleteFunc(a.AppPasswords, func(d AppPassword) bool { return d.CreatedAt >= o.CreatedAt })
		a.Passkeys = slices.DeleteFunc(a.Passkeys, func(p Passkey) bool { return p.CreatedAt >= o.CreatedAt })
		a.PasswordRecord = nil
		step := uint64(1)
		if t.FormatLevel() >= discardedPasswordMinFormatLevel {
			step = t.SessionEpochStep(time.UnixMilli(t.cmd.Time))
		}
		a.SessionEpoch += step
		t.putAccount(a)
		t.dropBoxTransferPetitionsTo(a)
		return Done
	}
	return Invalid
}
