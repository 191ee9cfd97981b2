package circlestate

import (
	"bytes"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// OriginLevel is the format level from which the circle records where credentials were made.
const OriginLevel = 3

// Credential is a kind of thing that gives access to the circle. The numbers are stored.
type Credential uint8

// The kinds of credential, with what Origin.ID holds for each.
const (
	CredAccount     Credential = 1 // the account was created there; or "invited", if its invite was
	CredPassword    Credential = 2 // the account's password was set there
	CredAppPassword Credential = 3 // Device.ID
	CredPasskey     Credential = 4 // Passkey.ID
	CredInvite      Credential = 5 // Invite.Hash; the account is empty
	CredLink        Credential = 6 // Link.Hash: the stolen box knew its key
	CredBox         Credential = 7 // the ID of a box that the stolen one invited
)

// Origin records at which box a credential was made, so that it can be revoked or reviewed if that
// box is stolen. Credentials from before OriginLevel, or from another circle, have none.
type Origin struct {
	Ref  CredentialRef `cbor:"1,keyasint"`
	Box  ident.BoxID   `cbor:"2,keyasint"`
	Time int64         `cbor:"3,keyasint,omitempty"` // Unix milliseconds
	// Roster is the length of the roster at that time.
	Roster uint64 `cbor:"4,keyasint,omitempty"`
	// Revoked is set for an app password that the theft has ended. Name is the name that it had.
	Revoked bool   `cbor:"5,keyasint,omitempty"`
	Name    string `cbor:"6,keyasint,omitempty"`
}

// CredentialRef names one credential.
type CredentialRef struct {
	Kind    Credential      `cbor:"1,keyasint"`
	Account ident.AccountID `cbor:"2,keyasint,omitempty"`
	ID      []byte          `cbor:"3,keyasint,omitempty"`
}

func (r CredentialRef) key() []byte {
	return slices.Concat([]byte{tableOrigins, byte(r.Kind)}, []byte(r.Account), r.ID)
}

// Origin returns where a credential was made, and false if that is not recorded.
func (v View) Origin(ref CredentialRef) (o Origin, ok bool) {
	ok = v.get(ref.key(), &o)
	return o, ok
}

// DigestExposed reports whether a stolen box may hold the Digest hash of an app password. Unlike
// the hash for Basic authentication, that hash is enough to log in.
func (v View) DigestExposed(account ident.AccountID, device string) bool {
	o, _ := v.Origin(CredentialRef{CredAppPassword, account, []byte(device)})
	return slices.ContainsFunc(v.Roster().Boxes(), func(b roster.Box) bool { return b.Status == roster.StatusStolen && b.Rev > o.Roster })
}

// Exposures returns the credentials that were made at a stolen box, or known to it: app passwords
// that were revoked, and all others that still exist and that no keeper has reviewed.
func (v View) Exposures() (list []Origin) {
	r := v.Roster()
	if r.LastShutOut() == 0 {
		return nil
	}
	for _, o := range scan[Origin](v, tableOrigins) {
		if b, _ := r.Box(o.Box); b.Status == roster.StatusStolen && v.exists(o.Ref) {
			list = append(list, o)
		}
	}
	return list
}

func (v View) exists(ref CredentialRef) bool {
	switch ref.Kind {
	case CredLink:
		return v.has(linkHashKey([32]byte(ref.ID)))
	case CredBox:
		return v.Roster().Active(ident.BoxID(ref.ID))
	}
	return v.stands(ref.Account)
}

// record notes that the proposing box makes a credential now.
func (t *txn) record(ref CredentialRef) { t.recordAt(ref, t.cmd.By) }

func (t *txn) recordAt(ref CredentialRef, box ident.BoxID) {
	if t.Level() >= OriginLevel {
		t.put(ref.key(), Origin{Ref: ref, Box: box, Time: t.cmd.Time, Roster: t.meta.Roster})
	}
}

func (t *txn) forget(ref CredentialRef) {
	if t.has(ref.key()) {
		t.delete(ref.key())
	}
}

// trackOrigins records what an account gains, and forgets what it loses. Accounts that come with
// a circle merge were not made at the proposing box.
func (t *txn) trackOrigins(a Account) {
	if t.Level() < OriginLevel || t.cmd.Marry != nil || t.cmd.By == "" {
		return
	}
	old, existed := t.Account(a.ID)
	switch {
	case a.Removed:
		for key, o := range scan[Origin](t.View, tableOrigins) {
			if o.Ref.Account == a.ID && o.Ref.Kind != CredLink { // links in shared spaces outlive their maker
				t.delete(append([]byte{tableOrigins}, key...))
			}
		}
	case !existed:
		t.record(CredentialRef{Kind: CredAccount, Account: a.ID})
	case len(a.Password) > 0 && !bytes.Equal(old.Password, a.Password):
		t.record(CredentialRef{Kind: CredPassword, Account: a.ID})
	}
	had, has := old.credentials(), a.credentials()
	for _, ref := range has {
		if !slices.ContainsFunc(had, ref.equal) {
			t.record(ref)
		}
	}
	for _, ref := range had {
		if !slices.ContainsFunc(has, ref.equal) {
			t.forget(ref)
		}
	}
}

func (r CredentialRef) equal(o CredentialRef) bool { return bytes.Equal(r.key(), o.key()) }

// credentials lists the app passwords and passkeys.
func (a Account) credentials() (list []CredentialRef) {
	for _, d := range a.Devices {
		list = append(list, CredentialRef{CredAppPassword, a.ID, []byte(d.ID)})
	}
	for _, p := range a.Passkeys {
		list = append(list, CredentialRef{CredPasskey, a.ID, p.ID})
	}
	return list
}

func (r CredentialRef) check() error {
	if r.Kind < CredAccount || r.Kind > CredBox || len(r.ID) > 255 || r.Kind == CredLink && len(r.ID) != 32 {
		return errors.New("no possible credential")
	}
	return checkHexID(string(r.Account))
}
