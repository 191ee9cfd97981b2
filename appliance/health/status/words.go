package status

import (
	"time"

	"redhen/appliance/i18n"
)

// When tells a moment in English; see words.Words.
func When(t, now time.Time) string { return i18n.English().When(t, now) }

// Bytes tells an amount of room in English: "4.2 GB".
func Bytes(n int64) string { return i18n.English().Bytes(n) }

func reachedWords(w *i18n.Words, r Reached, now time.Time) string {
	switch r.How {
	case Here:
		return w.Say("reached.here")
	case Direct:
		return w.Say("reached.direct")
	case Through:
		return w.Say("reached.through", "via", orElse(r.Via, w.Say("another-house")))
	case Unknown:
		return w.Say("reached.heard")
	}
	if r.Since.IsZero() {
		return w.Say("reached.not-since-start")
	}
	return w.Say("reached.not-since", "since", w.When(r.Since, now))
}

func orElse(s, other string) string {
	if s == "" {
		return other
	}
	return s
}

// titleWords names a space that has no title of its own.
func titleWords(w *i18n.Words, name string) string {
	if name == "" {
		return w.Say("space.records")
	}
	return w.Say("space.files", "name", name)
}

// spacesWords names several spaces; a long list is cut.
func spacesWords(w *i18n.Words, spaces []Space) string {
	var titles []string
	for _, s := range spaces {
		titles = append(titles, s.Title)
	}
	return shortList(w, titles, "space")
}

// shortList names three things at most, and counts the rest.
func shortList(w *i18n.Words, names []string, noun string) string {
	if names = once(names); len(names) > 3 {
		names = append(names[:2:2], w.Count(len(names)-2, noun))
	}
	return w.List(names)
}

// once returns each name once: the albums of a person share theirs.
func once(names []string) (list []string) {
	seen := map[string]bool{}
	for _, name := range names {
		if !seen[name] {
			seen[name], list = true, append(list, name)
		}
	}
	return list
}

func spaceWords(w *i18n.Words, s Space) string {
	title := i18n.Capital(s.Title)
	switch {
	case s.Lost:
		return w.Say("space.lost", "title", title)
	case s.Last != "" && !s.Known:
		return w.Say("space.last", "title", title, "house", s.Last)
	case s.Apart:
		return w.Say("space.apart", "title", title)
	case !s.Known:
		return w.Say("space.unknown", "title", title)
	case len(s.Houses) == 0:
		return w.Say("space.nowhere", "title", title)
	}
	where := w.Say("space.complete", "title", title, "n", len(s.Houses), "houses", w.List(s.Houses))
	for _, l := range s.Late {
		where += " " + lateWords(w, l)
	}
	if s.Waiting > 0 && s.Crowded() {
		where += " " + w.Say("kept.no-room", "n", s.Waiting)
	} else if s.Waiting > 0 {
		where += " " + w.Say("space.waiting", "n", s.Waiting)
	}
	return where
}

func lateWords(w *i18n.Words, l Late) string {
	switch {
	case l.Away:
		return w.Say("space.late.away", "house", l.House)
	case l.Full:
		return w.Say("space.late.full", "house", l.House)
	case l.Behind == 0 && !l.Bytes:
		return w.Say("space.late.unchecked", "house", l.House)
	case l.Behind > 0:
		return w.Say("space.late.behind", "house", l.House, "n", l.Behind)
	}
	return w.Say("space.late.bytes", "house", l.House)
}
