package circlestate

import (
	"bytes"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// CredentialOriginLevel is the format level from which the circle records where credentials were
// created.
const CredentialOriginLevel = 3

// CredentialKind is a kind of credential that gives access to the circle. The numeric values are
// stored.
type CredentialKind uint8

// The kinds of credential. The comments say what CredentialRef.ID holds for each.
const (
	CredAccount     CredentialKind = 1 // ID is empty if CredentialOrigin.Box created the account, or "invited" if it created the invite
	CredPassword    CredentialKind = 2 // the account's password, which was set at CredentialOrigin.Box; ID is empty
	CredAppPassword CredentialKind = 3 // AppPassword.ID
	CredPasskey     CredentialKind = 4 // Passkey.ID
	CredInvite      CredentialKind = 5 // ID is Invite.SecretHash, and Account is empty
	CredLink        CredentialKind = 6 // ID is ShareLink.KeyHash of a share link whose key a stolen box knew
	CredBox         CredentialKind = 7 // ID is that of a box which was invited by a stolen box

	// The following kinds require SecretOriginMinFormatLevel.
	CredClientSecret CredentialKind = 8 // ID is Service.ClientSecretHash; Account is empty while the secret is valid
	CredSealedValue  CredentialKind = 9 // ID is the value's name, a space and a box that wrote it; Account is empty
	// CredInternetPassword stands for turning off [Account.PasswordOnlyAtHome]. ID is the account's
	// ID, and Account is empty.
	CredInternetPassword CredentialKind = 10

	// CredShare stands for one member's right in a [Share], and requires ShareMinFormatLevel. Account
	// is the owner; see [View.ShareOfCredential] for the ID.
	CredShare CredentialKind = 11

	// CredProgram stands for the program of a service, and requires ProgramMinFormatLevel. Account is
	// empty; see [View.ServiceOfProgram] for the ID.
	CredProgram CredentialKind = 12

	// CredPublicBucket stands for making objects of a bucket public, and requires
	// BucketWebMinFormatLevel. Account is the owner, and ID is the bucket's ID followed by the box's.
	CredPublicBucket CredentialKind = 13
)

// CredentialOrigin records the box at which a credential was created, so that the credential can be
// revoked or reviewed if that box is stolen. Credentials that predate CredentialOriginLevel or come
// from another circle have no origin.
type CredentialOrigin struct {
	Ref       CredentialRef `cbor:"1,keyasint"`
	Box       ident.BoxID   `cbor:"2,keyasint"`
	CreatedAt int64         `cbor:"3,keyasint,omitempty"` // Unix milliseconds
	// RosterLenAtCreation is the number of membership changes that the circle had when the credential was
	// created.
	RosterLenAtCreation uint64 `cbor:"4,keyasint,omitempty"`
	// IsRevoked is set for an app password or client secret that was revoked because the box at which
	// it was created was stolen. RevokedAppPasswordName is the name of the app password or service.
	IsRevoked              bool   `cbor:"5,keyasint,omitempty"`
	RevokedAppPasswordName string `cbor:"6,keyasint,omitempty"`
}

// CredentialRef identifies one credential.
type CredentialRef struct {
	Kind    CredentialKind  `cbor:"1,keyasint"`
	Account ident.AccountID `cbor:"2,keyasint,omitempty"`
	ID      []byte          `cbor:"3,keyasint,omitempty"`
}

func (r CredentialRef) key() []byte {
	return slices.Concat([]byte{tableCredentialOrigins, byte(r.Kind)}, []byte(r.Account), r.ID)
}

// CredentialOrigin returns where a credential was created. It returns false if that was not
// recorded.
func (v View) CredentialOrigin(ref CredentialRef) (o CredentialOrigin, ok bool) {
	ok = v.get(ref.key(), &o)
	return o, ok
}

// IsHTTPDigestHashExposed reports whether a stolen box may hold the HTTP Digest hash of an app
// password. Unlike the hash for Basic authentication, that hash is enough to log in.
func (v View) IsHTTPDigestHashExposed(account ident.AccountID, appPasswordID string) bool {
	o, _ := v.CredentialOrigin(CredentialRef{CredAppPassword, account, []byte(appPasswordID)})
	return slices.ContainsFunc(v.Roster().AllBoxes(), func(b roster.Box) bool {
		return b.Status == roster.StatusStolen && b.StatusRevision > o.RosterLenAtCreation
	})
}

// ExposedCredentials returns the credentials that were created at a stolen box or were known to it.
// These are the app passwords and client secrets that were revoked, and all other such credentials
// that still exist and that no keeper has reviewed.
func (v View) ExposedCredentials() (list []CredentialOrigin) {
	r := v.Roster()
	if r.LastLockoutRev() == 0 {
		return nil
	}
	for _, o := range scanTable[CredentialOrigin](v, tableCredentialOrigins) {
		if b, _ := r.Box(o.Box); b.Status == roster.StatusStolen && v.credentialExists(o.Ref) {
			list = append(list, o)
		}
	}
	return append(list, v.clientSecretsOfUnknownOrigin()...)
}

func (v View) credentialExists(ref CredentialRef) bool {
	switch ref.Kind {
	case CredLink:
		return v.has(linkHashKey([32]byte(ref.ID)))
	case CredShare:
		_, _, ok := v.ShareOfCredential(ref)
		return ok
	case CredProgram:
		_, ok := v.ServiceOfProgram(ref)
		return ok
	case CredPublicBucket:
		_, ok := v.BucketOfCredential(ref)
		return ok
	case CredBox:
		return v.Roster().IsActive(ident.BoxID(ref.ID))
	}
	return v.isActiveAccount(ref.Account)
}

// recordOrigin records that the proposing box is creating a credential.
func (t *txn) recordOrigin(ref CredentialRef) { t.recordOriginAt(ref, t.cmd.ProposerBox) }

func (t *txn) recordOriginAt(ref CredentialRef, box ident.BoxID) {
	if t.FormatLevel() >= CredentialOriginLevel {
		t.put(ref.key(), CredentialOrigin{Ref: ref, Box: box, CreatedAt: t.cmd.Time, RosterLenAtCreation: t.meta.RosterLen})
	}
}

func (t *txn) deleteOrigin(ref CredentialRef) {
	if t.has(ref.key()) {
		t.delete(ref.key())
	}
}

// trackOrigins records the origins of the credentials that an account gains, and deletes the
// origins of those that it loses. It skips accounts that arrive with a circle merge, because they
// were not created at the proposing box.
func (t *txn) trackOrigins(a Account) {
	if t.FormatLevel() < CredentialOriginLevel || t.cmd.MergeCircle != nil || t.cmd.ProposerBox == "" {
		return
	}
	old, existed := t.Account(a.ID)
	switch {
	case a.IsRemoved:
		for key, o := range scanTable[CredentialOrigin](t.View, tableCredentialOrigins) {
			if o.Ref.Account == a.ID && o.Ref.Kind != CredLink && o.Ref.Kind != CredShare && o.Ref.Kind != CredPublicBucket { // these outlive their creator's account
				t.delete(append([]byte{tableCredentialOrigins}, key...))
			}
		}
	case !existed:
		t.recordOrigin(CredentialRef{Kind: CredAccount, Account: a.ID})
	case len(a.PasswordRecord) > 0 && !bytes.Equal(old.PasswordRecord, a.PasswordRecord):
		t.recordOrigin(CredentialRef{Kind: CredPassword, Account: a.ID})
	}
	had, has := old.credentialRefs(), a.credentialRefs()
	for _, ref := range has {
		if !slices.ContainsFunc(had, ref.equal) {
			t.recordOrigin(ref)
		}
	}
	for _, ref := range had {
		if !slices.ContainsFunc(has, ref.equal) {
			t.deleteOrigin(ref)
		}
	}
}

func (r CredentialRef) equal(o CredentialRef) bool { return bytes.Equal(r.key(), o.key()) }

// credentialRefs returns references to the account's app passwords and passkeys.
func (a Account) credentialRefs() (list []CredentialRef) {
	for _, d := range a.AppPasswords {
		list = append(list, CredentialRef{CredAppPassword, a.ID, []byte(d.ID)})
	}
	for _, p := range a.Passkeys {
		list = append(list, CredentialRef{CredPasskey, a.ID, p.ID})
	}
	return list
}

func (r CredentialRef) check() error {
	if r.Kind == CredProgram && r.Account == "" && len(r.ID) <= 255 {
		return nil
	}
	if r.Kind < CredAccount || r.Kind > CredClientSecret && r.Kind != CredShare && r.Kind != CredPublicBucket || len(r.ID) > 255 || r.Kind == CredLink && len(r.ID) != 32 {
		return errors.New("invalid credential reference")
	}
	return checkHexID(string(r.Account))
}
