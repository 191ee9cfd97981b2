package circlestate

import (
	"crypto/rand"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func testServiceSite() Site {
	return Site{SiteAudience: AudiencePublic, Domains: []string{"toots.example"}, Service: &Service{RedirectURIs: []string{"https://toots.example/cb"}, ClientSecretHash: [32]byte{1}}}
}

// bucketCommands returns commands that create a protected bucket with an access key, and a service
// with a runner token.
func bucketCommands(m testMember) []Command {
	replicas := m.spaceSpec().Replicas
	return []Command{
		{CreateSpace: &SpaceSpec{Space{ID: newSpaceID, Name: "backups", OwnerID: m.account, Bucket: &Bucket{}}, replicas}},
		{SetBucket: &SetBucket{Space: newSpaceID, Bucket: Bucket{IsProtected: true}}},
		{CreateSpace: &SpaceSpec{Space{ID: siteID, Name: "toots", OwnerID: m.account, Bucket: &Bucket{}, Site: new(testServiceSite())}, replicas}},
		{AddAppPassword: &AddAppPassword{m.account, AppPassword{ID: "key", AccessKey: &AccessKey{Bucket: newSpaceID, Secret: "secret"}}}},
		{AddAppPassword: &AddAppPassword{m.account, AppPassword{ID: "runner", RunnerToken: &RunnerToken{Service: siteID}}}},
	}
}

func (c *testCircle) applyAll(m testMember, commands ...Command) {
	c.t.Helper()
	for _, cmd := range commands {
		rand.Read(cmd.ID[:])
		c.applyExpect(Done, m, cmd)
	}
}

// wantBucketAndService checks that the circle has everything that bucketCommands creates.
func (c *testCircle) wantBucketAndService(m testMember, isKeyExposed bool) {
	c.t.Helper()
	v := c.view()
	if s, _ := v.Space(newSpaceID); !s.IsProtectedBucket() || v.IsAlbum(s) {
		c.t.Errorf("the bucket is %+v", s)
	}
	if s, _ := v.Space(siteID); s.Bucket == nil || !cmp.Equal(s.Site, new(testServiceSite())) {
		c.t.Errorf("the service is %+v with the site %+v", s, s.Site)
	}
	list := c.account(m.account).AppPasswords
	if len(list) != 2 || list[0].AccessKey.Secret != "secret" || list[1].RunnerToken.Service != siteID {
		c.t.Fatalf("the credentials are %+v", list)
	}
	if got := v.IsAccessKeyExposed(m.account, list[0]); got != isKeyExposed {
		c.t.Errorf("IsAccessKeyExposed = %v, want %v", got, isKeyExposed)
	}
}

func newCircleWithBuckets(t *testing.T, members int) (*testCircle, []testMember) {
	c, m := newCircleWithMembers(t, members)
	c.setSupportedLevel(BucketMinFormatLevel, m...)
	c.applyAll(m[0], bucketCommands(m[0])...)
	return c, m
}

func TestBucket_NeedsLevelThree(t *testing.T) {
	c, m := newCircleWithMembers(t, 2)
	c.setSupportedLevel(2, m...)
	withKey := m[0].newAccount()
	withKey.AppPasswords = []AppPassword{{ID: "key", AccessKey: &AccessKey{Secret: "secret"}}}
	for _, cmd := range append(bucketCommands(m[0]), Command{SetSite: &SetSite{Site: testServiceSite()}}, Command{PutAccount: &PutAccount{Account: withKey}}) {
		c.applyExpect(CircleLevelTooLow, m[0], cmd)
	}
}

func TestBucket_RejectsContradictorySettings(t *testing.T) {
	c, m := newCircleWithBuckets(t, 1)
	c.applyExpect(Invalid, m[0], Command{SetBucket: &SetBucket{Space: siteID, Bucket: Bucket{IsProtected: true}}})
	c.applyExpect(NotFound, m[0], Command{SetBucket: &SetBucket{Space: m[0].spaceID()}})
	c.runScenario("@site for 3 =invalid, @new for 3 =invalid")
	if p := (AppPassword{ID: "both", PasswordRecord: []byte{1}, AccessKey: &AccessKey{Secret: "secret"}}); p.check() == nil {
		t.Error("an access key was accepted with a password")
	}
}

func TestPurgeSpace_RevokesBucketCredentials(t *testing.T) {
	c, m := newCircleWithBuckets(t, 1)
	c.runScenario("@new end, @new remove")
	if list := c.account(m[0].account).AppPasswords; len(list) != 1 || list[0].ID != "runner" {
		t.Errorf("the remaining credentials are %+v", list)
	}
}

func TestBranchCommands_MergeBucketsAtLevelThree(t *testing.T) {
	for _, level := range []uint64{2, 3} {
		c, m := newCircleWithMembers(t, 1)
		c.setSupportedLevel(level, m...)
		branch := c.fork()
		branch.setSupportedLevel(3, m...)
		branch.applyAll(m[0], bucketCommands(m[0])...)
		c.runScenario("person a, person b")
		c.mergeBranch(m[0], branch, true)
		if got := BranchNeedsUpgrade(branch.view(), c.view()); got != (level == 2) {
			t.Errorf("at level %d, BranchNeedsUpgrade = %v", level, got)
		}
		if level == 3 {
			c.wantBucketAndService(m[0], false)
		} else if s, ok := c.view().Space(newSpaceID); ok {
			t.Errorf("at level 2, the bucket became %+v", s)
		}
	}
}

func TestBranchCommands_ProtectionWinsConflict(t *testing.T) {
	for _, isConflict := range []bool{false, true} {
		c, m := newCircleWithBuckets(t, 1)
		branch := c.fork()
		branch.applyAll(m[0], Command{SetBucket: &SetBucket{Space: newSpaceID}})
		if isConflict {
			c.applyAll(m[0], Command{SetBucket: &SetBucket{Space: newSpaceID, Bucket: Bucket{IsProtected: true}}})
		}
		c.mergeBranch(m[0], branch, true)
		if s, _ := c.view().Space(newSpaceID); s.IsProtectedBucket() != isConflict {
			t.Errorf("conflict %v: the bucket is %+v", isConflict, s.Bucket)
		}
	}
}

func TestMergeCircle_TransfersBuckets(t *testing.T) {
	f := newMergeFixture(t)
	f.inviting.setSupportedLevel(3, f.invitingMembers...)
	f.joining.setSupportedLevel(3, f.joiningMembers...)
	owner := f.joiningMembers[0]
	f.joining.applyAll(owner, bucketCommands(owner)...)
	f.consentAndFreeze()
	f.applyMerge(Done, f.joining.view().MergeBundle(), 100)
	f.inviting.wantBucketAndService(owner, false)
}

func TestCircleSplit_KeepsBucketsAndExposesOlderKeys(t *testing.T) {
	c, m := newCircleWithBuckets(t, 3)
	c.applyAll(m[0], rosterCommand(c.splitChange(m[2], true, m[2].keeper)))
	c.wantBucketAndService(m[0], true)
	c.applyAll(m[0], Command{AddAppPassword: &AddAppPassword{m[0].account, AppPassword{ID: "new", AccessKey: &AccessKey{Secret: "new"}}}})
	if list := c.view().MergeBundle().Accounts[0].AppPasswords; !list[0].AccessKey.IsExposed || list[2].AccessKey.IsExposed {
		t.Errorf("a merge would transfer the old key as %+v and the new key as %+v", list[0].AccessKey, list[2].AccessKey)
	}
}

func TestCheckBucketName(t *testing.T) {
	for name, want := range map[string]bool{"abc": true, "a.b-c": true, "123": true, "ab": false, "a_b": false, "Abc": false, "a..b": false, "a-.b": false, "10.0.0.1": false} {
		if err := CheckBucketName(name); (err == nil) != want {
			t.Errorf("CheckBucketName(%q) = %v", name, err)
		}
	}
}

func TestStricterService_RevokesDifferingSecrets(t *testing.T) {
	old, replaced := &Service{ClientSecretHash: [32]byte{1}}, &Service{ClientSecretHash: [32]byte{2}}
	if got := stricterService(replaced, old); got.ClientSecretHash != [32]byte{} {
		t.Errorf("differing secrets became %x", got.ClientSecretHash)
	}
	if got := stricterService(old, old); got.ClientSecretHash != old.ClientSecretHash {
		t.Errorf("an unchanged secret became %x", got.ClientSecretHash)
	}
}
