package status

import (
	"fmt"
	"slices"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode"
)

// Bounds of the rules.
const (
	// clockSkew is how far clocks may be apart; an answer takes 2 s at most.
	clockSkew = 2 * time.Minute
	// settleIn is how long after a start missing bytes are not yet told: they are being counted.
	settleIn = 5 * time.Minute
	// A disk is full below FullBytes, and nearly so below a tenth or lowBytes, whatever is less.
	lowBytes = 10 << 30
)

// one is the only finding, about pairs of names and texts.
func one(pairs ...string) []finding { return []finding{about(pairs...)} }

func about(pairs ...string) finding {
	f := finding{about: map[string]string{}}
	for i := 0; i+1 < len(pairs); i += 2 {
		f.about[pairs[i]] = pairs[i+1]
	}
	return f
}

// aboutBox is a finding about a box: box, house, keeper, and further pairs.
func (s *scene) aboutBox(id ident.BoxID, pairs ...string) finding {
	b, ok := s.tally.boxes[id]
	if !ok {
		b.Name = s.Words.Say("a-box")
	}
	keeper := s.Words.Say("keeper-of", "box", b.Name)
	if b.Keeper != "" {
		keeper = s.Words.Say("keeper-who", "keeper", b.Keeper, "box", b.Name)
	}
	return about(append([]string{"box", b.Name, "house", s.tally.houseName(b.House), "keeper", keeper}, pairs...)...)
}

// which are the spaces of the report that a rule is about.
func (s *scene) which(rule func(Space) bool) (list []Space) {
	for _, sp := range s.report.Spaces {
		if rule(sp) {
			list = append(list, sp)
		}
	}
	return list
}

func (s *scene) several() bool { return len(s.Circle.Houses) > 1 }

// alone reports whether this house reaches no other.
func (s *scene) alone() bool {
	return s.several() && len(s.tally.awayHouses()) == len(s.Circle.Houses)-1
}

func findAlone(s *scene) []finding {
	if !s.alone() {
		return nil
	}
	f := about("house", s.report.House)
	f.since = s.lastLost()
	return []finding{f}
}

// lastLost is when the last of the houses that are away went, zero while none is.
func (s *scene) lastLost() (t time.Time) {
	for _, h := range s.report.Houses {
		if since := s.tally.awaySince(h); h.Reached.How == Away && since.After(t) {
			t = since
		}
	}
	return t
}

func findAway(s *scene) (list []finding) {
	for _, h := range s.report.Houses {
		if _, long := s.longAway(h); h.Reached.How != Away || long {
			continue
		}
		var keepers []string
		for _, b := range h.Boxes {
			if b.Keeper != "" && !slices.Contains(keepers, b.Keeper) {
				keepers = append(keepers, b.Keeper)
			}
		}
		since := s.Words.Say("brief.start")
		if !h.Reached.Since.IsZero() {
			since = s.Words.When(h.Reached.Since, s.Now)
		}
		help := s.Words.Say("whoever-lives-there")
		if len(keepers) > 0 {
			help = s.Words.Say("keepers-or", "keepers", s.Words.List(keepers), "house", h.Name)
		}
		f := about("house", h.Name, "since", since, "keepers", help)
		f.since = h.Reached.Since
		if slices.ContainsFunc(h.Boxes, s.hasNotFollowed) {
			f.variant = "split"
		}
		list = append(list, f)
	}
	return list
}

// hasNotFollowed reports whether a box was to come along after a split, and has not been seen in the new circle.
func (s *scene) hasNotFollowed(b Box) bool {
	return s.tally.boxes[b.ID].CameAlong && slices.ContainsFunc(s.tally.members(ident.CircleShard), func(m raftnode.MemberStatus) bool {
		return m.Box == b.ID && s.Past.copies[copyKey{ident.CircleShard, m.Replica}].Had == 0
	})
}

func findOneHouse(s *scene) []finding {
	if s.several() {
		return nil
	}
	return one("house", orElse(s.report.House, s.Words.Say("this-one")))
}

func findFewHouses(s *scene) []finding {
	wanted := 0
	for _, sp := range s.report.Spaces {
		if sp.Lost || len(sp.Unwilling)+len(sp.Full) > 0 {
			return nil // not even each house has a copy, and that is told
		}
		wanted = max(wanted, sp.Wanted)
	}
	if !s.several() || wanted <= len(s.Circle.Houses) {
		return nil
	}
	return one("copies", s.Words.Number(wanted), "houses", s.Words.Number(len(s.Circle.Houses)))
}

func findApart(s *scene) []finding {
	if list := s.which(func(sp Space) bool { return sp.Apart && !s.stranded(sp) }); len(list) > 0 && !s.alone() {
		away := ""
		if names := s.tally.awayHouses(); len(names) > 0 {
			away = s.Words.Say("which-are", "names", s.Words.List(names))
		}
		f := about("spaces", spacesWords(s.Words, list), "away", away)
		f.since = s.lastLost()
		return []finding{f}
	}
	return nil
}

func findWaiting(s *scene) []finding {
	list := s.which(func(sp Space) bool { return sp.Waiting > 0 && !sp.Crowded() && !sp.Lost })
	if len(list) == 0 {
		return nil
	}
	n := 0
	for _, sp := range list {
		n += sp.Waiting
	}
	return one("spaces", s.Words.Say("of-is", "n", n, "spaces", spacesWords(s.Words, list)), "changes", s.Words.Count(n, "change"))
}

// findGrowing tells of copies that houses in reach do not have yet.
func findGrowing(s *scene) []finding {
	var where, details []string
	list := s.which(func(sp Space) bool {
		if _, missing := s.missing(sp); missing || !sp.Known {
			return false
		}
		begun, grows := without(sp.Houses, slices.Concat(sp.Unwilling, sp.Full)), false
		for _, l := range sp.Late {
			if l.Full || slices.Contains(sp.Unwilling, l.House) {
				continue
			}
			if begun = append(begun, l.House); l.Away || l.Behind == 0 && !l.Bytes {
				continue // it is told as a house that is away, or is only being compared
			}
			grows = true
			if !slices.Contains(where, l.House) {
				where = append(where, l.House)
			}
			details = append(details, fmt.Sprintf("%s at %s: %d behind, bytes missing: %v", sp.Title, l.Box, l.Behind, l.Bytes))
		}
		next := without(s.tally.hosts[sp.ID].willing, slices.Concat(begun, sp.Full, s.tally.awayHouses()))
		return grows || len(begun) < sp.Possible && len(next) > 0
	})
	if len(list) == 0 {
		return nil
	}
	text := ""
	if slices.SortFunc(where, collation.Compare); len(where) > 0 {
		text = " " + s.Words.Say("at-houses", "houses", s.Words.List(where))
	}
	f := about("spaces", spacesWords(s.Words, list), "where", text)
	f.details = details
	return []finding{f}
}

// findFresh tells of copies that are there and have no say yet. Those that are still
// being made, or away, are told otherwise.
func findFresh(s *scene) []finding {
	list := s.which(func(sp Space) bool {
		return sp.Known && sp.Deciding < sp.Deciders && len(sp.Late) == 0
	})
	if len(list) == 0 {
		return nil
	}
	return one("spaces", spacesWords(s.Words, list))
}

func findUnheard(s *scene) []finding {
	if list := s.which(func(sp Space) bool { return !sp.Known && !sp.Apart && !s.stranded(sp) }); len(list) > 0 && !s.alone() {
		return one("spaces", spacesWords(s.Words, list))
	}
	return nil
}

// stranded reports whether it is told that no copy of a space is in reach.
func (s *scene) stranded(sp Space) bool {
	return sp.Lost || sp.Last != "" && s.tally.hosts[sp.ID].elsewhere
}

// missing reports whether bytes of a space are at no house in reach. That none of them is complete
// does not say so: each may lack something else. It shows when none gets anything any more.
func (s *scene) missing(sp Space) (stuckness, bool) {
	k, ok := s.Past.stuck[sp.ID]
	return k, ok && s.Now.Sub(s.Started) >= settleIn && s.Now.Sub(milli(k.since)) >= missingAfter
}

func findBytesMissing(s *scene) []finding {
	broken := s.alike(func(sp Space, _ hosts) (string, []string) {
		if len(s.Broken[sp.ID]) == 0 {
			return "", nil
		}
		return "only", []string{}
	})
	if len(broken) > 0 {
		return broken
	}
	list := s.which(func(sp Space) bool {
		_, missing := s.missing(sp)
		return missing
	})
	if len(list) == 0 {
		return nil
	}
	lost, since := s.Words.Say("bytes-missing.perhaps"), time.Time{}
	if names := s.tally.awayHouses(); len(names) > 0 {
		lost, since = s.Words.Say("bytes-missing.away", "names", s.Words.Say("away-now", "names", s.Words.List(names))), s.lastLost()
	} else if k, _ := s.missing(list[0]); k.lost(s.Now) {
		lost, since = s.Words.Say("bytes-missing.here"), milli(k.since)
	}
	f := about("spaces", spacesWords(s.Words, list), "lost", lost)
	f.since = since
	return []finding{f}
}

func findPetitions(s *scene) (list []finding) {
	for _, p := range s.Circle.Petitions {
		replacement := ""
		if p.Replacement != "" {
			replacement = " " + s.Words.Say("and-takes-place", "box", p.Replacement)
		}
		fate := s.Words.Say("fate-gone")
		if p.Stolen {
			fate = s.Words.Say("fate-stolen")
		}
		var asked []string
		for _, a := range p.Asked {
			asked = append(asked, a.Name)
		}
		f := about("box", p.Box, "house", p.House, "by", s.Words.List(p.By), "asked", s.Words.List(asked), "fate", fate, "replacement", replacement,
			"needs", s.Words.Say("more-keepers", "n", p.Needs, "number", i18n.Capital(s.Words.Number(p.Needs))),
			"since", s.Words.ShortDate(p.Since.In(s.Now.Location())))
		if only := s.report.onlyAt(p.House); len(only) > 0 {
			f.variant, f.about["spaces"] = "last", spacesWords(s.Words, only)
		}
		f.since = p.Since
		list = append(list, f)
	}
	return list
}

// StolenTold is for how long pages mention a stolen box.
const StolenTold = 30 * 24 * time.Hour

// findStolen says of a stolen box what whoever has it can do, and what is left to do.
func findStolen(s *scene) (list []finding) {
	for _, t := range s.Circle.Stolen {
		if s.Now.Sub(t.Since) >= StolenTold {
			continue
		}
		f := about("place", s.Words.Place(t.Box, t.House), "since", s.Words.ShortDate(t.Since.In(s.Now.Location())))
		if f.since = t.Since; s.SecretsExposed {
			f.variant = "pending"
		}
		list = append(list, f)
	}
	return list
}

// perBox gathers, box by box, the spaces whose shard status obeys a rule.
func (s *scene) perBox(rule func(raftnode.ShardStatus) (detail string, ok bool)) (list []finding) {
	for _, st := range s.Boxes {
		var details []string
		spaces := s.which(func(sp Space) bool {
			i := slices.IndexFunc(st.Shards, func(sh raftnode.ShardStatus) bool { return sh.Shard == sp.ID })
			if i < 0 {
				return false
			}
			detail, ok := rule(st.Shards[i])
			if ok {
				details = append(details, sp.ID.String()+": "+detail)
			}
			return ok
		})
		if len(spaces) > 0 {
			f := s.aboutBox(st.Box, "spaces", spacesWords(s.Words, spaces))
			f.details = details
			list = append(list, f)
		}
	}
	return list
}

func findDisk(full bool) func(*scene) []finding {
	return func(s *scene) []finding {
		d := s.Disk
		isFull := d.Free < FullBytes
		isLow := d.Free < min(d.Total/10, lowBytes)
		if d.Total == 0 || full != isFull || !isFull && !isLow {
			return nil
		}
		f := s.aboutBox(s.Self, "free", s.Words.Bytes(d.Free), "total", s.Words.Bytes(d.Total), "reserve", s.Words.Bytes(ReserveBytes))
		if slices.ContainsFunc(s.Circle.Boxes, BoxFacts.holdsRoomBack) {
			f.variant = "old"
		}
		return []finding{f}
	}
}

// findClock tells of boxes whose clock differs from most others'.
func findClock(s *scene) (list []finding) {
	own := s.tally.answers[s.Self]
	var off []ident.BoxID
	for _, st := range s.Boxes {
		if d := time.Duration(st.Time-own.Time) * time.Millisecond; own.Time != 0 && d.Abs() > clockSkew {
			off = append(off, st.Box)
		}
	}
	tell := func(box ident.BoxID, others string, by int64) {
		list = append(list, s.aboutBox(box, "others", others, "by", s.Words.Span(time.Duration(by)*time.Millisecond)))
	}
	if len(off) > 1 && len(off) == len(s.Boxes)-1 { // then it is ours that is wrong
		tell(s.Self, s.Words.Say("the-others"), s.tally.answers[off[0]].Time-own.Time)
		return list
	}
	for _, box := range off {
		tell(box, orElse(s.report.Box, s.Words.Say("this-box")), s.tally.answers[box].Time-own.Time)
	}
	return list
}

func findOutside(s *scene) []finding {
	if away := s.tally.awayHouses(); !s.Outside && len(away) > 0 {
		return one("away", s.Words.List(away))
	}
	return nil
}

func findGivenUp(s *scene) []finding {
	if s.Outcast == nil {
		return nil
	}
	f := s.aboutBox(s.Self, "since", s.Words.Date(s.Outcast.Since.In(s.Now.Location())), "at", s.Words.Place(s.Outcast.Box, s.Outcast.House))
	f.since = s.Outcast.Since
	return []finding{f}
}

// findParted tells of two sides that each went on alone; picked: when somebody said
// which of them goes on.
func findParted(picked bool) func(*scene) []finding {
	return func(s *scene) []finding {
		p := s.Parted
		if p == nil || picked != (p.Picked != "") {
			return nil
		}
		f := about("here", s.Words.List(p.Here), "there", s.Words.List(p.There), "since", s.Words.When(p.Since, s.Now), "picked", p.Picked,
			"one", slices.Concat(p.Here, []string{"HOUSE"})[0])
		f.since = p.Since
		return []finding{f}
	}
}

// findReturned tells of boxes that ask to come home: those that can, or those that are too old.
func findReturned(tooOld bool) func(*scene) []finding {
	return func(s *scene) (list []finding) {
		for _, r := range s.Returns {
			if r.TooOld != tooOld {
				continue
			}
			f := about("box", r.Box, "house", r.House, "since", s.Words.When(r.Since, s.Now))
			f.since = r.Since
			list = append(list, f)
		}
		return list
	}
}

// Neighbours are the boxes that this one reaches on its own network, though they are
// said to stand in other houses, and nobody has answered for them yet.
func (f Facts) Neighbours() (list []BoxFacts) {
	var self BoxFacts
	for _, b := range f.Circle.Boxes {
		if b.ID == f.Self {
			self = b
		}
	}
	for _, b := range f.Circle.Boxes {
		answered := slices.Contains(self.Elsewhere, b.ID) || slices.Contains(b.Elsewhere, self.ID) // by either keeper
		if b.House != self.House && slices.Contains(f.Near, b.ID) && !answered {
			list = append(list, b)
		}
	}
	return list
}

func findSameHouse(s *scene) (list []finding) {
	for _, b := range s.Neighbours() {
		list = append(list, about("box", b.Name, "house", s.tally.houseName(b.House), "here", orElse(s.report.House, s.Words.Say("reached.here")), "mine", orElse(s.report.Box, s.Words.Say("this-box"))))
	}
	return list
}
