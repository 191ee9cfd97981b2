package status

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// The codes of rows that this package writes, and of those of the directory that
// it looks for. They are stored and never change.
const (
	whatAway  = "house-away"   // house, since
	whatBack  = "house-back"   // house, since
	whatWhole = "copies-whole" // houses

	whatChecked  = "box-checked"     // house, box, bytes, bad, lists, left
	whatUpdated  = "box-updated"     // box, house, release
	whatFellBack = "box-update-back" // box, house, release, pause in hours
	whatKey      = "key-mended"      // box, house
	whatHung     = "box-hung"        // box, house

	whatAdmitted = "box-admitted"
	whatRetired  = "box-retired"
	whatGone     = "box-gone"
	whatStolen   = "box-stolen"
	whatParted   = "box-parted"
	whatTaken    = "box-taken-over"
	whatGoesOn   = "space-goes-on"
)

// Line is one row of the diary, in words.
type Line struct {
	Time time.Time `json:"time"`
	// Day is "Today", "Yesterday", "Tuesday" or "12 Nov".
	Day string `json:"day"`
	// House is the one that it is about; it may be empty.
	House string `json:"house,omitempty"`
	What  string `json:"what"`
	// Lost says whether anything was lost; empty where nothing could be.
	Lost string `json:"lost,omitempty"`
}

// Diary returns the newest lines that everybody may read, at most limit, the newest first.
func (w *Watch) Diary(in *i18n.Words, limit int) ([]Line, error) {
	return w.DiaryFor("", in, limit)
}

// DiaryFor is Diary with the lines that are for one person alone: those that name their files.
func (w *Watch) DiaryFor(reader ident.AccountID, in *i18n.Words, limit int) (lines []Line, err error) {
	now := w.cfg.Now()
	err = w.cfg.Node.Directory(func(v circlestate.View) error {
		for _, e := range toldOnce(v.Diary(circlestate.MaxDiary)) {
			if r, ok := e.Named(); ok && r.Whose != reader {
				continue
			}
			if l, ok := e.Loss(); ok && l.Whose != reader {
				continue
			}
			if n, ok := e.Numbered(); ok && n.Whose != reader {
				continue
			}
			if line, ok := Tell(in, inFull(v, e), now); ok && len(lines) < limit {
				lines = append(lines, line)
			}
		}
		return nil
	})
	return lines, err
}

// takeoverFor is how long after a takeover its spaces go on, one by one.
const takeoverFor = time.Hour

// toldOnce leaves out that spaces go on where it is said already that the circle does; rows
// are the newest first.
func toldOnce(rows []circlestate.Entry) (list []circlestate.Entry) {
	for i, e := range rows {
		said := func(older circlestate.Entry) bool {
			return (older.What == whatTaken || older.What == "circle-refounded") && e.Time-older.Time < takeoverFor.Milliseconds()
		}
		if e.What != whatGoesOn || !slices.ContainsFunc(rows[i:], said) {
			list = append(list, e)
		}
	}
	return list
}

// inFull is a row in which people are called as their friends call them, as far as they
// still have an account; it is stored with the names by which they log in.
func inFull(v circlestate.View, e circlestate.Entry) circlestate.Entry {
	var people []string
	switch e.What {
	case "account-added", "password-reset", "passkey-added", "app-password-revoked", "review-needed":
		people = []string{"name"}
	case whatGoesOn:
		people = []string{"space"}
		if s, ok := v.SpaceByName(e.About["space"]); ok && v.IsAlbum(s) { // its name is by chance, and its title not everybody's
			owner, _ := v.Account(s.Owner)
			e.About = maps.Clone(e.About)
			e.About["space"] = owner.Name
		}
	case "box-kept", "box-handed-on", "box-rekeyed", "box-inherited", "heir-named", "heir-dropped", "review-kept", "review-revoked":
		people = []string{"keeper", "name"}
	}
	for _, who := range people {
		if a, ok := v.AccountByName(e.About[who]); ok && a.FullName != "" {
			e.About = maps.Clone(e.About)
			e.About[who] = a.FullName
		}
	}
	return e
}

// Tell puts a row into words, "diary.CODE" and "diary.CODE.lost"; false for a row of a
// newer version.
func Tell(w *i18n.Words, e circlestate.Entry, now time.Time) (Line, bool) {
	key := "diary." + e.What
	switch a := e.About; {
	case e.What == whatGone && a["replacement"] != "":
		key += ".replaced"
	case e.What == "password-reset" && a["by"] != "":
		key += ".helped"
	case e.What == whatDrill && a["good"] != "yes":
		key += ".bad"
	case e.What == whatChecked && amount(a["left"]) > 0:
		key += ".left"
	case e.What == whatChecked && amount(a["lists"]) > 0:
		key += ".lists"
	case e.What == whatFellBack && amount(a["pause"]) > 0:
		key += ".again"
	}
	if l, ok := e.Loss(); ok {
		key += lossKey(l)
	}
	if !w.Has(key) {
		return Line{}, false
	}
	pairs := diaryPairs(w, e, now)
	t := time.UnixMilli(e.Time).In(now.Location())
	line := Line{Time: t, Day: w.Day(t, now), House: e.About["house"], What: i18n.Capital(w.Say(key, pairs...))}
	if lost := key + ".lost"; w.Has(lost) {
		line.Lost = w.Say(lost, pairs...)
	}
	return line, true
}

// diaryPairs are what the words of a row may name: what it is about, and what is made of that.
func diaryPairs(w *i18n.Words, e circlestate.Entry, now time.Time) (pairs []any) {
	if r, ok := e.Named(); ok {
		return []any{"names", w.Names(r.Names, r.More)}
	}
	if l, ok := e.Loss(); ok {
		return []any{"names", w.Names(l.Paths, l.More)}
	}
	if n, ok := e.Numbered(); ok {
		return []any{"names", w.Names(n.Paths, n.More)}
	}
	a := e.About
	at := time.UnixMilli(e.Time)
	since := number(a["since"], at)
	for k, v := range a {
		switch k {
		case "kind":
			if key := "credential." + v; w.Has(key) {
				pairs = append(pairs, "credential", w.Say(key, "name", a["name"]))
			}
		case "since", "houses", "bytes", "bad", "lists", "left", "pause":
		default:
			pairs = append(pairs, k, v)
		}
	}
	read, _ := strconv.ParseInt(a["bytes"], 10, 64) // a text that is no number counts as none
	found := foundWords(w, Check{Bad: amount(a["bad"]), BadLists: amount(a["lists"]), Left: amount(a["left"])})
	return append(pairs, "since", w.When(since, now), "away", w.Span(at.Sub(since)), "houses", w.Count(amount(a["houses"]), "house"),
		"read", w.Bytes(read), "found", found, "pause", w.Span(time.Duration(amount(a["pause"]))*time.Hour))
}

// number reads a time in milliseconds, or takes the other.
func number(s string, other time.Time) time.Time {
	ms, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return other
	}
	return time.UnixMilli(ms)
}

func amount(s string) int {
	n, _ := strconv.Atoi(s) // a text that is no number counts as none
	return n
}
