package status

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/appliance/media/filetype"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// kept gathers the facts of the calm line for one space.
func (t *tally) kept(sp Space, houses []House, past Past) Kept {
	f := t.f
	k := Kept{Now: f.Now, Wanted: sp.Wanted, Last: sp.Last, Nowhere: sp.Lost, Crowded: sp.Crowded(), Lone: len(f.Circle.Houses) == 1, Full: f.Disk.Total > 0 && f.Disk.Free < FullBytes}
	k.NoRoom, k.Helpers = sp.Full, t.keepersAt(sp.Full...)
	k.Going, k.Staying, k.Ending = sp.LastGoing(), sp.Staying, sp.Ending
	members := t.members(sp.ID)
	for _, h := range f.Circle.Houses {
		if one, ok := t.keeping(sp.ID, h, members, houses, past); ok {
			one.Gone = slices.Contains(sp.Full, h.Name) || slices.ContainsFunc(sp.Late, func(l Late) bool { return l.Full && l.House == h.Name })
			k.Houses = append(k.Houses, one)
		}
	}
	if k.Lone && len(k.Houses) == 1 && k.Houses[0].Had.IsZero() {
		k.Houses[0].Had = f.Now // where else could it be
	}
	for key, c := range past.copies { // in houses that left the circle, or keep it no more
		gone := func(h Keeping) bool { return h.House == t.houseName(c.House) }
		if key.Shard == sp.ID && !slices.ContainsFunc(k.Houses, gone) {
			k.Houses = append(k.Houses, Keeping{House: t.houseName(c.House), Had: milli(c.Had), Gone: true})
		}
	}
	k.Waking = !k.Lone && f.Now.Sub(f.Started) < settleIn && !slices.ContainsFunc(t.answers[f.Self].Boxes, func(b raftnode.BoxStatus) bool { return b.Last != 0 })
	for _, b := range f.Circle.Boxes {
		k.Unsent += past.unsent[unsentKey{sp.ID, b.ID}]
	}
	if since, unled := past.unled[sp.ID]; unled && !k.Lone {
		k.Unconfirmed = sp.Apart || f.Now.Sub(milli(since)).Abs() >= countsFor
	}
	if past.stuck[sp.ID].lost(f.Now) {
		k.Lost = Some
	}
	if paths, counted := f.Broken[sp.ID]; counted { // an old version is no file
		k.Lost, k.LostPhotos = len(paths), len(paths) > 0 && !slices.ContainsFunc(paths, noPicture)
	}
	here := t.shard(f.Self, sp.ID)
	k.ListDamaged = isLoss(here.Damaged) || len(f.Circle.Boxes) == 1 && isListDamaged(here.Failed)
	return k
}

func noPicture(path string) bool {
	k, _ := filetype.OfName(path)
	return k.Class != filetype.Picture
}

// countUnled counts a space that nobody leads just now at the houses in reach that still have all of it.
func countUnled(houses []House, sp Space, k Kept) {
	if sp.Known || sp.Name == "" {
		return
	}
	for i, house := range houses {
		has := func(h Keeping) bool { return h.House == house.Name && h.counts(k.Now) }
		if slices.ContainsFunc(k.Houses, has) {
			houses[i].Spaces++
		}
	}
}

// members are the copies of a space, by the box that leads it or else by one that knew of it last.
func (t *tally) members(id ident.ShardID) []raftnode.MemberStatus {
	last, _ := t.leader(id)
	for _, st := range t.f.Boxes {
		for _, sh := range st.Shards {
			if sh.Shard == id && len(sh.Members) > 0 && (len(last.Members) == 0 || !last.Leads && sh.Term > last.Term) {
				last = sh
			}
		}
	}
	return last.Members
}

// keeping tells how a house keeps a space, false when it has no copy.
func (t *tally) keeping(id ident.ShardID, h HouseFacts, members []raftnode.MemberStatus, houses []House, past Past) (k Keeping, ok bool) {
	k.House = h.Name
	answers := false
	for _, m := range members {
		if t.houseOf[m.Box] != h.ID {
			continue
		}
		ok = true
		if r := t.reached[m.Box]; r.How != Away {
			answers = true
		} else if r.Since.After(k.Away) {
			k.Away = r.Since
		}
		if had := milli(past.copies[copyKey{id, m.Replica}].Had); had.After(k.Had) && !t.provedShort(id, m.Box) {
			k.Had = had
		}
		if k.Had.IsZero() {
			k.Done, k.Left = t.filled(m.Box, past)
		}
	}
	for _, house := range houses {
		if house.Name != h.Name {
			continue
		}
		k.Here = house.Here
		switch {
		case answers:
			k.Away = time.Time{}
		case house.Reached.How == Away || k.Away.IsZero(): // else another box of the house answers
			k.Away = t.awaySince(house)
		}
	}
	return k, ok
}

// awaySince is when a silent house went away, as far as anybody noted it.
func (t *tally) awaySince(h House) time.Time {
	since := h.Reached.Since
	if noted, known := t.f.Circle.AwaySince[h.Name]; known && (since.IsZero() || noted.Before(since)) {
		since = noted
	}
	if since.IsZero() {
		return t.f.Started
	}
	return since
}

// filled estimates how much a box has of all that it is to have: as much as the fullest box
// with as many spaces. Zero: nobody can say.
func (t *tally) filled(box ident.BoxID, past Past) (percent int, left time.Duration) {
	own, ok := t.answers[box]
	if !ok {
		return 0, 0
	}
	most := int64(0)
	for _, st := range t.answers {
		if len(st.Shards) == len(own.Shards) && !owesAny(st) {
			most = max(most, st.Bytes)
		}
	}
	if own.Bytes >= most || most < 100<<20 { // it takes no time worth telling
		return 0, 0
	}
	percent = int(100 * own.Bytes / most)
	was := past.growth[box]
	if took, came := t.f.Now.Sub(milli(was.since)), own.Bytes-was.bytes; took > time.Minute && came > 0 {
		left = time.Duration(float64(took) * float64(most-own.Bytes) / float64(came))
	}
	return percent, left
}

// maxUnsentShown is how many names of files the line shows.
const maxUnsentShown = 3

// keptSpace is a Kept with what people call those whose files it is about.
type keptSpace struct {
	Kept
	name, whose string
	broken      []string // paths, for their owner alone
	unsent      []string // names of the files that only this box has, for their owner alone
}

// Mine is the calm line about the files in the space of a name, for whoever they belong to.
// keeper: that person keeps a box. Who has no space reads how everybody's are kept.
func (r Report) Mine(w *i18n.Words, name string, keeper bool) Calm {
	if r.IsOut() {
		return Calm{Egg: DashedEgg, Text: w.Say("out.calm")}
	}
	if c, ok := r.calmBehind(w, name); ok {
		return c
	}
	for _, k := range r.kept {
		if k.name == name && name != "" {
			k.Keeper = keeper
			c := k.Calm(w, w.Say("calm.mine"))
			if len(k.broken) > 0 {
				c.Note = lookAt(w, k.broken)
			} else if shown := min(len(k.unsent), maxUnsentShown); shown > 0 && !k.Lone {
				c.Note = strings.TrimSpace(c.Note + " " + w.Say("calm.unsent.names", "names", w.Names(k.unsent[:shown], len(k.unsent)-shown)))
			}
			return c
		}
	}
	return r.everything(w, keeper)
}

// Spread reports whether two houses have had everything in the space of a name, whatever became of them since.
func (r Report) Spread(name string) bool {
	return slices.ContainsFunc(r.kept, func(k keptSpace) bool {
		s := k.sort()
		return k.name == name && len(s.whole)+len(s.had) > 1
	})
}

// Broken returns the paths of the lost files in the space of a name, for those who may read it.
func (r Report) Broken(name string) []string {
	if i := slices.IndexFunc(r.kept, func(k keptSpace) bool { return k.name == name }); i >= 0 {
		return r.kept[i].broken
	}
	return nil
}

// everything is the calm line about everybody's files: that about whoever's are kept worst.
func (r Report) everything(w *i18n.Words, keeper bool) Calm {
	all, worst, at := w.Say("calm.everything"), Calm{}, -1
	broken, unsent := 0, 0
	for _, k := range r.kept {
		broken, unsent = broken+len(k.broken), unsent+k.Unsent
	}
	if broken > 0 {
		return Kept{Lost: broken}.Calm(w, all)
	}
	var lines []Calm
	for i, k := range r.kept {
		k.Keeper, k.Unsent = keeper, unsent
		line := k.Calm(w, all)
		if lines = append(lines, line); at < 0 || line.worse(worst) {
			worst, at = line, i
		}
	}
	if at < 0 {
		return Kept{}.Calm(w, all)
	}
	var whose []string
	for i, line := range lines {
		if line.Text == worst.Text {
			whose = append(whose, r.kept[i].whose)
			if worst.Note == "" {
				worst.Note, worst.Do = line.Note, line.Do
			}
		}
	}
	if worst.Egg != WholeEgg && len(whose) < len(lines) {
		worst.Text = r.kept[at].Calm(w, w.Say("calm.of", "names", shortList(w, whose, "person"))).Text
	}
	return worst
}

// worse orders lines: less safe, or in fewer houses.
func (c Calm) worse(b Calm) bool {
	order := []Egg{RedEgg, DashedEgg, WholeEgg}
	if c.Egg != b.Egg {
		return slices.Index(order, c.Egg) < slices.Index(order, b.Egg)
	}
	return c.houses < b.houses
}
