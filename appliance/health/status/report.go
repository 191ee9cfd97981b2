package status

import (
	"slices"
	"strings"
	"time"

	"redhen/provision/ident"
)

// Verdict answers the question "is everything safe?".
type Verdict string

// The verdicts. Programs read them; each stands for an Egg of the calm line.
const (
	Yes    Verdict = "yes"     // WholeEgg
	NotYet Verdict = "not yet" // DashedEgg
	No     Verdict = "no"      // RedEgg
)

// How says in which way a box or house is reached from this box.
type How string

// The ways.
const (
	Here    How = "here"
	Direct  How = "direct"
	Through How = "through" // another box: see Via
	Unknown How = "heard"   // heard, and not known how
	Away    How = "away"
)

// Report is how a circle is, seen from one box at one moment.
type Report struct {
	Circle string    `json:"circle"`
	Key    string    `json:"key,omitempty"` // of the circle, for a rented relay
	Box    string    `json:"box"`           // that reports
	House  string    `json:"house"`         // of that box
	Time   time.Time `json:"time"`

	// Safe and Sentence are the calm line about everybody's files, with the note beside it. What
	// else is not as it should be stands in Faults, and does not change them.
	Safe     Verdict `json:"safe"`
	Sentence string  `json:"sentence"`
	Calm     Calm    `json:"calm"`
	kept     []keptSpace
	hosts    map[ident.ShardID]hosts

	Houses []House `json:"houses"`
	Spaces []Space `json:"spaces"`
	// Behind are the spaces that stayed with the other side of a parting. They are for their people, and in no list.
	Behind []Space `json:"-"`
	Faults []Fault `json:"faults"` // the gravest first
	// Petitions are the boxes of which some keepers said that they are gone, and others must.
	Petitions []Petition `json:"petitions,omitempty"`
	// Drill is the last fire drill; nil when there was none.
	Drill *Drill `json:"drill,omitempty"`

	// Room is what each person takes, and may.
	Room Room `json:"room,omitzero"`
	// Machine is what this box runs on.
	Machine Machine `json:"machine"`
	// Strangers says how far people outside the circle help its boxes to find each other.
	Strangers Strangers `json:"strangers"`
}

// Space finds a space by its name.
func (r Report) Space(name string) (Space, bool) {
	for _, list := range [][]Space{r.Spaces, r.Behind} {
		if i := slices.IndexFunc(list, func(s Space) bool { return s.Name == name }); i >= 0 {
			return list[i], true
		}
	}
	return Space{}, false
}

// House is one house of the circle.
type House struct {
	Name string `json:"name"`
	Here bool   `json:"here,omitempty"`
	// Reached is how the house's best reached box is.
	Reached Reached `json:"reached"`
	// Way says why it is reached as it is, and what would help.
	Way   Way   `json:"way"`
	Boxes []Box `json:"boxes"`
	// Spaces counts those that the house has completely, of the circle's spaces.
	Spaces int `json:"spaces"`
}

// Reached says how a box is reached.
type Reached struct {
	How How `json:"how"`
	// Via is the name of the box that passes everything on.
	Via string `json:"via,omitempty"`
	// Since is when it began to be so; zero when it is not known.
	Since time.Time `json:"since,omitzero"`
	// Words says the same.
	Words string `json:"words"`
}

// Box is one box of a house.
type Box struct {
	ID      ident.BoxID `json:"id"`
	Name    string      `json:"name"`
	Keeper  string      `json:"keeper,omitempty"`
	Reached Reached     `json:"reached"`
	// LastSeen is when anybody heard it last; zero when nobody did since the start.
	LastSeen time.Time `json:"lastSeen,omitzero"`
	// Used is the room its copies take, Given what its keeper allows (0: no limit), in bytes.
	Used  int64 `json:"used"`
	Given int64 `json:"given,omitempty"`
	// Others is what counts against Given. Unconfirmed: that was exceeded before it was a bound, and is none yet.
	Others      int64 `json:"others,omitempty"`
	Unconfirmed bool  `json:"unconfirmed,omitempty"`
	// Known is false while the box does not answer: Used and Check are then not known.
	Known bool   `json:"known"`
	Check *Check `json:"check,omitempty"`
}

// Measured reports whether Used is worth telling. Zero is not: small files are no part of it, nor is what a box has yet to count.
func (b Box) Measured() bool { return b.Known && b.Used > 0 }

// Space is how one space is kept.
type Space struct {
	ID ident.ShardID `json:"-"`
	// Name is empty for the circle's own records.
	Name  string `json:"name"`
	Title string `json:"title"`
	// Wanted is the number of copies wanted, Possible that number or less: only houses count that are
	// willing and have room.
	Wanted   int `json:"wanted"`
	Possible int `json:"possible"`
	// Unwilling are the houses that refuse it or are leaving, Full those that have no room for what they lack.
	Unwilling []string `json:"unwilling,omitempty"`
	Full      []string `json:"full,omitempty"`
	// Last is the one house that keeps it, where more are wanted and no other will or can fetch it.
	// LastBeside is the house that would be so without the box that reports.
	Last       string `json:"last,omitempty"`
	LastBeside string `json:"lastBeside,omitempty"`
	// Going are the copies under notice, the first to go first. Staying are the willing houses with room; Ending: none of them has a copy.
	Going   []Going  `json:"going,omitempty"`
	Staying []string `json:"-"`
	Ending  bool     `json:"ending,omitempty"`
	// Lost: the last box that had it is gone; or, GivenUp, the notice for its last copy is over.
	Lost    bool `json:"lost,omitempty"`
	GivenUp bool `json:"givenUp,omitempty"`
	// Owner is who is given notice, and can begin anew.
	Owner  ident.AccountID `json:"-"`
	people []string
	called string
	// With are the houses of the other side, for one of Report.Behind.
	With []string `json:"-"`
	// Copies is the number of boxes in reach that have everything.
	Copies int `json:"copies"`
	// Houses are the names of the houses in reach that have everything.
	Houses []string `json:"houses"`
	// Deciding is the number of houses in which a copy counts when a write is settled,
	// Deciders how many there are to be: a fresh copy waits until its house has proved steady.
	Deciding int `json:"deciding"`
	Deciders int `json:"deciders"`
	// Late are the boxes that do not have everything.
	Late []Late `json:"late,omitempty"`
	// Waiting counts the writes that are kept in one house, on their way to others;
	// Moving those that are being stored this moment.
	Waiting int `json:"waiting,omitempty"`
	Moving  int `json:"moving,omitempty"`
	// Apart: too few houses are in reach to settle writes.
	Apart bool `json:"apart,omitempty"`
	// Known is false when no box in reach could say how the copies are.
	Known bool `json:"known"`
	// Words says the same in one sentence.
	Words string `json:"words"`
}

// Late is a copy that is not complete.
type Late struct {
	Box   string `json:"box"`
	House string `json:"house"`
	// Behind counts the changes it has not got; Bytes says that it lacks bytes of files.
	Behind uint64 `json:"behind,omitempty"`
	Bytes  bool   `json:"bytes,omitempty"`
	// Away: the box is not in reach, so that neither is known.
	Away bool `json:"away,omitempty"`
	// Full: it has no room for what it lacks.
	Full bool `json:"full,omitempty"`
}

// Complete reports whether the space has all copies that are possible, and nothing waits.
func (s Space) Complete() bool {
	return s.Known && len(s.Houses) >= s.Possible && s.Waiting == 0 && !s.Apart
}

// Crowded reports whether no second house has room for all of the space.
func (s Space) Crowded() bool { return len(s.Full) > 0 && s.Possible == 1 }

// Build makes the report of the facts. It is pure.
func Build(f Facts) Report { return *build(f).report }

func build(f Facts) *scene {
	t := newTally(f)
	r := Report{Circle: f.Circle.Name, Key: string(f.Circle.Key), Time: f.Now, Spaces: t.spaces(), Petitions: f.Circle.Petitions, Machine: f.Hardware.machine()}
	r.Houses, r.hosts = t.houses(r.Spaces), t.hosts
	r.Behind = spacesBehind(f)
	t.explainWays(r.Houses)
	r.Strangers, r.Room = strangersWords(f), t.room()
	for _, b := range f.Circle.Boxes {
		if b.ID == f.Self {
			r.Box, r.House = b.Name, t.houseName(b.House)
		}
	}
	if f.Circle.Drill != nil {
		r.Drill = f.Circle.Drill.in(f.Words, f.Now)
	}
	f.Past = f.Past.after(f, t)
	s := &scene{Facts: f, tally: t, report: &r}
	r.Faults = findFaults(s)
	for i, sp := range r.Spaces {
		if sf := f.Circle.Spaces[i]; sp.ID != ident.CircleShard || len(r.Spaces) == 1 { // the records change nothing
			k := t.kept(sp, r.Houses, f.Past)
			countUnled(r.Houses, sp, k)
			r.kept = append(r.kept, keptSpace{k, sp.Name, orElse(orElse(sf.Title, sf.Owner), orElse(sf.Maker, sf.Name)), f.Broken[sp.ID], t.shard(f.Self, sp.ID).Unsent})
		}
	}
	if r.Calm = r.everything(f.Words, true); f.Out != nil {
		r.Calm = Calm{Egg: RedEgg, Text: f.Words.Say("out.calm")}
	}
	r.Safe, r.Sentence = r.Calm.Egg.Verdict(), strings.TrimSpace(r.Calm.Text+" "+r.Calm.Note)
	return s
}

// Settled reports whether every copy that is possible is complete and has its say when writes
// are settled, and nothing waits: whatever house burns now, the others go on by themselves.
func (r Report) Settled() bool {
	return len(r.Houses) > 1 && !slices.ContainsFunc(r.Spaces, func(s Space) bool { return !s.Complete() || s.Last != "" || len(s.Full) > 0 || s.Deciding < s.Deciders })
}
