package handover

import (
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// FormatUserNames formats the names of users as a list in a sentence.
func FormatUserNames(w *i18n.Translator, users []User) string {
	var names []string
	for _, p := range users {
		names = append(names, p.Name)
	}
	return w.JoinList(names)
}

// FormatBoxes formats boxes and their houses as a list in a sentence.
func FormatBoxes(w *i18n.Translator, boxes []Box) string {
	var places []string
	for _, b := range boxes {
		places = append(places, w.FormatBoxAndHouse(b.Name, b.HouseName))
	}
	return w.JoinList(places)
}

func formatOutdatedBoxes(w *i18n.Translator, boxes []Box) string {
	var list []string
	for _, b := range boxes {
		list = append(list, w.Translate("handover.old.box", "place", w.FormatBoxAndHouse(b.Name, b.HouseName), "keeper", b.Keeper.Name))
	}
	return w.JoinList(list)
}

// DescribeOutdatedBoxes says whose boxes must be updated first. It returns "" if there are none.
func (s State) DescribeOutdatedBoxes(w *i18n.Translator) string {
	if len(s.OutdatedBoxes) == 0 {
		return ""
	}
	return w.Translate("handover.no.old-box", "boxes", formatOutdatedBoxes(w, s.OutdatedBoxes))
}

// Heading returns a heading for a pending change of keeper. The argument to is the account of the
// reader. The old and the new keeper are addressed directly, and any other reader gets a neutral
// heading.
func (t PendingTransfer) Heading(w *i18n.Translator, to ident.AccountID) string {
	keys := map[TransferKind][3]string{ // for any reader, for the new keeper, for the old keeper
		KindHandover:    {"handover.head.hand", "handover.head.hand.to", "handover.head.hand.from"},
		KindRekey:       {"handover.head.regain", "handover.head.regain.to"},
		KindInheritance: {"handover.head.inherit", "handover.head.inherit.to", "handover.head.inherit.from"},
	}[t.Kind]
	key := keys[0]
	switch to {
	case t.NewKeeper.ID:
		key = keys[1]
	case t.OldKeeper.ID:
		key = keys[2]
	}
	return i18n.Capitalize(w.Translate(key, "from", t.OldKeeper.Name, "to", t.NewKeeper.Name, "place", FormatBoxes(w, t.Boxes)))
}

// DescribeProgress tells the reader, whose account is to, what a pending change of keeper is
// waiting for. Dates are shown in the time zone of now.
func (t PendingTransfer) DescribeProgress(w *i18n.Translator, to ident.AccountID, now time.Time) string {
	switch {
	case t.Kind == KindInheritance && to == t.OldKeeper.ID:
		return w.Translate("handover.waits.alive")
	case t.SignaturesNeeded == 0 && now.After(t.InheritanceDueAt.Add(24*time.Hour)):
		return w.Translate("handover.waits.late", "from", t.OldKeeper.Name)
	case t.SignaturesNeeded == 0:
		return w.Translate("handover.waits.day", "date", w.FormatLongDate(t.InheritanceDueAt.In(now.Location())), "from", t.OldKeeper.Name)
	case t.NeedsSignatureFrom(to):
		return w.Translate("handover.waits.you")
	case len(t.PendingSigners) == 0:
		return w.Translate("handover.waits.wordless")
	case len(t.PendingSigners) > t.SignaturesNeeded:
		return w.Translate("handover.waits.some", "n", t.SignaturesNeeded, "names", FormatUserNames(w, t.PendingSigners))
	}
	return w.Translate("handover.waits.all", "names", FormatUserNames(w, t.PendingSigners))
}

// DescribeKeyStatus returns a sentence, meant for other users, that says whether the keeper has a
// valid key for signing membership changes.
func (k Keeper) DescribeKeyStatus(w *i18n.Translator) string {
	if k.KeyStatus.Step == StepKeyValid {
		return w.Translate("handover.can")
	}
	return w.Translate("handover.cannot")
}

// Describe returns a heading and a text that say how a claim to inherit a dead keeper's boxes
// ended. The argument to is the account of the reader.
func (o InheritanceOutcome) Describe(w *i18n.Translator, to ident.AccountID) (head, text string) {
	args := []any{"from", o.From.Name, "to", o.To.Name, "by", o.By.Name, "place", w.FormatBoxAndHouse(o.Box, o.House)}
	keys := [2]string{"handover.ended", "handover.ended.by"}
	switch {
	case o.By.ID == "" && to == o.To.ID:
		keys = [2]string{"handover.inherited.to", "handover.inherited.text"}
	case o.By.ID == "":
		keys = [2]string{"handover.inherited", "handover.inherited.text"}
	case o.By == o.From && to == o.From.ID:
		keys = [2]string{"handover.ended.from", "handover.ended.from.text"}
	case o.By == o.From:
		keys[1] = "handover.ended.alive"
	case o.By == o.To:
		keys[1] = "handover.ended.heir"
	}
	return i18n.Capitalize(w.Translate(keys[0], args...)), i18n.Capitalize(w.Translate(keys[1], args...))
}
