package circlestate

import (
	"slices"
	"strings"

	"redhen/provision/roster"
	"redhen/raftnode/fsm/datakind"
)

// SecretOriginMinFormatLevel is the format level from which the circle records where client secrets
// and revocable sealed values were created, and revokes them after a theft.
const SecretOriginMinFormatLevel = 4

// clientSecretRef identifies the client secret of a space by its hash. It returns false if the
// space has no client secret.
func (s Space) clientSecretRef() (CredentialRef, bool) {
	if !s.IsService() || s.Site.Service.ClientSecretHash == [32]byte{} {
		return CredentialRef{}, false
	}
	return CredentialRef{Kind: CredClientSecret, ID: slices.Clone(s.Site.Service.ClientSecretHash[:])}, true
}

// ServiceByClientSecret returns the service whose current client secret is the given credential.
func (v View) ServiceByClientSecret(ref CredentialRef) (Space, bool) {
	for _, s := range v.Spaces() {
		if own, ok := s.clientSecretRef(); ok && slices.Equal(own.ID, ref.ID) {
			return s, true
		}
	}
	return Space{}, false
}

// trackClientSecret updates the origin of a client secret when the space next replaces the stored
// one. A secret that arrives with a merge gets no origin, because the proposer did not create it.
func (t *txn) trackClientSecret(next Space) {
	if t.FormatLevel() < SecretOriginMinFormatLevel || !next.IsService() {
		return
	}
	old, _ := t.Space(next.ID)
	before, had := old.clientSecretRef()
	after, has := next.clientSecretRef()
	if before.equal(after) {
		return
	}
	if had {
		t.deleteOrigin(before)
	}
	if has && t.cmd.SetSite != nil && t.cmd.SetSite.BranchHistory == nil {
		t.recordOrigin(after)
	}
}

// clearClientSecret leaves a service without a client secret. The change enters the history of the
// site, so that merging a branch does not bring the secret back.
func (t *txn) clearClientSecret(s Space) {
	s.Site.Service.ClientSecretHash = [32]byte{}
	t.putSpace(s)
	t.recordChange(historyKey(s.ID, settingSite, ""), nil)
}

// revokeClientSecrets clears the client secrets that were created at a stolen box. It leaves a
// revoked origin in the name of each manager, from which the pages tell them.
func (t *txn) revokeClientSecrets(stolen roster.Box, house string) {
	for _, s := range t.Spaces() {
		ref, has := s.clientSecretRef()
		if o, _ := t.CredentialOrigin(ref); has && o.Box == stolen.ID && s.Program() == nil {
			t.clearClientSecret(s)
			o.IsRevoked, o.RevokedAppPasswordName = true, s.Name
			for _, m := range append(s.Members, s.Member(s.OwnerID)) {
				if o.Ref.Account = m.Account; m.Permission == PermissionManage {
					t.put(o.Ref.key(), o)
				}
			}
			t.logEvent(Event{Type: "client-secret-revoked", Attrs: map[string]string{"service": s.Name, "box": stolen.Name, "house": house}})
		}
	}
}

// clientSecretsOfUnknownOrigin returns an entry for each client secret that a stolen box may have
// created before the circle recorded origins, or in another circle or branch. They are computed on
// demand, because a stolen box with an older release keeps the circle at its level until the report.
func (v View) clientSecretsOfUnknownOrigin() (list []CredentialOrigin) {
	var last roster.Box
	for _, b := range v.Roster().AllBoxes() {
		if b.Status == roster.StatusStolen && b.StatusRevision > last.StatusRevision {
			last = b
		}
	}
	if last.ID == "" || v.FormatLevel() < SecretOriginMinFormatLevel {
		return nil
	}
	for _, s := range v.Spaces() {
		if ref, has := s.clientSecretRef(); has && !v.has(ref.key()) {
			ref.Account = s.OwnerID
			list = append(list, CredentialOrigin{Ref: ref, Box: last.ID})
		}
	}
	return list
}

// reviewClientSecret carries out a keeper's decision about a client secret of unknown origin. A
// secret that is kept counts as created at the proposing box from then on.
func (t *txn) reviewClientSecret(r *ReviewCredential) ResultCode {
	s, _ := t.ServiceByClientSecret(r.Ref)
	ref, has := s.clientSecretRef()
	switch {
	case !has || t.has(ref.key()):
		return NotFound
	case !t.isKeeper(r.Reviewer):
		return NotAuthorized
	}
	keeper, _ := t.Account(r.Reviewer)
	e := Event{Type: "review-kept", Attrs: map[string]string{"kind": r.Ref.Kind.code(), "service": s.Name, "keeper": keeper.LoginName}}
	if r.ShouldRevoke {
		e.Type = "review-revoked"
		t.clearClientSecret(s)
	} else {
		t.recordOrigin(ref)
	}
	t.logEvent(e)
	return Done
}

// sealedWritersRef returns the common prefix of the origins of a sealed value. There is one origin
// for every box that has written the value since it was last deleted, because the state machine
// cannot verify that a write only re-encrypts the value.
func sealedWritersRef(name string) CredentialRef {
	return CredentialRef{Kind: CredSealedValue, ID: []byte(name + " ")}
}

// isRevocableSealedValue reports whether the named value is an encrypted credential that ends with
// the theft of a box that wrote it.
func (v View) isRevocableSealedValue(name string) bool {
	return strings.HasPrefix(name, "value/") && datakind.OfSealedValue(name).IsRevokedAfterTheft() && v.FormatLevel() >= SecretOriginMinFormatLevel
}

func (t *txn) recordSealedWriter(name string) {
	if ref := sealedWritersRef(name); t.isRevocableSealedValue(name) {
		ref.ID = append(ref.ID, t.cmd.ProposerBox...)
		t.recordOrigin(ref)
	}
}

func (t *txn) forgetSealedWriters(name string) {
	for key := range t.r.Scan(sealedWritersRef(name).key(), nil) {
		t.delete(slices.Clone(key))
	}
}

// revokeSealedValues deletes the revocable sealed values that a stolen box has written.
func (t *txn) revokeSealedValues(stolen roster.Box, house string) {
	names := slices.DeleteFunc(t.SealedValueNames(""), func(name string) bool {
		return !t.has(append(sealedWritersRef(name).key(), stolen.ID...))
	})
	if len(names) > 0 {
		t.dropSealedValues(names)
	}
	logIfRevoked := func(kind *datakind.Kind, eventType string) {
		if slices.ContainsFunc(names, func(name string) bool { return datakind.OfSealedValue(name) == kind }) {
			t.logEvent(Event{Type: eventType, Attrs: map[string]string{"box": stolen.Name, "house": house}})
		}
	}
	logIfRevoked(datakind.MetricsPasswords, "metrics-password-revoked")
	logIfRevoked(datakind.ServiceEmails, "service-email-revoked")
}
