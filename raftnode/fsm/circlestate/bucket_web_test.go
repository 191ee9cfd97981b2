package circlestate

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func publish(prefixes ...string) Command {
	return Command{SetBucket: &SetBucket{Space: newSpaceID, Setting: BucketPublicPrefixes, Bucket: Bucket{PublicPrefixes: prefixes}}}
}

func createBucket(m testMember, name string) Command {
	return Command{CreateSpace: &SpaceSpec{Space{ID: 900, Name: name, OwnerID: m.account, Bucket: &Bucket{}}, m.spaceSpec().Replicas}}
}

func TestBucketWebSettings_NeedLevelFourAndChangeAlone(t *testing.T) {
	c, m := newCircleWithBuckets(t, 1)
	rules := []CORSRule{{AllowedOrigins: []string{"*"}, MaxAgeSeconds: new(uint32(0))}}
	commands := []Command{publish("a/"), {SetBucket: &SetBucket{Space: newSpaceID, Setting: BucketCORS, Bucket: Bucket{CORS: rules}}}, createBucket(m[0], strings.Repeat("a", 63))}
	for _, cmd := range commands {
		c.applyExpect(CircleLevelTooLow, m[0], cmd)
	}
	c.setSupportedLevel(4, m...)
	if createBucket(m[0], strings.Repeat("a", 64)).CreateSpace.check() == nil {
		t.Error("a name of 64 characters is valid")
	}
	c.applyAll(m[0], commands...)
	s, _ := c.view().Space(newSpaceID)
	if diff := cmp.Diff(&Bucket{IsProtected: true, CORS: rules, PublicPrefixes: []string{"a/"}}, s.Bucket); diff != "" {
		t.Error(diff)
	}
}

func TestBranchCommands_KeepOnlyWhatBothSidesPublished(t *testing.T) {
	c, m := newCircleWithBuckets(t, 1)
	c.setSupportedLevel(4, m...)
	branch := c.fork()
	branch.applyAll(m[0], publish("a/", "b/x/", "c/"))
	c.applyAll(m[0], publish("a/x/", "b/", "d/"))
	c.mergeBranch(m[0], branch, true)
	if s, _ := c.view().Space(newSpaceID); !cmp.Equal(s.Bucket.PublicPrefixes, []string{"a/x/", "b/x/"}) {
		t.Errorf("the public prefixes are %q", s.Bucket.PublicPrefixes)
	}
}

func TestBranchCommands_KeepListingOnlyIfBothSidesAllowIt(t *testing.T) {
	for _, isAllowedByBoth := range []bool{false, true} {
		c, m := newCircleWithBuckets(t, 1)
		here, there := publish("a/"), publish()
		here.SetBucket.Bucket.IsListable, there.SetBucket.Bucket.IsListable = isAllowedByBoth, true
		c.setSupportedLevel(4, m...)
		branch := c.fork()
		branch.applyAll(m[0], there)
		c.applyAll(m[0], here)
		c.mergeBranch(m[0], branch, true)
		if s, _ := c.view().Space(newSpaceID); s.Bucket.IsListable != isAllowedByBoth {
			t.Errorf("IsListable is %v, want %v", s.Bucket.IsListable, isAllowedByBoth)
		}
	}
}

func TestBranchCommands_LongBucketNameWaitsForLevelFour(t *testing.T) {
	c, m := newCircleWithBuckets(t, 1)
	branch := c.fork()
	branch.setSupportedLevel(4, m...)
	branch.applyAll(m[0], publish(""), createBucket(m[0], strings.Repeat("a", 63)))
	c.mergeBranch(m[0], branch, true)
	if _, ok := c.view().Space(900); ok || !BranchNeedsUpgrade(branch.view(), c.view()) {
		t.Errorf("the bucket was merged (%v), or the branch need not be kept", ok)
	}
}
