package handover

import (
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Names lists people in a sentence.
func Names(w *i18n.Words, people []Person) string {
	var names []string
	for _, p := range people {
		names = append(names, p.Name)
	}
	return w.List(names)
}

// Places lists boxes with their houses in a sentence.
func Places(w *i18n.Words, boxes []Box) string {
	var places []string
	for _, b := range boxes {
		places = append(places, w.Place(b.Name, b.House))
	}
	return w.List(places)
}

func oldBoxes(w *i18n.Words, boxes []Box) string {
	var list []string
	for _, b := range boxes {
		list = append(list, w.Say("torch.old.box", "place", w.Place(b.Name, b.House), "keeper", b.Keeper.Name))
	}
	return w.List(list)
}

// Old says whose boxes must be updated first; empty: nobody's.
func (s State) Old(w *i18n.Words) string {
	if len(s.Behind) == 0 {
		return ""
	}
	return w.Say("torch.no.old-box", "boxes", oldBoxes(w, s.Behind))
}

// Head says what a matter is about, to a person or to nobody in particular.
func (m Matter) Head(w *i18n.Words, to ident.AccountID) string {
	keys := map[Kind][3]string{ // to anybody, to the new keeper, to the old one
		Hand:    {"torch.head.hand", "torch.head.hand.to", "torch.head.hand.from"},
		Regain:  {"torch.head.regain", "torch.head.regain.to"},
		Inherit: {"torch.head.inherit", "torch.head.inherit.to", "torch.head.inherit.from"},
	}[m.Kind]
	key := keys[0]
	switch to {
	case m.To.ID:
		key = keys[1]
	case m.From.ID:
		key = keys[2]
	}
	return i18n.Capital(w.Say(key, "from", m.From.Name, "to", m.To.Name, "place", Places(w, m.Boxes)))
}

// Waits says what a matter waits for; dates are told in now's location.
func (m Matter) Waits(w *i18n.Words, to ident.AccountID, now time.Time) string {
	switch {
	case m.Kind == Inherit && to == m.From.ID:
		return w.Say("torch.waits.alive")
	case m.Needs == 0 && now.After(m.Due.Add(24*time.Hour)):
		return w.Say("torch.waits.late", "from", m.From.Name)
	case m.Needs == 0:
		return w.Say("torch.waits.day", "date", w.LongDate(m.Due.In(now.Location())), "from", m.From.Name)
	case m.Asks(to):
		return w.Say("torch.waits.you")
	case len(m.Asked) == 0:
		return w.Say("torch.waits.wordless")
	case len(m.Asked) > m.Needs:
		return w.Say("torch.waits.some", "n", m.Needs, "names", Names(w, m.Asked))
	}
	return w.Say("torch.waits.all", "names", Names(w, m.Asked))
}

// Say tells others whether a keeper can sign.
func (k Keeper) Say(w *i18n.Words) string {
	if k.Word.Step == Counts {
		return w.Say("torch.can")
	}
	return w.Say("torch.cannot")
}

// Say tells how an inheritance ended, to a person.
func (o Outcome) Say(w *i18n.Words, to ident.AccountID) (head, text string) {
	about := []any{"from", o.From.Name, "to", o.To.Name, "by", o.By.Name, "place", w.Place(o.Box, o.House)}
	keys := [2]string{"torch.ended", "torch.ended.by"}
	switch {
	case o.By.ID == "" && to == o.To.ID:
		keys = [2]string{"torch.inherited.to", "torch.inherited.text"}
	case o.By.ID == "":
		keys = [2]string{"torch.inherited", "torch.inherited.text"}
	case o.By == o.From && to == o.From.ID:
		keys = [2]string{"torch.ended.from", "torch.ended.from.text"}
	case o.By == o.From:
		keys[1] = "torch.ended.alive"
	case o.By == o.To:
		keys[1] = "torch.ended.heir"
	}
	return i18n.Capital(w.Say(keys[0], about...)), i18n.Capital(w.Say(keys[1], about...))
}
