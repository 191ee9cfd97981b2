package circlestate

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"redhen/provision/ident"
)

// A sharing scenario is a comma-separated list of steps. Users are the letters a to f, and
// permissions and audiences are written as their numeric values. A step applies to the album unless
// it starts with the name of another space. It must result in Done unless it ends in "=code".

const (
	personalSpaceID ident.ShardID = 'a'
	albumID         ident.ShardID = 700
	siteID          ident.ShardID = 701
	newSpaceID      ident.ShardID = 702

	baseSharingScenario = "person a, person b, person c, person d, make a, may b 3, may c 1, link 1 b look, @site make a eggs, @site may b 3, @site for 1"
)

func accountIDOf(letter string) ident.AccountID { return ident.AccountID(strings.Repeat(letter, 16)) }

// newSharingCircle returns a circle of level 2 after running baseSharingScenario.
func newSharingCircle(t *testing.T) (*testCircle, testMember) {
	c, m := newCircleWithMembers(t, 1)
	c.setSupportedLevel(2, m...)
	c.runScenario(baseSharingScenario)
	return c, m[0]
}

func cutSpacePrefix(step string) (ident.ShardID, string) {
	name, rest, _ := strings.Cut(step, " ")
	if id, ok := map[string]ident.ShardID{"@own": personalSpaceID, "@site": siteID, "@new": newSpaceID}[name]; ok {
		return id, rest
	}
	return albumID, step
}

// runScenario applies the steps of a scenario and checks the result code of each.
func (c *testCircle) runScenario(scenario string) {
	c.t.Helper()
	by := newTestMember(c.t, 1)
	for step := range strings.SplitSeq(scenario, ", ") {
		if step == "" {
			continue
		}
		step, want, _ := strings.Cut(step, " =")
		id, words := cutSpacePrefix(step)
		cmd := c.stepCommand(by, id, strings.Fields(words))
		rand.Read(cmd.ID[:])
		if got := c.apply(by, cmd).Code; got != ResultCode(want) {
			c.t.Fatalf("%s: got %q, want %q", step, got, want)
		}
	}
}

func (c *testCircle) stepCommand(by testMember, id ident.ShardID, w []string) Command {
	s, _ := c.view().Space(id)
	switch w[0] {
	case "person":
		own := Space{ID: ident.ShardID(w[1][0]), Name: w[1], OwnerID: accountIDOf(w[1])}
		return Command{PutAccount: &PutAccount{Account: Account{ID: own.OwnerID, LoginName: own.Name, PersonalSpace: own.ID}, Space: &SpaceSpec{own, by.spaceSpec().Replicas}}}
	case "leave":
		return Command{RemoveAccount: &RemoveAccount{accountIDOf(w[1]), c.account(accountIDOf(w[1])).ModifiedAtIndex}}
	case "move-in":
		a := c.account(s.OwnerID)
		a.PersonalSpace = id
		return Command{PutAccount: &PutAccount{Account: a, IfVersion: a.ModifiedAtIndex}}
	case "make":
		return Command{CreateSpace: &SpaceSpec{Space{ID: id, Name: append(w, AlbumSpaceName(id))[2], OwnerID: accountIDOf(w[1])}, by.spaceSpec().Replicas}}
	case "title":
		return Command{UpdateSpace: &UpdateSpace{Space{ID: id, Name: s.Name, OwnerID: s.OwnerID, Title: "Eggs"}, s.ModifiedAtIndex}}
	case "may":
		return Command{SetMember: &SetMember{Space: id, Account: accountIDOf(w[1]), Permission: Permission(w[2][0] - '0')}}
	case "owner":
		return Command{SetOwner: &SetOwner{Space: id, NewOwnerID: accountIDOf(w[1])}}
	case "end", "undo":
		return Command{SoftDeleteSpace: &SoftDeleteSpace{Space: id, IsUndo: w[0] == "undo"}}
	case "remove":
		return Command{PurgeSpace: &PurgeSpace{id, s.ModifiedAtIndex}}
	case "for":
		return Command{SetSite: &SetSite{Space: id, IfVersion: s.ModifiedAtIndex, Site: Site{SiteAudience: SiteAudience(w[1][0] - '0'), Domains: w[2:]}}}
	case "drop":
		return Command{DropShareLink: &DropShareLink{id, [32]byte{w[1][0]}}}
	case "link":
		l := ShareLink{KeyHash: [32]byte{w[1][0]}, Space: id, CreatedBy: accountIDOf(w[2]), AllowView: slices.Contains(w, "look"), AllowUpload: slices.Contains(w, "send")}
		for _, word := range w[3:] {
			if until, err := strconv.ParseInt(word, 10, 64); err == nil {
				l.ExpiresAt = until
			} else if word == "photo" {
				l.CatalogNodeID[0] = 1
			} else if word[0] == '*' {
				l.PasswordRecord = []byte(word)
			}
		}
		old, _ := c.view().ShareLink(l.KeyHash)
		return Command{PutShareLink: &PutShareLink{Link: l, IfVersion: old.ModifiedAtIndex}}
	}
	c.t.Fatalf("no step %q", w)
	return Command{}
}

// describeSpace describes a space in the notation of the scenarios, starting with its owner.
func (c *testCircle) describeSpace(id ident.ShardID) string {
	s, ok := c.view().Space(id)
	if !ok {
		return "none"
	}
	text := string(s.OwnerID[15:])
	for _, m := range s.Members {
		text += fmt.Sprintf(" %s%d", m.Account[15:], m.Permission)
	}
	if s.Site != nil {
		text += fmt.Sprintf(" for%d %s", s.Site.SiteAudience, strings.Join(s.Site.Domains, " "))
	}
	when := func(so bool, word string) string { return map[bool]string{true: " " + word}[so] }
	for _, l := range c.view().ShareLinks(id) {
		has := when(l.AllowView, "look") + when(l.AllowUpload, "send") + when(l.ExpiresAt != 0, fmt.Sprint(l.ExpiresAt)) + when(l.PasswordRecord != nil, string(l.PasswordRecord))
		text += fmt.Sprintf(" link%c(%s)", l.KeyHash[0], has[1:])
	}
	return strings.TrimSpace(text) + when(s.DeletedAt != 0, "ended")
}

func (c *testCircle) wantSpace(want string) {
	c.t.Helper()
	id, want := cutSpacePrefix(want)
	if got := c.describeSpace(id); got != want {
		c.t.Errorf("got %q, want %q", got, want)
	}
}
