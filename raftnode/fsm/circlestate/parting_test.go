package circlestate

import (
	"slices"
	"testing"

	"redhen/provision/roster"
)

// afterParting is a circle of three from which the third box has gone; the guest keeps none.
func afterParting(t *testing.T) (c *circle, m []member, guest member, p Parting) {
	c, m, guest = keepers(t, 3)
	c.want(Done, m[0], atOnce(c.parting(m[2], true, m[2].keeper)))
	return c, m, guest, c.view().Partings()[0]
}

func (c *circle) choose(want Code, at member, s Side) {
	c.t.Helper()
	c.want(want, at, Command{ChooseSide: &ChooseSide{s}})
}

func (c *circle) await(want Code, at, who member, days int) {
	c.t.Helper()
	for range days {
		s, _ := c.view().Side(who.account)
		c.want(want, at, Command{AwaitSide: &AwaitSide{who.account, s.Version, MaxAwait}})
	}
}

func TestASideIsLeftAfterThirtyDaysUnlessThatIsUndone(t *testing.T) {
	c, m, guest, p := afterParting(t)
	if !slices.Equal(p.Others, append(p.Others[:0:0], m[2].id())) || p.Went {
		t.Fatalf("got %+v", p)
	}
	c.choose(Keeps, m[0], Side{Account: m[1].account, Parting: p.Rev, Stay: OnlyThere, At: 1})
	leave := Side{Account: guest.account, Parting: p.Rev, Stay: OnlyThere, At: 1}
	c.choose(Done, m[0], leave)
	c.await(Done, m[0], guest, 29)
	c.choose(Done, m[0], Side{Account: guest.account, Parting: p.Rev, Stay: OnBoth, At: 2})
	c.choose(Changed, m[0], leave) // the other side tells it once more
	c.await(Changed, m[0], guest, 1)
	leave.At = 3
	c.choose(Done, m[0], leave)
	c.await(Done, m[0], guest, 29)
	if !c.view().stands(guest.account) {
		t.Fatal("removed before the time")
	}
	c.await(Done, m[0], guest, 1)
	if v := c.view(); v.stands(guest.account) || len(v.SpacesOf(guest.account)) > 0 || len(v.Sides()) > 0 {
		t.Errorf("left: %+v, %+v", v.SpacesOf(guest.account), v.Sides())
	}
}

// Rule: a circle of one's own begins at a box, never in the log of the one that is left.
func TestNoCommandRefoundsACircle(t *testing.T) {
	c, m, _ := keepers(t, 3)
	r := c.view().Roster()
	change := roster.NewRefound(roster.RefoundBody{Circle: r.Circle(), Box: m[1].id(), Head: r.Head(), CircleName: "Ours"}, m[1].box, m[1].keeper)
	if next, err := r.Apply(change); err != nil || next.Circle() == r.Circle() || !next.CameFrom(r.Circle()) || len(next.Members()) != 1 {
		t.Fatalf("the roster does not take it: %v", err)
	}
	c.want(Invalid, m[1], atOnce(change))
	c.want(Invalid, m[1], signing(change))
	c.want(Refused, m[1], Command{Takeover: &Takeover{Change: change, Replica: 99}})
}

func TestBothSidesKeepAlbumsAndLinksStayWithTheName(t *testing.T) {
	c, m, _ := keepers(t, 3)
	c.tell("person a, person b, person c, make a, may b 3, may c 1, link 1 b look")
	c.want(Done, m[0], atOnce(c.parting(m[2], true, m[2].keeper)))
	c.shows("a b3 c1 link1(look)")
	r := c.view().Roster()
	change := roster.NewRefound(roster.RefoundBody{Circle: r.Circle(), Box: m[2].id(), Head: r.Head(), CircleName: "Ours"}, m[2].box, m[2].keeper)
	if err := c.m.Refound(c.state, c.index+1, change, 99); err != nil {
		t.Fatal(err)
	}
	c.shows("a b3 c1")
}
