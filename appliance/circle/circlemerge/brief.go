package circlemerge

import (
	"slices"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Brief is what people read before their circle joins another one, in whole sentences.
type Brief struct {
	Head    string   `json:"head"`
	There   string   `json:"there"`            // whom they join
	Happens []string `json:"happens"`          // what comes along, and who can read it
	Names   []string `json:"names,omitempty"`  // that change
	Behind  []string `json:"behind,omitempty"` // what cannot come along
	Asked   string   `json:"asked,omitempty"`  // who else has to agree
}

// Brief tells what an outlook means for this circle, to one of its people.
func (r *Registry) Brief(w *i18n.Words, o circlestate.Outlook, reader ident.AccountID) (b Brief, err error) {
	err = r.look(func(v circlestate.View) error {
		mine := v.Roster()
		people := slices.DeleteFunc(v.Accounts(), func(a circlestate.Account) bool { return a.Removed })
		b = Brief{
			Head:  w.Say("marry.head", "ours", mine.Name(), "theirs", o.Name),
			There: w.Say("marry.there", "theirs", o.Name, "n", o.People, "houses", w.List(o.Houses)),
			Happens: []string{
				w.Say("marry.name", "ours", mine.Name(), "theirs", o.Name),
				w.Say("marry.comes", "people", w.List(namesOf(people))),
				w.Say("marry.read", "keepers", w.List(o.Keepers)),
			},
			Names:  append(loginLines(w, v, o.Logins), placeLines(w, mine, o)...),
			Behind: r.leftLines(w, v, people),
		}
		b.Happens = append(b.Happens, twinLines(w, o)...)
		e, _ := v.Engagement()
		others := slices.DeleteFunc(e.Undecided(mine), func(b roster.Box) bool { return b.Keeper == reader })
		if len(others) > 0 {
			b.Asked = w.Say("marry.asked", "keepers", w.List(keepersOf(v, others)))
		}
		return nil
	})
	return b, err
}

// twinLines say what it means that the two were one circle before, if they were.
func twinLines(w *i18n.Words, o circlestate.Outlook) []string {
	if o.Twins == 0 {
		return nil
	}
	return []string{w.Say("marry.twins"), w.Say("marry.twins.removed"), w.Say("marry.twins.sides")}
}

func namesOf(people []circlestate.Account) (names []string) {
	for _, a := range people {
		names = append(names, account.FullName(a))
	}
	slices.Sort(names)
	return names
}

func keepersOf(v circlestate.View, boxes []roster.Box) []string {
	return namesOf(slices.DeleteFunc(v.Accounts(), func(a circlestate.Account) bool {
		return !slices.ContainsFunc(boxes, func(b roster.Box) bool { return b.Keeper == a.ID })
	}))
}

func loginLines(w *i18n.Words, v circlestate.View, logins []circlestate.Login) (lines []string) {
	for _, l := range logins {
		a, _ := v.Account(l.Account)
		lines = append(lines, w.Say("marry.login", "name", account.FullName(a), "was", l.Was, "now", l.Now))
	}
	return lines
}

func placeLines(w *i18n.Words, mine *roster.State, o circlestate.Outlook) (lines []string) {
	for _, b := range mine.Members() {
		h, _ := mine.House(b.House)
		then := o.Box(b.ID)
		if line := w.Say("marry.house", "was", h.Name, "now", then.House); then.Box != "" && then.House != h.Name && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
		if then.Box != "" && then.Name != b.Name && (then.Name != then.House || b.Name != h.Name) {
			lines = append(lines, w.Say("marry.box", "was", b.Name, "now", then.Name))
		}
	}
	return lines
}

// leftLines names what this circle has that cannot come along.
func (r *Registry) leftLines(w *i18n.Words, v circlestate.View, people []circlestate.Account) (lines []string) {
	name := r.cfg.Public()
	if name != "" {
		lines = append(lines, w.Say("marry.left.name", "name", name))
	}
	if name != "" && slices.ContainsFunc(v.Spaces(), func(s circlestate.Space) bool { return len(v.Links(s.ID)) > 0 }) {
		lines = append(lines, w.Say("marry.left.links"))
	}
	if with := slices.DeleteFunc(slices.Clone(people), func(a circlestate.Account) bool { return len(a.Passkeys) == 0 }); len(with) > 0 {
		lines = append(lines, w.Say("marry.left.passkeys", "people", w.List(namesOf(with))))
	}
	if r.cfg.Rents() {
		lines = append(lines, w.Say("marry.left.relay"))
	}
	return append(lines, w.Say("marry.left.rest"))
}

// Say tells a keeper who asks to come: a heading, and sentences.
func (s Suitor) Say(w *i18n.Words) (head string, lines []string) {
	var houses []string
	for _, b := range s.Outlook.Boxes {
		if !slices.Contains(houses, b.House) {
			houses = append(houses, b.House)
		}
	}
	lines = []string{
		w.Say("marry.suitor.who", "name", s.Who, "people", w.List(s.People), "houses", w.List(houses)),
		w.Say("marry.suitor.name", "ours", s.Outlook.Name),
		w.Say("marry.suitor.read", "keepers", w.List(s.Keepers)),
	}
	for _, l := range s.Outlook.Logins {
		lines = append(lines, w.Say("marry.suitor.login", "was", l.Was, "now", l.Now))
	}
	return w.Say("marry.suitor", "theirs", s.Circle), append(lines, twinLines(w, s.Outlook)...)
}

// Tell says how it stands, to one of the circle's people: a heading, and sentences. Both are empty while Single.
func (r *Registry) Tell(w *i18n.Words, s Standing, reader ident.AccountID) (head string, lines []string) {
	if b := s.Behind; b != nil {
		return w.Say("marry.behind", "theirs", b.Circle), []string{w.Say("marry.behind.text", "place", w.Place(b.Box, b.House))}
	}
	_ = r.look(func(v circlestate.View) error { // without a circle it is Single
		head, lines = r.tell(w, v, s, reader)
		return nil
	})
	if s.Away && s.Stage != Off {
		lines = append(lines, w.Say("marry.away"))
	}
	if s.Stuck {
		lines = append(lines, w.Say("marry.stuck"))
	}
	return head, lines
}

func (r *Registry) tell(w *i18n.Words, v circlestate.View, s Standing, reader ident.AccountID) (head string, lines []string) {
	e, mine := s.Engagement, v.Roster()
	names := []any{"ours", mine.Name(), "theirs", e.Outlook.Name}
	switch s.Stage {
	case Asking:
		lines = []string{w.Say("marry.asking.text", names...)}
	case Agreeing:
		lines = []string{w.Say("marry.agreeing.text", names...)}
	case Moving:
		return w.Say("marry.moving", names...), []string{w.Say("marry.moving.text")}
	case Off:
		line := s.Hitch.Say(w)
		if by, ok := v.Account(e.Who); ok {
			line = w.Say("marry.off.by", "name", account.FullName(by))
		}
		return w.Say("marry.off", names...), []string{line}
	case Married:
		own := slices.DeleteFunc(slices.Clone(s.Marriage.Logins), func(l circlestate.Login) bool { return l.Account != reader })
		lines = []string{w.Say("marry.done.text", "was", s.Marriage.Name)}
		for _, l := range own {
			lines = append(lines, w.Say("marry.yours.text", "was", l.Was, "now", l.Now))
		}
		return w.Say("marry.done", "ours", mine.Name()), lines
	default:
		return "", nil
	}
	if len(s.Undecided) > 0 {
		lines = append(lines, w.Say("marry.asked", "keepers", w.List(keepersOf(v, s.Undecided))))
	} else if by, _ := mine.Box(e.By); e.By != r.self {
		house, _ := mine.House(by.House)
		lines = append(lines, w.Say("marry.by", "place", w.Place(by.Name, house.Name)))
	}
	return w.Say("marry.head", names...), lines
}

// NewLogin returns the login name that a person got lately because theirs was taken; false if they did not.
func (r *Registry) NewLogin(who ident.AccountID) (l circlestate.Login, ok bool) {
	_ = r.look(func(v circlestate.View) error { // without a circle nobody did
		for _, m := range v.Marriages() {
			if i := slices.IndexFunc(m.Logins, func(l circlestate.Login) bool { return l.Account == who }); i >= 0 && r.recent(m.Time) {
				l, ok = m.Logins[i], true
			}
		}
		return nil
	})
	return l, ok
}
