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

// Stories of sharing are steps with commas between them. People are the letters a to f; rights and audiences are
// their numbers. A step is about the album unless it begins with another space, and is Done unless it ends in "=code".

const (
	ownID   ident.ShardID = 'a'
	albumID ident.ShardID = 700
	siteID  ident.ShardID = 701
	newID   ident.ShardID = 702

	sharing = "person a, person b, person c, person d, make a, may b 3, may c 1, link 1 b look, @site make a eggs, @site may b 3, @site for 1"
)

func idOf(letter string) ident.AccountID { return ident.AccountID(strings.Repeat(letter, 16)) }

// shares returns a circle of level 2 after the story sharing.
func shares(t *testing.T) (*circle, member) {
	c, m := founded(t, 1)
	c.reads(2, m...)
	c.tell(sharing)
	return c, m[0]
}

func inSpace(step string) (ident.ShardID, string) {
	name, rest, _ := strings.Cut(step, " ")
	if id, ok := map[string]ident.ShardID{"@own": ownID, "@site": siteID, "@new": newID}[name]; ok {
		return id, rest
	}
	return albumID, step
}

func (c *circle) tell(story string) {
	c.t.Helper()
	by := newMember(c.t, 1)
	for step := range strings.SplitSeq(story, ", ") {
		if step == "" {
			continue
		}
		step, want, _ := strings.Cut(step, " =")
		id, words := inSpace(step)
		cmd := c.step(by, id, strings.Fields(words))
		rand.Read(cmd.ID[:])
		if got := c.do(by, cmd).Code; got != Code(want) {
			c.t.Fatalf("%s: got %q, want %q", step, got, want)
		}
	}
}

func (c *circle) step(by member, id ident.ShardID, w []string) Command {
	s, _ := c.view().Space(id)
	switch w[0] {
	case "person":
		own := Space{ID: ident.ShardID(w[1][0]), Name: w[1], Owner: idOf(w[1])}
		return Command{PutAccount: &PutAccount{Account: Account{ID: own.Owner, Name: own.Name, Space: own.ID}, Space: &NewSpace{own, by.space().Replicas}}}
	case "leave":
		return Command{RemoveAccount: &RemoveAccount{idOf(w[1]), c.account(idOf(w[1])).Version}}
	case "move-in":
		a := c.account(s.Owner)
		a.Space = id
		return Command{PutAccount: &PutAccount{Account: a, If: a.Version}}
	case "make":
		return Command{CreateSpace: &NewSpace{Space{ID: id, Name: append(w, AlbumName(id))[2], Owner: idOf(w[1])}, by.space().Replicas}}
	case "title":
		return Command{PutSpace: &PutSpace{Space{ID: id, Name: s.Name, Owner: s.Owner, Title: "Eggs"}, s.Version}}
	case "may":
		return Command{SetMember: &SetMember{Space: id, Account: idOf(w[1]), May: Right(w[2][0] - '0')}}
	case "owner":
		return Command{SetOwner: &SetOwner{Space: id, Owner: idOf(w[1])}}
	case "end", "undo":
		return Command{EndSpace: &EndSpace{Space: id, Undo: w[0] == "undo"}}
	case "remove":
		return Command{RemoveSpace: &RemoveSpace{id, s.Version}}
	case "for":
		return Command{SetSite: &SetSite{Space: id, If: s.Version, Site: Site{Audience(w[1][0] - '0'), w[2:]}}}
	case "drop":
		return Command{DropLink: &DropLink{id, [32]byte{w[1][0]}}}
	case "link":
		l := Link{Hash: [32]byte{w[1][0]}, Space: id, By: idOf(w[2]), Look: slices.Contains(w, "look"), Send: slices.Contains(w, "send")}
		for _, word := range w[3:] {
			if until, err := strconv.ParseInt(word, 10, 64); err == nil {
				l.Until = until
			} else if word == "photo" {
				l.Node[0] = 1
			} else if word[0] == '*' {
				l.Password = []byte(word)
			}
		}
		old, _ := c.view().Link(l.Hash)
		return Command{PutLink: &PutLink{Link: l, If: old.Version}}
	}
	c.t.Fatalf("no step %q", w)
	return Command{}
}

// shown is a space in the words of stories, its owner first.
func (c *circle) shown(id ident.ShardID) string {
	s, ok := c.view().Space(id)
	if !ok {
		return "none"
	}
	text := string(s.Owner[15:])
	for _, m := range s.Members {
		text += fmt.Sprintf(" %s%d", m.Account[15:], m.May)
	}
	if s.Site != nil {
		text += fmt.Sprintf(" for%d %s", s.Site.Audience, strings.Join(s.Site.Domains, " "))
	}
	when := func(so bool, word string) string { return map[bool]string{true: " " + word}[so] }
	for _, l := range c.view().Links(id) {
		has := when(l.Look, "look") + when(l.Send, "send") + when(l.Until != 0, fmt.Sprint(l.Until)) + when(l.Password != nil, string(l.Password))
		text += fmt.Sprintf(" link%c(%s)", l.Hash[0], has[1:])
	}
	return strings.TrimSpace(text) + when(s.Ended != 0, "ended")
}

func (c *circle) shows(want string) {
	c.t.Helper()
	id, want := inSpace(want)
	if got := c.shown(id); got != want {
		c.t.Errorf("got %q, want %q", got, want)
	}
}
