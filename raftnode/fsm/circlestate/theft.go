package circlestate

import (
	"errors"
	"slices"
	"strconv"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// revokeAfterTheft is a part of the command that marks a box as stolen. It ends the app passwords
// and invites that were made there, and queues for review what else the box made or knew.
func (t *txn) revokeAfterTheft(stolen roster.Box) {
	if t.Level() < OriginLevel {
		return
	}
	house, _ := t.roster.House(stolen.House)
	t.note(Entry{What: "digest-revoked", About: map[string]string{"box": stolen.Name, "house": house.Name}})
	for _, a := range t.Accounts() {
		t.revokeAppPasswords(a, stolen, house.Name)
	}
	for _, i := range t.Invites() {
		if o, _ := t.Origin(CredentialRef{Kind: CredInvite, ID: i.Hash[:]}); o.Box == stolen.ID {
			t.dropInvite(i.Hash, true)
			t.note(Entry{What: "invite-revoked", About: map[string]string{"box": stolen.Name, "house": house.Name}})
		}
	}
	for _, o := range scan[Origin](t.View, tableOrigins) {
		if a, ok := t.standing(o.Ref.Account); ok && o.Box == stolen.ID && o.Ref.Kind != CredAppPassword {
			t.note(credentialEntry("review-needed", o.Ref.Kind, a, stolen.Name, house.Name))
		}
	}
	for _, s := range t.Spaces() {
		for _, l := range t.Links(s.ID) {
			t.recordAt(CredentialRef{CredLink, l.By, l.Hash[:]}, stolen.ID)
		}
	}
	for _, b := range t.roster.Members() {
		if b.Inviter == stolen.ID {
			ref := CredentialRef{CredBox, b.Keeper, []byte(b.ID)}
			t.put(ref.key(), Origin{Ref: ref, Box: stolen.ID, Time: b.Since})
		}
	}
}

func (t *txn) revokeAppPasswords(a Account, stolen roster.Box, house string) {
	var revoked []Origin
	a.Devices = slices.DeleteFunc(a.Devices, func(d Device) bool {
		o, _ := t.Origin(CredentialRef{CredAppPassword, a.ID, []byte(d.ID)})
		if o.Box == stolen.ID {
			o.Revoked, o.Name = true, d.Name
			revoked = append(revoked, o)
		}
		return o.Box == stolen.ID
	})
	if len(revoked) > 0 {
		t.putAccount(a)
	}
	for _, o := range revoked {
		t.put(o.Ref.key(), o)
		t.note(credentialEntry("app-password-revoked", CredAppPassword, a, stolen.Name, house))
	}
}

func credentialEntry(what string, kind Credential, a Account, box, house string) Entry {
	return Entry{What: what, About: map[string]string{"kind": strconv.Itoa(int(kind)), "name": a.Name, "box": box, "house": house}}
}

// Review is a keeper's decision about one of the Exposures.
type Review struct {
	Ref CredentialRef   `cbor:"1,keyasint"`
	By  ident.AccountID `cbor:"2,keyasint"`
	// Revoke removes the account, passkey or link. A password is cleared, and the account loses
	// its sessions and the app passwords and passkeys made since. A box cannot be revoked this way.
	// Without Revoke the credential stays.
	Revoke bool `cbor:"3,keyasint,omitempty"`
}

func (r *Review) check() error { return errors.Join(r.Ref.check(), checkHexID(string(r.By))) }

func (r *Review) apply(t *txn) Code {
	o, _ := t.Origin(r.Ref)
	box, _ := t.roster.Box(o.Box)
	switch {
	case box.Status != roster.StatusStolen || o.Revoked || !t.exists(o.Ref):
		return Missing
	case !t.keeps(r.By):
		return NotYours
	}
	what := "review-kept"
	if r.Revoke {
		if code := t.revoke(o); code != Done {
			return code
		}
		what = "review-revoked"
	}
	t.forget(r.Ref)
	a, _ := t.Account(r.Ref.Account)
	keeper, _ := t.Account(r.By)
	house, _ := t.roster.House(box.House)
	e := credentialEntry(what, r.Ref.Kind, a, box.Name, house.Name)
	e.About["keeper"] = keeper.Name
	t.note(e)
	return Done
}

func (t *txn) revoke(o Origin) Code {
	a, _ := t.Account(o.Ref.Account)
	switch o.Ref.Kind {
	case CredAccount:
		return (&RemoveAccount{ID: a.ID, If: a.Version}).apply(t)
	case CredPasskey:
		return (&RemovePasskey{Account: a.ID, ID: o.Ref.ID}).apply(t)
	case CredLink:
		l, _ := t.Link([32]byte(o.Ref.ID))
		return (&DropLink{Space: l.Space, Hash: l.Hash}).apply(t)
	case CredPassword:
		a.Devices = slices.DeleteFunc(a.Devices, func(d Device) bool { return d.Created >= o.Time })
		a.Passkeys = slices.DeleteFunc(a.Passkeys, func(p Passkey) bool { return p.Created >= o.Time })
		a.Password = nil
		a.Epoch++
		t.putAccount(a)
		t.dropFor(a)
		return Done
	}
	return Invalid
}
