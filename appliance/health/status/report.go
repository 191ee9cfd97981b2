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
	VerdictSafe       Verdict = "yes"     // LevelSafe
	VerdictNotYetSafe Verdict = "not yet" // LevelUncertain
	VerdictUnsafe     Verdict = "no"      // LevelCritical
)

// ConnectionKind says in which way a box or house is reached from this box.
type ConnectionKind string

// The ways.
const (
	ConnLocal         ConnectionKind = "here"
	ConnDirect        ConnectionKind = "direct"
	ConnRelayed       ConnectionKind = "through" // another box: see Via
	ConnHeartbeatOnly ConnectionKind = "heard"   // heard, and not known how
	ConnOffline       ConnectionKind = "away"
)

// Report is how a circle is, seen from one box at one moment.
type Report struct {
	Circle   string    `json:"circle"`
	CircleID string    `json:"key,omitempty"` // of the circle, for a rented relay
	Box      string    `json:"box"`           // that reports
	House    string    `json:"house"`         // of that box
	Time     time.Time `json:"time"`

	// Safe and Sentence are the calm line about everybody's files, with the note beside it. What
	// else is not as it should be stands in Faults, and does not change them.
	Safe        Verdict `json:"safe"`
	SummaryText string  `json:"sentence"`
	Summary     Summary `json:"calm"`
	replication []spaceReplication
	hosting     map[ident.ShardID]spaceHosting

	Houses []House `json:"houses"`
	Spaces []Space `json:"spaces"`
	// SplitOffSpaces are the spaces that stayed with the other side of a parting. They are for their people, and in no list.
	SplitOffSpaces []Space `json:"-"`
	Faults         []Fault `json:"faults"` // the gravest first
	// Petitions are the boxes of which some keepers said that they are gone, and others must.
	Petitions []Petition `json:"petitions,omitempty"`
	// LastDrill is the last fire drill; nil when there was none.
	LastDrill *DrillResult `json:"drill,omitempty"`

	// Quotas is what each person takes, and may.
	Quotas Quotas `json:"room,omitzero"`
	// Machine is what this box runs on.
	Machine MachineInfo `json:"machine"`
	// Discovery says how far people outside the circle help its boxes to find each other.
	Discovery DiscoveryStatus `json:"strangers"`
}

// SpaceByName finds a space by its name.
func (r Report) SpaceByName(name string) (Space, bool) {
	for _, list := range [][]Space{r.Spaces, r.SplitOffSpaces} {
		if i := slices.IndexFunc(list, func(s Space) bool { return s.Name == name }); i >= 0 {
			return list[i], true
		}
	}
	return Space{}, false
}

// House is one house of the circle.
type House struct {
	Name    string `json:"name"`
	IsLocal bool   `json:"here,omitempty"`
	// Connection is how the house's best reached box is.
	Connection Connection `json:"reached"`
	// Diagnosis says why it is reached as it is, and what would help.
	Diagnosis ConnectivityDiagnosis `json:"way"`
	Boxes     []Box                 `json:"boxes"`
	// CompleteSpaces counts those that the house has completely, of the circle's spaces.
	CompleteSpaces int `json:"spaces"`
}

// Connection says how a box is reached.
type Connection struct {
	Kind ConnectionKind `json:"how"`
	// Via is the name of the box that passes everything on.
	Via string `json:"via,omitempty"`
	// Since is when it began to be so; zero when it is not known.
	Since time.Time `json:"since,omitzero"`
	// Description says the same.
	Description string `json:"words"`
}

// Box is one box of a house.
type Box struct {
	ID         ident.BoxID `json:"id"`
	Name       string      `json:"name"`
	Keeper     string      `json:"keeper,omitempty"`
	Connection Connection  `json:"reached"`
	// LastSeen is when anybody heard it last; zero when nobody did since the start.
	LastSeen time.Time `json:"lastSeen,omitzero"`
	// UsedBytes is the room its copies take, Given what its keeper allows (0: no limit), in bytes.
	UsedBytes  int64 `json:"used"`
	QuotaBytes int64 `json:"given,omitempty"`
	// OthersBytes is what counts against Given. Unconfirmed: that was exceeded before it was a bound, and is none yet.
	OthersBytes      int64 `json:"others,omitempty"`
	QuotaUnconfirmed bool  `json:"unconfirmed,omitempty"`
	// Known is false while the box does not answer: Used and Check are then not known.
	Known bool         `json:"known"`
	Scrub *ScrubResult `json:"check,omitempty"`
}

// HasUsage reports whether Used is worth telling. Zero is not: small files are no part of it, nor is what a box has yet to count.
func (b Box) HasUsage() bool { return b.Known && b.UsedBytes > 0 }

// Space is how one space is kept.
type Space struct {
	ID ident.ShardID `json:"-"`
	// Name is empty for the circle's own records.
	Name  string `json:"name"`
	Title string `json:"title"`
	// WantedCopies is the number of copies wanted, Possible that number or less: only houses count that are
	// willing and have room.
	WantedCopies   int `json:"wanted"`
	PossibleCopies int `json:"possible"`
	// UnwillingHouses are the houses that refuse it or are leaving, Full those that have no room for what they lack.
	UnwillingHouses []string `json:"unwilling,omitempty"`
	FullHouses      []string `json:"full,omitempty"`
	// LastHouse is the one house that keeps it, where more are wanted and no other will or can fetch it.
	// LastHouseIfLeaving is the house that would be so without the box that reports.
	LastHouse          string `json:"last,omitempty"`
	LastHouseIfLeaving string `json:"lastBeside,omitempty"`
	// Evictions are the copies under notice, the first to go first. Staying are the willing houses with room; Ending: none of them has a copy.
	Evictions     []PendingEviction `json:"going,omitempty"`
	StayingHouses []string          `json:"-"`
	AllEvicted    bool              `json:"ending,omitempty"`
	// Lost: the last box that had it is gone; or, LostToEviction, the notice for its last copy is over.
	Lost           bool `json:"lost,omitempty"`
	LostToEviction bool `json:"givenUp,omitempty"`
	// Owner is who is given notice, and can begin anew.
	Owner        ident.AccountID `json:"-"`
	logins       []string
	privateTitle string
	// OtherSideHouses are the houses of the other side, for one of Report.SplitOffSpaces.
	OtherSideHouses []string `json:"-"`
	// CompleteCopies is the number of boxes in reach that have everything.
	CompleteCopies int `json:"copies"`
	// Houses are the names of the houses in reach that have everything.
	Houses []string `json:"houses"`
	// VotingHouses is the number of houses in which a copy counts when a write is settled,
	// Deciders how many there are to be: a fresh copy waits until its house has proved steady.
	VotingHouses        int `json:"deciding"`
	PlannedVotingHouses int `json:"deciders"`
	// Lagging are the boxes that do not have everything.
	Lagging []LaggingReplica `json:"late,omitempty"`
	// UnreplicatedWrites counts the writes that are kept in one house, on their way to others;
	// Moving those that are being stored this moment.
	UnreplicatedWrites int `json:"waiting,omitempty"`
	InFlightWrites     int `json:"moving,omitempty"`
	// Partitioned: too few houses are in reach to settle writes.
	Partitioned bool `json:"apart,omitempty"`
	// Known is false when no box in reach could say how the copies are.
	Known bool `json:"known"`
	// Description says the same in one sentence.
	Description string `json:"words"`
}

// LaggingReplica is a copy that is not complete.
type LaggingReplica struct {
	Box   string `json:"box"`
	House string `json:"house"`
	// EntriesBehind counts the changes it has not got; Bytes says that it lacks bytes of files.
	EntriesBehind uint64 `json:"behind,omitempty"`
	LacksChunks   bool   `json:"bytes,omitempty"`
	// Offline: the box is not in reach, so that neither is known.
	Offline bool `json:"away,omitempty"`
	// Full: it has no room for what it lacks.
	Full bool `json:"full,omitempty"`
}

// IsComplete reports whether the space has all copies that are possible, and nothing waits.
func (s Space) IsComplete() bool {
	return s.Known && len(s.Houses) >= s.PossibleCopies && s.UnreplicatedWrites == 0 && !s.Partitioned
}

// FitsNoSecondHouse reports whether no second house has room for all of the space.
func (s Space) FitsNoSecondHouse() bool { return len(s.FullHouses) > 0 && s.PossibleCopies == 1 }

// BuildReport makes the report of the facts. It is pure.
func BuildReport(f Facts) Report { return *evaluateFacts(f).report }

func evaluateFacts(f Facts) *ruleContext {
	t := newFactIndex(f)
	r := Report{Circle: f.Circle.Name, CircleID: string(f.Circle.ID), Time: f.Now, Spaces: t.buildSpaces(), Petitions: f.Circle.Petitions, Machine: f.Hardware.machineInfo()}
	r.Houses, r.hosting = t.buildHouses(r.Spaces), t.hosting
	r.SplitOffSpaces = splitOffSpaces(f)
	t.fillDiagnoses(r.Houses)
	r.Discovery, r.Quotas = buildDiscoveryStatus(f), t.buildQuotas()
	for _, b := range f.Circle.Boxes {
		if b.ID == f.Self {
			r.Box, r.House = b.Name, t.houseName(b.House)
		}
	}
	if f.Circle.LastDrill != nil {
		r.LastDrill = f.Circle.LastDrill.withDescription(f.Translator, f.Now)
	}
	f.History = f.History.advance(f, t)
	s := &ruleContext{Facts: f, index: t, report: &r}
	r.Faults = findFaults(s)
	for i, sp := range r.Spaces {
		if sf := f.Circle.Spaces[i]; sp.ID != ident.CircleShard || len(r.Spaces) == 1 { // the records change nothing
			k := t.buildReplication(sp, r.Houses, f.History)
			countLeaderlessSpace(r.Houses, sp, k)
			r.replication = append(r.replication, spaceReplication{k, sp.Name, stringOr(stringOr(sf.Title, sf.OwnerName), stringOr(sf.AlbumOwner, sf.Name)), f.LostFiles[sp.ID], t.shardStatus(f.Self, sp.ID).UnsentNames})
		}
	}
	if r.Summary = r.overallSummary(f.Translator, true); f.Departure != nil {
		r.Summary = Summary{Safety: LevelCritical, Text: f.Translator.Translate("out.calm")}
	}
	r.Safe, r.SummaryText = r.Summary.Safety.Verdict(), strings.TrimSpace(r.Summary.Text+" "+r.Summary.Note)
	return s
}

// IsFullyReplicated reports whether every copy that is possible is complete and has its say when writes
// are settled, and nothing waits: whatever house burns now, the others go on by themselves.
func (r Report) IsFullyReplicated() bool {
	return len(r.Houses) > 1 && !slices.ContainsFunc(r.Spaces, func(s Space) bool {
		return !s.IsComplete() || s.LastHouse != "" || len(s.FullHouses) > 0 || s.VotingHouses < s.PlannedVotingHouses
	})
}
