//go:build e2e

package upgrade

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/layout"
	"redhen/provision/ticket"
)

// Rule: boxes with the first release and with this one are one circle, whoever of them invites,
// lets in, names or writes; and a box that was upgraded can go back.
func TestACircleWithTheFirstRelease(t *testing.T) {
	t.Parallel()
	old, now := buildFirst(t, "redhen"), build(t, "")
	c := found(t, old, 3)
	l := c.load()
	c.runs(0, now)
	c.safe(3)
	c.names(0, "Straße 12")
	c.names(1, "Oak Street")
	invited := c.invites(0, 2, "Zoë Müller", "zoe")
	c.invites(1, 0, "Ben Carter", "ben")
	c.grows(0, old)
	c.grows(1, now)
	c.until("all five houses know each other", func() bool {
		return !slices.ContainsFunc(c.boxes, func(b *boxproc.Box) bool { r, err := b.Status(t.Context()); return err != nil || len(r.Houses) != 5 })
	})
	c.invites(3, 4, "Clara Dean", "clara")
	c.appsFollow(c.door(0, 1), c.door(1, 1))
	c.appsFollow(c.door(4, 1), c.door(1, 1))
	c.runs(0, old)
	l.goesOn(c.boxes[:3]...)
	l.isAt(c.boxes...)
	l.alike(1, c.boxes...)
	for _, b := range c.boxes {
		c.lets(b, invited)
	}
}

// Rule: a circle of level 2 lets no box with the first release in. Whoever invited it reads why,
// whoever was given it reads nothing alarming, and the invite serves once the box is newer.
func TestTheFirstReleaseStaysOutside(t *testing.T) {
	t.Parallel()
	old, now := buildFirst(t, "redhen"), build(t, "")
	c := found(t, now, 1)
	c.agree(layout.Level, c.boxes[0])
	const image = "take the newest release"
	c.prints(c.boxes[0], image, "invite", "box")
	c.has(c.page(0, "/invite/box", url.Values{"friend": {"here"}}), image)
	c.has(c.page(0, "/invite/box", url.Values{"friend": {"home"}}), image)
	c.has(c.page(0, "/invite/gift", url.Values{"invitee": {"Dora"}, "house": {"Quay"}}), image)

	invite, joiner, gift := c.invite(0), c.fresh(old), c.gift(old)
	c.has(fmt.Sprint(c.join(joiner, invite.Text)), "Nothing was changed. Bring both up to date and try again.")
	c.prints(c.boxes[gift], "Tell your friend that the box is plugged in.", "status")
	for _, text := range []string{"House 1 wanted to join, but its redhen is too old", "The gift for House 2 is plugged in, but"} {
		c.prints(c.boxes[0], text, "status")
		c.prints(c.boxes[0], text, "invite", "--pending")
		c.has(c.page(0, "/circle", nil), text)
		c.has(c.page(0, "/invite/box", nil), text)
	}
	c.runs(joiner, now)
	must(t, c.join(joiner, invite.Text))
	c.runs(gift, now)
	c.safe(3)
	if said := c.page(0, "/circle", nil); strings.Contains(said, "too old") {
		t.Errorf("they are still spoken of:\n%s", said)
	}
}

// Rule: a box with this release comes home to one with the first.
func TestANewBoxComesHomeToAnOldOne(t *testing.T) {
	t.Parallel()
	c := found(t, buildFirst(t, "redhen"), 2)
	c.takesOver()
	c.runs(1, build(t, ""))
	c.writes(c.door(1, 1), "Maße")
	must(t, c.asksHome(1, false).Approve(t.Context(), "box1"))
	c.soon(func() error { return c.door(0, 1).shows("", files{"Maße": "Maße"}) })
	c.agree(1, c.boxes...)
}

// names gives the house of a box another name, which all boxes tell.
func (c *circle) names(i int, house string) {
	c.t.Helper()
	if err := c.boxes[i].Rename(c.t.Context(), api.Names{House: house}); err != nil {
		c.t.Fatal(err)
	}
	for _, b := range c.boxes {
		c.until(b.Dir+" tells of "+house, func() bool {
			r, err := b.Status(c.t.Context())
			return err == nil && slices.ContainsFunc(r.Houses, func(h status.House) bool { return h.Name == house })
		})
	}
}

// invites has a person invited at one box who accepts at the page of another; all let them in.
func (c *circle) invites(at, accepts int, person, login string) string {
	c.t.Helper()
	all := c.boxes
	i, err := all[at].InviteAccount(c.t.Context(), api.PersonInvite{Login: login, FullName: person})
	if err != nil {
		c.t.Fatal(err)
	}
	page := all[accepts].URL() + "/welcome/" + i.Code
	c.until(person+" is welcome", func() bool {
		said, err := read(http.Get(page))
		return err == nil && strings.Contains(said, "Welcome to Hens")
	})
	form := url.Values{"person": {person}, "login": {login}, "password": {password}}
	if said, err := post(http.DefaultClient, all[accepts].URL(), "/welcome/"+i.Code, form); err != nil {
		c.t.Fatalf("%s accepts: %v\n%s", person, err, said)
	}
	for _, b := range all {
		c.lets(b, login)
	}
	return login
}

// lets waits until a box lets somebody in.
func (c *circle) lets(b *boxproc.Box, login string) {
	c.t.Helper()
	c.soon(func() error { return door{b.URL(), login}.shows("", files{"nothing.txt": ""}) })
}

// grows brings a box with a program into the circle, by the line that another sends.
func (c *circle) grows(inviter int, program string) {
	c.t.Helper()
	word, err := ticket.Parse(c.invite(inviter).Text)
	must(c.t, err)
	must(c.t, c.join(c.fresh(program), word.LinkFrom(ticket.From{Person: "Anna Brown", Circle: "Hens", House: "Straße 12"})))
}
