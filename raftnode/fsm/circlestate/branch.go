package circlestate

import (
	"fmt"
	"reflect"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// maxLogin is the length of a login name in bytes.
const maxLogin = 32

// Branch returns the commands that bring what one side of a circle that parted, mine,
// knows of people and spaces to the other, theirs, as far as the circle is to have it:
// accounts and spaces that were made, with another name where it is taken; accounts and
// device passwords that were ended; passwords that were changed more often here. Box is
// the one that brings it, whose settings come along. Where mine went on by itself, by a takeover or because it
// alone decided all the time (alone), what it lacks was ended there; otherwise it may only not have heard of it.
// The Replicas of spaces are the caller's to fill in. Invites, petitions, sealed values and the diary stay behind; boxes
// that were admitted after a takeover must be invited again. Members, owners, sites, links and ends come where both sides
// have level 2. Some commands wait for others: the caller asks again until nothing is left.
func Branch(mine, theirs View, box ident.BoxID, alone bool) []Command {
	if _, came := theirs.MarriageOf(mine.Roster().Circle(), box); came {
		return (&branch{mine: mine, theirs: theirs, box: box}).inLaws()
	}
	wasAt, tookOver := takenOver(mine, theirs)
	isAt, taken := takenOver(theirs, mine)
	b := &branch{mine: mine, theirs: theirs, box: box, since: min(wasAt, isAt), alone: alone || tookOver}
	if f, forked := forkOf(mine, theirs); forked && !tookOver && !taken {
		b.fork, b.alone = &f, true
	}
	shares := min(mine.Level(), theirs.Level()) >= 2
	if shares {
		for _, s := range theirs.Spaces() {
			b.shared(s)
		}
	}
	for _, a := range mine.Accounts() {
		b.account(a)
	}
	for _, s := range mine.Spaces() {
		b.space(s, box)
	}
	if shares {
		b.removeLast()
	}
	if b.alone {
		b.settings(box)
	}
	if b.fork != nil && len(b.commands) == 0 { // a box comes after its keeper, and before its replicas
		b.boxes()
	}
	if b.fork != nil && len(b.commands) == 0 {
		b.numbers()
	}
	return b.commands
}

// branch is one comparison.
type branch struct {
	mine, theirs View
	box          ident.BoxID
	fork         *fork // nil unless they parted within an era
	since        int64 // when they parted, Unix milliseconds
	alone        bool  // mine went on by itself
	commands     []Command
}

func (b *branch) add(c Command) { b.commands = append(b.commands, c) }

// removeLast has accounts removed only when their heirs are home.
func (b *branch) removeLast() {
	rest := slices.DeleteFunc(slices.Clone(b.commands), func(c Command) bool { return c.RemoveAccount != nil })
	if len(rest) > 0 {
		b.commands = rest
	}
}

// lacks reports whether theirs has never had a space.
func (b *branch) lacks(id ident.ShardID) bool {
	return !b.theirs.has(spaceKey(id)) && !b.theirs.Removed(id)
}

// bare is a space without all that level 1 does not read.
func bare(s Space) *NewSpace {
	s.Members, s.Ended, s.Site, s.Listed = nil, 0, nil, false
	return &NewSpace{Space: s}
}

// takenOver is when a side went on alone, by the clock of whoever said so; late in the future if it never did.
func takenOver(side, other View) (at int64, ok bool) {
	for _, c := range side.Changes(uint64(roster.Common(side.Roster(), other.Roster())), 1) {
		if body, err := c.RefoundBody(); err == nil {
			return body.Time, true
		}
		if body, err := c.TakeoverBody(); err == nil {
			return body.Time, true
		}
	}
	return 1 << 62, false
}

func (b *branch) account(a Account) {
	t, known := b.theirs.Account(a.ID)
	switch {
	case !known && !a.Removed:
		b.newAccount(a)
	case !known || t.Removed:
	case a.Removed:
		if _, keeps := b.theirs.Roster().KeeperKey(a.ID); !keeps {
			b.add(Command{RemoveAccount: &RemoveAccount{ID: a.ID, If: t.Version}})
		}
	default:
		b.secrets(a, t)
		b.devices(a, t)
	}
}

func (b *branch) newAccount(a Account) {
	put := &PutAccount{Account: a}
	put.Account.Name = b.freeName(a.Name, func(name string) bool { _, taken := b.theirs.AccountByName(name); return taken })
	if s, ok := b.mine.Space(a.Space); ok && s.Owner == a.ID && b.lacks(s.ID) {
		put.Space = bare(s)
		put.Space.Space.Name = b.freeSpaceName(put.Account.Name)
	} else {
		put.Account.Space = 0
	}
	b.add(Command{PutAccount: put})
}

// secrets brings a password that was changed on the branch, if it was changed more
// often there. A key that the roster knows a keeper by stays.
func (b *branch) secrets(a, t Account) {
	if a.Epoch <= t.Epoch {
		return
	}
	next := t
	next.Password, next.Epoch, next.FullName = a.Password, a.Epoch, a.FullName
	next.SealedKey = nil // the other password opens it
	if _, keeps := b.theirs.Roster().KeeperKey(a.ID); !keeps || a.KeeperKey.Equal(t.KeeperKey) {
		next.KeeperKey, next.SealedKey = a.KeeperKey, a.SealedKey
	}
	b.add(Command{PutAccount: &PutAccount{Account: next, If: t.Version}})
}

func (b *branch) devices(a, t Account) {
	made, ended := b.deviceTimes(a, t)
	for _, d := range a.Devices {
		if t.device(d.ID) < 0 && d.Created > made {
			b.add(Command{AddDevice: &AddDevice{Account: a.ID, Device: d}})
		}
	}
	for _, d := range t.Devices {
		if a.device(d.ID) < 0 && d.Created <= ended {
			b.add(Command{RemoveDevice: &RemoveDevice{Account: a.ID, Device: d.ID}})
		}
	}
}

// space brings a space; an account's own comes with the account. Where its owner was removed,
// what they wrote stays, as ever: it is their heir's, else the keeper's whose box brings it.
func (b *branch) space(s Space, box ident.BoxID) {
	if !b.lacks(s.ID) {
		return
	}
	here, _ := b.mine.Account(s.Owner)
	there, known := b.theirs.Account(s.Owner)
	switch {
	case !known && !here.Removed:
		return // the account comes first
	case !known, there.Removed:
		by, _ := b.theirs.Roster().Box(box)
		s.Owner = by.Keeper
		s.Members = slices.DeleteFunc(s.Members, func(m Member) bool { a, _ := b.theirs.Account(m.Account); return a.Removed })
		if heir, ok := s.Heir(); ok {
			if s.Owner = heir; !b.theirs.stands(heir) {
				return // that account comes first
			}
		}
	}
	s.Name = b.freeSpaceName(s.Name)
	made := bare(s) // the rest follows with its trails
	made.Space.Listed = s.Listed && b.theirs.Level() >= 2
	b.add(Command{CreateSpace: made})
}

func (b *branch) settings(box ident.BoxID) {
	m, t := b.mine.BoxSettings(box), b.theirs.BoxSettings(box)
	m.Reads, m.Leaving = t.Reads, t.Leaving
	if min(b.mine.Level(), b.theirs.Level()) < 2 {
		m.Refusals, m.Room, m.Hides, m.GivenHolds = t.Refusals, t.Room, t.Hides, t.GivenHolds
	}
	t.Refusals = m.Refusals // dates that the circle knows stay, whatever is brought
	if !reflect.DeepEqual(m, t) {
		b.add(Command{SetBox: &SetBox{Settings: m}})
	}
}

func (b *branch) freeSpaceName(name string) string {
	return b.freeName(name, func(name string) bool { _, taken := b.theirs.SpaceByName(name); return taken })
}

// freeName is a name, or one with a number behind it that nothing has.
func (b *branch) freeName(name string, taken func(string) bool) string {
	try := name
	for i := 2; taken(try); i++ {
		end := fmt.Sprint("-", i)
		try = name[:min(len(name), maxLogin-len(end))] + end
	}
	return try
}
