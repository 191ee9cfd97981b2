package circlestate

import (
	"testing"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// keepers returns a circle of level 2 with n keepers and a guest, who all have their keys.
func keepers(t *testing.T, n int) (c *circle, m []member, guest member) {
	c, m = founded(t, n)
	for _, k := range m {
		c.want(Done, k, Command{SetBox: &SetBox{Settings: BoxSettings{Reads: 2}}})
		c.editAccount(k, func(a *Account) { a.SealedKey = []byte("old") })
	}
	guest = newMember(t, 9)
	a := guest.person()
	a.Space, a.SealedKey = 0, []byte("old")
	c.want(Done, m[0], Command{PutAccount: &PutAccount{Account: a}})
	return c, m, guest
}

func (c *circle) editAccount(m member, edit func(*Account)) {
	c.t.Helper()
	a := c.account(m.account)
	edit(&a)
	c.want(Done, m, Command{PutAccount: &PutAccount{Account: a, If: a.Version}})
}

func (c *circle) handing(from, to member) roster.KeeperBody {
	r := c.view().Roster()
	box, _ := r.Box(from.id())
	return roster.KeeperBody{Circle: r.Circle(), Box: box.ID, Rev: box.KeeperRev(), Keeper: to.account, KeeperKey: to.keeper.Public(), Time: c.now}
}

func (c *circle) parting(m member, own bool, by ident.Key) roster.Change {
	r := c.view().Roster()
	box, _ := r.Box(m.id())
	return roster.NewPart(roster.PartBody{Circle: r.Circle(), Boxes: []roster.Lost{{Box: box.ID, Rev: box.Rev}}, Own: own}, by)
}

func signing(c roster.Change) Command { return Command{Petition: &SignPetition{Change: c}} }
func atOnce(c roster.Change) Command  { return Command{Roster: &RosterChange{Change: c}} }

// endsWith wants a last row in the diary, and so many petitions.
func (c *circle) endsWith(what string, petitions int) {
	c.t.Helper()
	v := c.view()
	if got := v.Diary(1)[0]; got.What != what || len(v.Petitions()) != petitions || int(v.readMeta().Petitions) != petitions {
		c.t.Fatalf("got %+v and %d petitions, want %s and %d", got, len(v.Petitions()), what, petitions)
	}
}

func TestNewKindsAreRefusedAtTheFirstLevelAsUnknownOnesAre(t *testing.T) {
	c, m := founded(t, 2)
	part := c.parting(m[1], true, m[1].keeper)
	for kind := roster.Hand; kind <= roster.Refound+1; kind++ {
		part.Kind = kind
		c.want(Refused, m[0], atOnce(part))
		c.want(Invalid, m[0], signing(part))
		c.want(Refused, m[0], Command{Admit: &Admit{Change: part}})
	}
	c.want(TooNew, m[0], Command{DropPetition: &DropPetition{Account: m[0].account}})
	c.want(TooNew, m[0], c.reset(m[0], ""))
}

func TestABoxIsHandedToAnAccountUnderItsOwnKey(t *testing.T) {
	c, m, guest := keepers(t, 3)
	stranger, forged := newMember(t, 8), guest
	forged.keeper = stranger.keeper
	c.editAccount(m[2], func(a *Account) { a.SealedKey = nil })
	for i, to := range []member{stranger, forged, m[2]} {
		want := []Code{Missing, Refused, Refused}[i]
		c.want(want, m[0], signing(roster.NewHand(c.handing(m[0], to), m[0].keeper)))
		c.want(want, m[0], atOnce(roster.NewHand(c.handing(m[0], to), m[0].keeper, to.keeper)))
	}
	body := c.handing(m[0], guest)
	offer := roster.NewHand(body, m[0].keeper)
	c.want(Waiting, m[0], signing(offer))
	c.want(NotYours, m[1], Command{DropPetition: &DropPetition{petitionID(offer), m[1].account}})
	c.want(Done, m[0], Command{DropPetition: &DropPetition{petitionID(offer), m[0].account}})
	c.want(Waiting, m[1], signing(roster.NewHand(body, guest.keeper)))
	c.want(Waiting, m[1], signing(c.gone(m[0], m[1])))
	c.want(Done, m[0], signing(offer))
	c.endsWith("box-handed-on", 1) // what was said of the box still stands
	c.want(Keeps, m[0], Command{RemoveAccount: &RemoveAccount{guest.account, c.account(guest.account).Version}})
}

func (c *circle) reset(m member, helper ident.AccountID) Command {
	return Command{ResetKeeper: &ResetKeeper{
		Account: m.account, If: c.account(m.account).Version, Password: []byte{byte(c.index)},
		Key: m.keeper.Public(), SealedKey: []byte("new"), Helper: helper,
	}}
}

func TestWhoeverHelpedToAPasswordDoesNotVouchForIt(t *testing.T) {
	c, m, guest := keepers(t, 3)
	a := m[0]
	a.keeper = newMember(t, 8).keeper
	rekey := func(helper ident.AccountID, witness member) Command {
		body := c.handing(a, a)
		body.Helper = helper
		return signing(roster.NewRekey(body, a.box, a.keeper, witness.keeper))
	}
	c.want(Missing, a, rekey("", m[1]))
	c.want(Missing, a, c.reset(guest, m[1].account))
	c.want(NotYours, a, c.reset(a, guest.account))
	c.want(NotYours, a, c.reset(a, a.account))
	for _, tt := range []struct {
		at          member
		named, want ident.AccountID
	}{{a, "", ""}, {m[2], "", m[2].account}, {a, m[1].account, m[1].account}, {a, a.account, m[1].account}} {
		cmd := c.reset(a, tt.named)
		c.want(Done, tt.at, cmd)
		c.want(Changed, tt.at, cmd)
		if got, ok := c.view().NextKey(a.account); !ok || got.Helper != tt.want {
			t.Errorf("at %s with %q: got helper %q, want %q", tt.at.name, tt.named, got.Helper, tt.want)
		}
	}
	c.want(NotYours, a, c.reset(m[2], a.account))
	c.editAccount(a, func(a *Account) { a.Password = []byte("by another way") })
	c.want(Missing, a, rekey(m[1].account, m[2]))

	c.want(Done, a, c.reset(a, m[1].account))
	c.want(Refused, a, rekey("", m[1]))
	c.want(Waiting, a, rekey(m[1].account, m[1]))
	c.want(Done, a, rekey(m[1].account, m[2]))
	c.endsWith("box-rekeyed", 0)
	_, waits := c.view().NextKey(a.account)
	if got := c.account(a.account); !got.KeeperKey.Equal(a.keeper.Public()) || string(got.SealedKey) != "new" || got.Epoch != 5 || waits {
		t.Errorf("got %+v; a key waits: %t", got, waits)
	}
	c.want(Refused, a, atOnce(c.gone(m[2], m[0], m[1])))
	c.want(Done, a, atOnce(c.gone(m[2], a, m[1])))
}

func TestAnHeirWaitsThirtyDaysInWhichALogInEndsIt(t *testing.T) {
	c, m, heir := keepers(t, 3)
	body := c.handing(m[0], heir)
	all := roster.NewInherit(body, heir.keeper, m[1].keeper, m[2].keeper)
	c.want(Invalid, m[1], atOnce(all))
	c.now = 0 // a box without a clock
	c.want(Waiting, m[1], signing(all))
	c.now = body.Time + InheritAfter - 10
	c.want(Waiting, m[1], signing(all))
	c.endsWith("heir-named", 1)
	c.want(Done, m[2], Alive(m[1].account))
	c.endsWith("heir-named", 1)
	late := c.waited()
	c.want(Done, m[2], Alive(m[0].account))
	c.endsWith("heir-dropped", 0)
	c.want(Missing, m[1], late) // by a box that had not heard of it

	c.want(Waiting, m[1], signing(roster.NewInherit(body, heir.keeper)))
	c.now += InheritAfter
	c.want(Waiting, m[1], signing(all)) // the days count from here
	c.now += InheritAfter - 2
	c.want(Waiting, m[1], c.waited())
	c.want(Waiting, m[0], c.waited())   // by a clock in the heir's hands
	c.want(Waiting, m[1], signing(all)) // a date alone may be wrong
	c.want(Done, m[1], c.waited())
	c.endsWith("box-inherited", 0)
}

func TestTheOnlyBoxCountsTheDaysItself(t *testing.T) {
	c, m, heir := keepers(t, 1)
	claim := signing(roster.NewInherit(c.handing(m[0], heir), heir.keeper))
	c.want(Waiting, m[0], claim)
	c.now += InheritAfter
	c.want(Done, m[0], c.waited())
}

func TestClaimsLeaveRoomToSayThatABoxIsGone(t *testing.T) {
	c, m, heir := keepers(t, 3)
	for range MaxPetitions {
		c.do(m[0], signing(roster.NewInherit(c.handing(m[0], heir), heir.keeper)))
	}
	c.want(Waiting, m[1], signing(c.gone(m[0], m[1])))
}

func TestAPartingLeavesACircleThatCanDecide(t *testing.T) {
	c, m, _ := keepers(t, 3)
	c.want(Votes, m[0], atOnce(c.parting(m[0], true, m[0].keeper))) // the only voter
	first := c.parting(m[2], false, m[0].keeper)
	c.want(Waiting, m[0], signing(first))
	c.want(NotYours, m[2], Command{DropPetition: &DropPetition{petitionID(first), m[2].account}})
	c.want(Waiting, m[1], signing(c.parting(m[2], false, m[1].keeper))) // for the leader, which knows who votes
	c.want(Done, m[0], atOnce(c.view().Parts()[0]))
	c.endsWith("box-parted", 0)
	c.want(Stranger, m[2], Command{SetBox: &SetBox{}})
}

// waited is what a box proposes that has counted the days of the one petition.
func (c *circle) waited() Command {
	p := c.view().Petitions()[0]
	return Command{Petition: &SignPetition{Change: p.Change, Waited: p.Due}}
}

func TestWhatIsAskedUnderALostKeyEnds(t *testing.T) {
	c, m, guest := keepers(t, 3)
	c.want(Waiting, m[0], signing(roster.NewHand(c.handing(m[0], guest), m[0].keeper)))
	c.editAccount(member{box: m[0].box, account: guest.account}, func(a *Account) { a.Password = []byte("with the old one") })
	c.endsWith("account-added", 1)
	c.editAccount(member{box: m[0].box, account: guest.account}, func(a *Account) { a.KeeperKey = newMember(t, 7).keeper.Public() })
	c.endsWith("account-added", 0)

	a := m[0]
	a.keeper = newMember(t, 8).keeper
	c.want(Done, a, c.reset(a, ""))
	ask := roster.NewRekey(c.handing(a, a), a.box, a.keeper)
	c.want(Waiting, a, signing(ask))
	c.want(NotYours, a, Command{DropPetition: &DropPetition{petitionID(ask), guest.account}})
	c.want(Done, a, Command{DropPetition: &DropPetition{petitionID(ask), m[1].account}})
	c.want(Waiting, a, signing(ask))
	c.want(Done, a, c.reset(a, m[1].account))
	c.endsWith("account-added", 0)
}

func TestWhoKeepsNoBoxAnyMoreTakesOneUnderTheNextKey(t *testing.T) {
	c, m, _ := keepers(t, 3)
	a := m[0]
	a.keeper = newMember(t, 8).keeper
	c.want(Done, m[1], c.reset(a, m[1].account))
	c.want(Done, m[1], Command{SetBox: &SetBox{Settings: BoxSettings{Reads: 2, Refuses: []ident.AccountID{a.account}}}})
	c.want(Refused, m[1], atOnce(roster.NewHand(c.handing(m[1], a), m[1].keeper, a.keeper))) // a way round the box and the witness
	c.want(Done, m[1], atOnce(c.gone(m[0], m[1], m[2])))
	c.want(Done, m[1], atOnce(roster.NewHand(c.handing(m[1], a), m[1].keeper, a.keeper)))
	if v := c.view(); !v.HasWord(a.account) || v.HasWord(m[1].account) || len(v.BoxSettings(m[1].id()).Refuses) > 0 {
		t.Errorf("got %+v, and %+v", c.account(a.account), v.BoxSettings(m[1].id()))
	}
}
