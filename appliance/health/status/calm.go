package status

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/i18n"
)

// Egg is how the answer to "is everything safe?" looks before anybody reads it.
type Egg string

// The eggs.
const (
	WholeEgg  Egg = "whole"  // two houses or more have everything
	DashedEgg Egg = "dashed" // one house has everything, or nobody knows just now
	RedEgg    Egg = "red"    // the last copy of several, or a loss
)

// Verdict is the same as programs read it.
func (e Egg) Verdict() Verdict {
	switch e {
	case WholeEgg:
		return Yes
	case RedEgg:
		return No
	}
	return NotYet
}

// Todo names the one thing that a reader of the calm line can do. The texts never change.
type Todo string

// What can be done.
const (
	DoNothing  Todo = ""
	DoInvite   Todo = "invite"    // a friend's box
	DoHelp     Todo = "help"      // the last copy is left
	DoSeeLost  Todo = "see-lost"  // which files are lost
	DoMakeRoom Todo = "make-room" // this house is full
)

// Calm is the calm line: how somebody's files are kept, and at most one small note beside it.
type Calm struct {
	Egg  Egg    `json:"egg"`
	Text string `json:"text"`
	Note string `json:"note,omitempty"`
	Do   Todo   `json:"do,omitempty"`
	// houses counts those that have everything.
	houses int
}

// LeadsTo reports whether the line says what a fault says, and has a button that leads to it.
func (c Calm) LeadsTo(f Fault) bool {
	return slices.Contains(map[Todo][]Code{
		DoHelp:     {CodeOneHouse, CodeLastNotice, CodeLastCopy, CodeLastRoom},
		DoSeeLost:  {CodeBytesMissing, CodeNoCopy, CodeListLoss},
		DoMakeRoom: {CodeDiskFull},
	}[c.Do], f.Code)
}

// Kept is all that the calm line is made of: how the files of one person are kept.
type Kept struct {
	Now    time.Time
	Houses []Keeping
	Wanted int // copies
	// Lost counts the files that no house has the bytes of, though all were asked; Some: nobody counted.
	Lost int
	// LostPhotos: all of them are pictures.
	LostPhotos bool
	// ListDamaged: not all of the list of the files can be read, and no other house has it.
	ListDamaged bool
	// Nowhere: no house has them any more. Last is the only one that will keep them. Crowded: no second one has room.
	Nowhere, Crowded bool
	Last             string
	// NoRoom are the houses that have no room for a copy, Helpers their keepers.
	NoRoom  []string
	Helpers string
	// Going is the last of the copies under notice, zero when there is none. Staying are the willing houses. Ending: no copy stays.
	Going   Going
	Staying []string
	Ending  bool
	// Waking: this box has just started, there are others, and it heard none.
	Waking bool
	// Unsent counts the acknowledged changes that only one house has.
	Unsent int
	// Unconfirmed is set when no leader has compared the copies lately, so that a house that
	// answers may lack what the others acknowledged.
	Unconfirmed bool
	Full        bool // nothing can be added at this house
	// Lone: the circle has no other house. Keeper: whoever reads this keeps a box, and can invite one.
	Lone, Keeper bool
}

// Some stands for a number of files that nobody counted.
const Some = -1

// Keeping is how one house keeps them.
type Keeping struct {
	House string
	Here  bool      // this box stands there
	Had   time.Time // when it had everything last; zero: never yet
	Gone  bool      // there is no copy any more, or none that can become whole
	Away  time.Time // silent since then; zero: in reach
	// Done is how much of a first copy is there, in per cent, Left how long the rest takes; zero: not known.
	Done int
	Left time.Duration
}

// The bounds of the calm line.
const (
	// countsFor is how long a house that answers still counts after it last had everything. It
	// covers writes in flight. With recordEvery it stays below the 30 s that the manual promises.
	countsFor = 10 * time.Second
	askAfter  = 24 * time.Hour     // people are asked to look after an offline house
	lostAfter = 7 * 24 * time.Hour // an offline house counts as gone
	awayBrief = 5 * time.Minute    // a shorter silence is in the line, but is not shown as a fault
)

// counts reports whether the house answers and holds everything that was acknowledged.
func (h Keeping) counts(now time.Time) bool {
	// mutant: an offline house counts as a backup
	return !h.Gone && h.Away.IsZero() && !h.Had.IsZero() && now.Sub(h.Had).Abs() < countsFor
}

// dead: what it had will hardly come back.
func (h Keeping) dead(now time.Time) bool {
	return h.Gone || !h.Away.IsZero() && now.Sub(h.Away) >= lostAfter
}

// sorted are the houses, by what the line asks.
type sorted struct {
	whole   []Keeping // they count
	had     []Keeping // had everything once, and count no more
	dead    int       // of those
	growing []Keeping // in reach, with a part
	away    []Keeping // offline
}

func (k Kept) sort() (s sorted) {
	for _, h := range k.Houses {
		switch counts := h.counts(k.Now); {
		case counts:
			s.whole = append(s.whole, h)
		case !h.Had.IsZero():
			s.had = append(s.had, h)
			if h.dead(k.Now) {
				s.dead++
			}
		}
		switch {
		case h.Gone:
		case !h.Away.IsZero():
			s.away = append(s.away, h)
		case !h.counts(k.Now):
			s.growing = append(s.growing, h)
		}
	}
	return s
}

// Calm says how safe the files are. It is the one rule for that: the first row that fits is
// said, and nothing but these facts changes it. all is what people call the files: "All yours".
func (k Kept) Calm(w *i18n.Words, all string) Calm {
	c := k.row(w, all)
	if k.Full && (c.Egg == WholeEgg || c.Egg == DashedEgg && c.Note == "") {
		c.Note, c.Do = w.Say("calm.full"), DoMakeRoom
	}
	c = k.noRoom(w, c)
	if k.Unsent > 0 && c.Egg == DashedEgg && c.houses < 2 && !k.Lone && !k.Crowded {
		c.Note = strings.TrimSpace(c.Note + " " + w.Say("calm.unsent", "n", k.Unsent))
	}
	return c
}

// row is the first that fits.
func (k Kept) row(w *i18n.Words, all string) Calm {
	s := k.sort()
	n := len(s.whole)
	line := func(egg Egg, key string, pairs ...any) Calm {
		return Calm{Egg: egg, houses: n, Text: i18n.Capital(w.Say(key, append(pairs, "all", all)...))}
	}
	switch {
	case k.Nowhere:
		c := line(RedEgg, "calm.nowhere")
		c.Do, c.houses = DoSeeLost, 0
		return c
	case k.Lost != 0:
		c := line(RedEgg, "calm.lost", "n", k.Lost)
		if k.Lost == Some {
			c = line(RedEgg, "calm.lost.some")
		} else if k.LostPhotos {
			c = line(RedEgg, "calm.lost.photos", "n", k.Lost)
		}
		c.Do = DoSeeLost
		return c
	case k.ListDamaged:
		c := line(RedEgg, "calm.lost.perhaps")
		c.Do = DoSeeLost
		return c
	case k.Ending && !k.Going.Until.IsZero():
		c := line(RedEgg, k.endingLine(), "date", w.Date(k.Going.Until))
		c.Do = DoHelp
		return c
	case k.Last != "" || k.Crowded && n == 1 && k.Wanted > 1:
		if k.Last == "" {
			k.Last = s.whole[0].House
		}
		c := line(RedEgg, "calm.last", "house", k.Last)
		c.Do = DoHelp
		return c
	case k.Crowded && n == 0:
		c := line(DashedEgg, "calm.crowded")
		c.Do = DoMakeRoom
		return c
	case k.Waking && len(k.lastKnown()) > 1:
		last := k.lastKnown()
		return line(DashedEgg, "calm.waking", "n", len(last), "at", w.When(newestOf(last), k.Now)).
			with(strings.TrimSpace(k.offlineNote(w, s) + " " + w.Say("calm.waking.note")))
	case n == 1 && k.Wanted > 1 && len(s.had) > 0 && s.dead == len(s.had):
		c := line(RedEgg, "calm.last", "house", s.whole[0].House)
		if c.Do = DoHelp; !k.Keeper {
			c.Note, c.Do = w.Say("calm.last.ask"), DoNothing
		}
		return c
	case n == 1 && len(s.had) > 0 && len(s.away) > 0 && len(s.growing) == 0:
		return line(DashedEgg, "calm.now", "where", where(w, s.whole[0])).with(k.offlineNote(w, s))
	case k.Unconfirmed:
		return line(DashedEgg, "calm.unknown").with(k.offlineNote(w, s))
	case n == 1 && len(s.growing) > 0:
		return line(DashedEgg, "calm.growing", "where", where(w, s.whole[0]), "house", s.growing[0].House).with(strings.TrimSpace(k.growing(w, s) + " " + k.offlineNote(w, s)))
	case n == 1 && len(s.away) > 0: // it went away before it had everything
		return line(DashedEgg, "calm.growing", "where", where(w, s.whole[0]), "house", s.away[0].House).with(k.offlineNote(w, s))
	case n == 1 && len(k.Houses) == 1 && k.Lone && k.Keeper && k.Wanted > 1:
		c := line(DashedEgg, "calm.alone", "where", where(w, s.whole[0]))
		c.Do = DoInvite
		return c
	case n == 1:
		return line(DashedEgg, "calm.one", "where", where(w, s.whole[0]))
	case n > 1 && k.Unsent > 0:
		return line(DashedEgg, "calm.new", "n", k.Unsent, "houses", w.Count(n, "house")).with(k.offlineNote(w, s))
	case n > 1:
		return line(WholeEgg, "calm.safe", "n", n).with(k.beside(w, s))
	case len(s.growing) > 1 && len(s.had) > 0:
		return line(DashedEgg, "calm.copying").with(k.offlineNote(w, s))
	}
	return line(DashedEgg, "calm.unknown").with(k.offlineNote(w, s))
}

// offlineNote names the houses that are offline, if there are any.
func (k Kept) offlineNote(w *i18n.Words, s sorted) string {
	note := k.away(w, s.away)
	if long, _ := split(s.away, func(h Keeping) bool { return k.Now.Sub(h.Away) >= askAfter }); len(long) > 0 {
		note += " " + w.Say("calm.away.ask", "n", len(long))
	}
	return note
}

// beside is the small note beside a whole egg; most of the time there is none.
func (k Kept) beside(w *i18n.Words, s sorted) string {
	switch {
	case k.goingNote(w) != "":
		return strings.TrimSpace(k.goingNote(w) + " " + k.offlineNote(w, s))
	case len(s.away) > 0:
		return k.offlineNote(w, s)
	case len(s.whole) == 2 && k.Wanted > 2 && len(s.growing) > 0:
		return w.Say("calm.third")
	case len(s.whole) < k.Wanted && len(s.growing) > 0:
		return w.Say("calm.more")
	}
	return ""
}

func (c Calm) with(note string) Calm {
	c.Note = note
	return c
}

// lastKnown are the houses that had everything when this box heard of others last.
func (k Kept) lastKnown() (list []Keeping) {
	heard := time.Time{}
	for _, h := range k.Houses {
		if !h.Here && h.Had.After(heard) {
			heard = h.Had
		}
	}
	for _, h := range k.Houses {
		if !h.Gone && !h.Had.IsZero() && heard.Sub(h.Had) < countsFor {
			list = append(list, h)
		}
	}
	return list
}

// newestOf is when the others were heard last.
func newestOf(list []Keeping) (t time.Time) {
	for _, h := range list {
		if !h.Here && h.Had.After(t) {
			t = h.Had
		}
	}
	return t
}

// away says who is away since when; of several the longest absence is told.
func (k Kept) away(w *i18n.Words, list []Keeping) string {
	var names []string
	since := k.Now
	for _, h := range list {
		names = append(names, h.House)
		if h.Away.Before(since) {
			since = h.Away
		}
	}
	if len(names) == 0 {
		return ""
	}
	return w.Say("calm.away", "n", len(names), "houses", w.List(names), "since", w.When(since, k.Now))
}

// growing says how far the next copy is.
func (k Kept) growing(w *i18n.Words, s sorted) string {
	if len(s.growing) == 0 || s.growing[0].Done == 0 {
		return ""
	}
	h := s.growing[0]
	if h.Left == 0 {
		return w.Say("calm.done", "percent", h.Done, "house", h.House)
	}
	return w.Say("calm.done.left", "percent", h.Done, "house", h.House, "left", w.Span(h.Left))
}

// where is "here", or the name of the house.
func where(w *i18n.Words, h Keeping) string {
	if h.Here {
		return w.Say("calm.here")
	}
	return w.Say("calm.at", "house", h.House)
}

func split(list []Keeping, rule func(Keeping) bool) (yes, no []Keeping) {
	for _, h := range list {
		if rule(h) {
			yes = append(yes, h)
		} else {
			no = append(no, h)
		}
	}
	return yes, no
}
