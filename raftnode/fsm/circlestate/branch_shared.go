package circlestate

import (
	"bytes"
	"cmp"
	"slices"

	"redhen/provision/ident"
)

// broughtMarks is how much of a trail a branch brings: little, so that several branches
// that come home at once do not push each other's marks out.
const broughtMarks = 4

// news compares the two trails of a matter. It returns nil where theirs has seen all that
// mine did; both says that each side changed it without knowing of the other.
func (b *branch) news(key []byte) (news *Brought, both bool) {
	m, t := b.mine.trail(key), b.theirs.trail(key)
	if t.saw(m) {
		return nil, false
	}
	return &Brought{If: t.last(), Trail: m[max(0, len(m)-broughtMarks):]}, !m.saw(t)
}

// shared brings who may do what in a space that theirs has. What one side alone changed
// holds; of what both changed, that which allows less.
func (b *branch) shared(t Space) {
	m, known := b.mine.Space(t.ID)
	if !known {
		b.end(t, true) // if it was removed for good, the others get their own days to undo it
		return
	}
	before := len(b.commands)
	b.site(m, t) // first: it names the space's Version
	b.end(t, m.Ended != 0)
	b.droppedLinks(t.ID)
	b.members(m, t)
	// These two go by who cares for the space once all before is done.
	if len(b.commands) == before {
		b.owner(m, t)
	}
	if len(b.commands) == before {
		b.links(t.ID)
	}
}

func (b *branch) end(t Space, ended bool) {
	news, both := b.news(endTrail(t.ID))
	if news == nil || b.theirs.IsOwn(t) && b.theirs.stands(t.Owner) {
		return
	}
	ended = ended || both && t.Ended != 0
	b.add(Command{EndSpace: &EndSpace{Space: t.ID, Undo: !ended, Brought: news}})
}

func (b *branch) members(m, t Space) {
	if b.theirs.IsOwn(t) {
		return
	}
	people := b.mine.trailed(m.ID, matterMember)
	// Who was taken out makes room; the others come in their order, which decides the heir.
	slices.SortStableFunc(people, func(x, y string) int { return m.member(ident.AccountID(x)) - m.member(ident.AccountID(y)) })
	for _, id := range people {
		who := ident.AccountID(id)
		may := m.May(who)
		news, both := b.news(memberTrail(t.ID, who))
		if both {
			// mutant: a branch gives back what the others took
			may = min(may, t.May(who))
		}
		fits := may == Nothing || t.member(who) >= 0 || len(t.Members) < MaxMembers
		if news != nil && fits && who != t.Owner && b.theirs.stands(who) {
			b.add(Command{SetMember: &SetMember{Space: t.ID, Account: who, May: may, Brought: news}})
		}
	}
}

// owner brings mine's owner where mine alone chose a new one. Where mine took rights from
// the one whom theirs made the owner, or theirs removed the owner before the members came, it goes to another, if there is any.
func (b *branch) owner(m, t Space) {
	key := trailKey(t.ID, matterOwner, "")
	news, both := b.news(key)
	changed, _ := b.news(memberTrail(t.ID, t.Owner))
	unfit := changed != nil && m.May(t.Owner) < Care || !b.theirs.stands(t.Owner)
	next, ok := m.Owner, m.Owner != t.Owner && t.May(m.Owner) == Care
	if unfit && !ok {
		next, ok = t.Heir()
	}
	if ok && (unfit || news != nil && !both) {
		news = cmp.Or(news, &Brought{If: b.theirs.trail(key).last()})
		b.add(Command{SetOwner: &SetOwner{Space: t.ID, Owner: next, Brought: news}})
	}
}

func (b *branch) site(m, t Space) {
	news, both := b.news(trailKey(t.ID, matterSite, ""))
	if news == nil || m.Site == nil || b.theirs.IsOwn(t) || CheckSiteName(t.Name) != nil {
		return
	}
	site := Site{Audience: m.Site.Audience}
	for _, d := range m.Site.Domains {
		switch {
		case !b.theirs.domainTaken(d, t.ID):
			site.Domains = append(site.Domains, d)
		case b.mayFree(d):
			return
		}
	}
	if both && t.Site != nil {
		site = Site{Audience: min(site.Audience, t.Site.Audience), Domains: t.Site.Domains}
	}
	b.add(Command{SetSite: &SetSite{Space: t.ID, If: t.Version, Site: site, Brought: news}})
}

// mayFree reports whether the site that has a domain there gets its news in this round.
func (b *branch) mayFree(domain string) bool {
	t, _ := b.theirs.SiteByDomain(domain)
	m, _ := b.mine.Space(t.ID)
	news, _ := b.news(trailKey(t.ID, matterSite, ""))
	return news != nil && m.Site != nil && !slices.ContainsFunc(m.Site.Domains, func(d string) bool { return b.theirs.domainTaken(d, t.ID) })
}

// droppedLinks tells also of those that theirs never knew: another box of the branch may
// have heard of the link, and not of its end.
func (b *branch) droppedLinks(space ident.ShardID) {
	for _, key := range b.mine.trailed(space, matterLink) {
		var hash [32]byte
		copy(hash[:], key)
		unheard := !b.theirs.has(linkTrail(space, hash)) && !b.theirs.has(linkHashKey(hash))
		if !b.mine.has(linkKey(space, hash)) && (unheard || b.theirs.has(linkKey(space, hash))) {
			b.add(Command{DropLink: &DropLink{Space: space, Hash: hash}})
		}
	}
}

func (b *branch) links(space ident.ShardID) {
	for _, l := range b.mine.Links(space) {
		news, both := b.news(linkTrail(space, l.Hash))
		t, known := b.theirs.Link(l.Hash)
		same := known && t.Space == l.Space && t.Node == l.Node && t.By == l.By
		switch {
		case news == nil, !same && b.theirs.takesLink(l) != Done:
		case both && !l.narrow(t):
			b.add(Command{DropLink: &DropLink{Space: space, Hash: l.Hash}})
		default:
			b.add(Command{PutLink: &PutLink{Link: l, If: t.Version, Brought: news}})
		}
	}
}

// narrow leaves of a link what the other allows, too, and reports whether that is anything.
// Of two passwords, either may be the one that somebody was to lose.
func (l *Link) narrow(o Link) bool {
	l.Look, l.Send, l.Places = l.Look && o.Look, l.Send && o.Send, l.Places && o.Places
	if l.Until == 0 || o.Over(l.Until) {
		l.Until = o.Until
	}
	if len(l.Password) == 0 {
		l.Password = o.Password
	}
	return (l.Look || l.Send) && (len(o.Password) == 0 || bytes.Equal(l.Password, o.Password))
}
