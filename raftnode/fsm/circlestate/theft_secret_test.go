package circlestate

import (
	"testing"

	"redhen/provision/roster"
)

func (c *testCircle) declareStolen(box testMember, signers ...testMember) {
	c.t.Helper()
	change := c.lostBoxChange(box)
	change.ChangeKind = roster.KindDeclareStolen
	for _, m := range signers {
		change = roster.AddSignature(change, m.keeper)
	}
	c.applyExpect(Done, signers[0], Command{RosterChange: &RosterChange{change}})
}

func (c *testCircle) setClientSecret(at testMember, hash byte) {
	c.t.Helper()
	s, _ := c.view().Space(siteID)
	s.Site.Service.ClientSecretHash = [32]byte{hash}
	c.applyExpect(Done, at, Command{SetSite: &SetSite{Space: siteID, IfVersion: s.ModifiedAtIndex, Site: *s.Site}})
}

func (c *testCircle) clientSecret() byte {
	s, _ := c.view().Space(siteID)
	return s.Site.Service.ClientSecretHash[0]
}

// exposedClientSecrets returns the entries for client secrets that were revoked, or that await review.
func (c *testCircle) exposedClientSecrets(isRevoked bool) (list []CredentialRef) {
	for _, o := range c.view().ExposedCredentials() {
		if o.Ref.Kind == CredClientSecret && o.IsRevoked == isRevoked {
			list = append(list, o.Ref)
		}
	}
	return list
}

// newCircleWithService returns a circle of three boxes with a service that the first two keepers
// manage.
func newCircleWithService(t *testing.T, level uint64) (*testCircle, []testMember) {
	c, m := newCircleWithMembers(t, 3)
	c.setSupportedLevel(4, m[0], m[1])
	c.setSupportedLevel(level, m[2])
	c.applyExpect(Done, m[0], Command{CreateSpace: &SpaceSpec{Replicas: m[0].spaceSpec().Replicas, Space: Space{
		ID: siteID, Name: "wiki", OwnerID: m[0].account, Members: []SpaceMember{{Account: m[1].account, Permission: PermissionManage}}, Site: &Site{Service: &Service{}}, Bucket: &Bucket{},
	}}})
	return c, m
}

func TestTheft_RevokesOnlyClientSecretOfStolenBox(t *testing.T) {
	for _, tc := range []struct {
		name        string
		first, last int  // the boxes that set a secret
		lastHash    byte // 1 changes other settings only
		want        byte
	}{
		{"made there", 0, 2, 2, 0},
		{"replaced elsewhere", 2, 0, 2, 2},
		{"made there, edited elsewhere", 2, 0, 1, 0},
		{"made elsewhere, edited there", 0, 2, 1, 1},
	} {
		c, m := newCircleWithService(t, 4)
		c.setClientSecret(m[tc.first], 1)
		c.setClientSecret(m[tc.last], tc.lastHash)
		branch := c.fork()
		c.declareStolen(m[2], m[0], m[1])
		c.mergeBranch(m[0], branch, false)
		told := map[bool]int{true: 2}[tc.want == 0]
		if got := c.clientSecret(); got != tc.want || len(c.exposedClientSecrets(true)) != told || len(c.exposedClientSecrets(false)) != 0 {
			t.Errorf("%s: secret %d, want %d; exposed: %+v", tc.name, got, tc.want, c.view().ExposedCredentials())
		}
	}
}

func TestTheft_QueuesClientSecretOfOlderBoxForReview(t *testing.T) {
	for revoke, want := range map[bool]byte{true: 0, false: 1} {
		c, m := newCircleWithService(t, 3)
		c.setClientSecret(m[2], 1)
		c.declareStolen(m[2], m[0], m[1])
		review := &ReviewCredential{CredentialRef{CredClientSecret, m[0].account, append([]byte{1}, make([]byte, 31)...)}, m[0].account, revoke}
		c.applyExpect(CircleLevelTooLow, m[0], Command{ReviewCredential: review})
		c.setSupportedLevel(4, m[0])
		if got := c.exposedClientSecrets(false); len(got) != 1 || !got[0].equal(review.Ref) {
			t.Fatalf("to review: %v", got)
		}
		c.applyExpect(NotAuthorized, m[0], Command{ReviewCredential: &ReviewCredential{review.Ref, m[2].account, revoke}})
		c.applyExpect(Done, m[0], Command{ReviewCredential: review})
		c.applyExpect(NotFound, m[0], Command{ReviewCredential: review})
		if got := c.clientSecret(); got != want || len(c.exposedClientSecrets(false)) != 0 {
			t.Errorf("revoke %t: secret %d, exposed: %+v", revoke, got, c.view().ExposedCredentials())
		}
	}
}

func TestTheft_RevokesMetricsPasswordsThatStolenBoxWrote(t *testing.T) {
	for _, level := range []uint64{3, 4} {
		c, m := newCircleWithService(t, level)
		name := func(of int, value string) string { return AccountSealedPrefix(m[of].account) + "/" + value }
		put := func(at int, name string) {
			c.applyExpect(Done, m[at], Command{PutSealedValue: &PutSealedValue{Name: name, Value: []byte{1}}})
		}
		put(2, name(0, "figures"))
		put(0, name(0, "figures")) // re-encrypts it
		put(2, name(1, "figures"))
		c.applyExpect(Done, m[1], Command{DropSealedValue: &DropSealedValue{name(1, "figures")}})
		put(1, name(1, "figures"))
		put(2, name(2, "figures"))
		put(2, name(0, "address"))
		c.declareStolen(m[2], m[0], m[1])
		for name, isKept := range map[string]bool{name(0, "figures"): level < 4, name(1, "figures"): true, name(2, "figures"): level < 4, name(0, "address"): true} {
			if _, got := c.view().SealedValue(name); got != isKept {
				t.Errorf("level %d: %s exists: %t", level, name, got)
			}
		}
		if got, want := (&txn{View: c.view()}).readSealedTotals().ValueCount, len(c.view().SealedValueNames("")); got != want {
			t.Errorf("level %d: %d values are counted, want %d", level, got, want)
		}
	}
}

func TestRemoveAccount_EndsItsInvitesFromLevelFour(t *testing.T) {
	for level, want := range map[uint64]int{3: 2, 4: 1} {
		c, m := newCircleWithService(t, level)
		guest := newTestMember(t, 9)
		c.applyExpect(Done, m[0], Command{PutAccount: &PutAccount{Account: Account{ID: guest.account, LoginName: guest.name}}})
		for i, by := range []testMember{guest, m[0]} {
			c.applyExpect(Done, m[0], Command{Invite: &Invite{SecretHash: [32]byte{byte(i)}, InvitedBy: by.account, ExpiresAt: 2 * c.now}})
		}
		c.applyExpect(Done, m[0], Command{RemoveAccount: &RemoveAccount{guest.account, c.account(guest.account).ModifiedAtIndex}})
		if got := len(c.view().Invites()); got != want {
			t.Errorf("level %d: %d invites, want %d", level, got, want)
		}
	}
}

// After a restore, a lost box has issued sessions with the next few epochs, which the circle has forgotten.
func TestTheft_RevokingAPasswordSkipsTheEpochsOfALostBox(t *testing.T) {
	for _, level := range []uint64{4, 5} {
		c, m, user := newCircleWithKeepers(t, 4)
		s := side{c, m[0], m}
		s.upgrade(level)
		side{c, m[2], nil}.do(s.setPassword(user.account, "set at the stolen box"))
		s.do(rosterCommand(c.lostBoxChange(m[3], m[0], m[1])))
		c.declareStolen(m[2], m[0], m[1])
		lost, _ := c.view().Roster().Box(m[3].boxID())
		c.now = lost.LeftAt // its sessions still count
		before := c.account(user.account).SessionEpoch
		password := CredentialRef{Kind: CredPassword, Account: user.account}
		s.do(Command{ReviewCredential: &ReviewCredential{Ref: password, Reviewer: m[0].account, ShouldRevoke: true}})
		// The released rules of level 4 add one.
		if step := c.account(user.account).SessionEpoch - before; level == 4 && step != 1 || level == 5 && step < 1000 {
			t.Errorf("at level %d, the session epoch has increased by %d", level, step)
		}
	}
}
