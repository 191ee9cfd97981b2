package status

import (
	"errors"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// Sentence is something said elsewhere, in any language.
type Sentence interface {
	In(*i18n.Words) string
}

// Facts is all that a Report is made of: what was seen at one moment.
type Facts struct {
	Words   *i18n.Words // what the report is written in; nil: English
	Now     time.Time   // its location is that of all times in words
	Started time.Time   // of the program on this box
	Self    ident.BoxID
	Circle  Circle
	// Boxes is what boxes know of themselves; boxes that did not answer are missing.
	Boxes []raftnode.Status
	// Links is how this box reaches the others; boxes that are not in it count by their beats.
	Links []p2p.Link
	// Outside says that some box of the circle can be reached from the internet.
	Outside bool
	// StrangersOn: strangers may help boxes to find each other; StrangersUsed: they do now.
	StrangersOn, StrangersUsed bool
	// Relays are those that belong to no circle and through which this box is reached.
	Relays []addrbook.Rented
	// Outlook is what this box knows of its own way out and in, Walls what others said of
	// theirs; both may be missing.
	Outlook p2p.Outlook
	Walls   map[ident.BoxID]addrbook.Wall
	Disk    Disk
	// Free is for how many more bytes boxes have room; they are asked while something is not everywhere.
	Free map[ident.BoxID]int64
	// Allowances is the room of people, Lacks where copies find none.
	Allowances map[ident.AccountID]raftnode.Allowance
	Lacks      []placement.Lack
	// Broken are the paths of the files whose bytes the only box of a circle has lost.
	Broken map[ident.ShardID][]string
	// Hardware is the machine that this box runs on.
	Hardware Hardware
	// CardProblems are about the card with settings.
	CardProblems []Sentence
	// MendedNotes are the small files of this box that were put right at its start.
	MendedNotes []string
	Wifi        Wifi
	// Public is the name by which the circle is opened from everywhere, nil when it has none.
	Public *PublicName
	// SecretsExposed is set while a box that is out still knows the circle's secret or certificate keys.
	SecretsExposed bool
	// Out says that this box has parted, or was called stolen; nil: it is in the circle.
	Out *Out
	// Outcast says that this box was given up by the others, nil when it was not.
	Outcast *Outcast
	// Parted says that another side of the circle went on alone, as this one did; nil: none.
	Parted *Parted
	// Returns are boxes that were given up and ask here to come home.
	Returns []Return
	// Tickets are the invites for boxes that were made here.
	Tickets []pair.Issued
	// Near are the boxes that this one reaches on its own network.
	Near []ident.BoxID
	// Past is how spaces were kept until now.
	Past Past
}

// Outcast is what a box knows that was given up.
type Outcast struct {
	Since      time.Time
	Box, House string // where somebody can let it in again
	TooOld     bool   // this box is to be updated before that
}

// Parted is two sides of a circle that each went on alone.
type Parted struct {
	Since       time.Time
	Here, There []string // houses
	Picked      string   // a house of the side that goes on; empty: nobody picked yet
}

// Return is a box that was given up and is back.
type Return struct {
	Box, House string
	Since      time.Time
	TooOld     bool // it is to be updated before it comes home
}

// Circle is what the directory says, without what is secret.
type Circle struct {
	Key       ident.CircleID // by which others know it
	Name      string
	Houses    []HouseFacts  // those with active boxes
	Boxes     []BoxFacts    // active ones
	Spaces    []SpaceFacts  // the circle's own records first
	Behind    []BehindFacts // those that stayed with the other side of a parting
	Petitions []Petition
	Stolen    []Theft // boxes that were marked as stolen
	Drill     *Drill  // the last one; nil: none
	// AwaySince is when a house went away that the diary knows to be away, by its name.
	AwaySince map[string]time.Time
}

// HouseFacts names a house.
type HouseFacts struct {
	ID   ident.HouseID
	Name string
}

// BoxFacts is one active box.
type BoxFacts struct {
	ID     ident.BoxID
	Name   string
	House  ident.HouseID
	Keeper string // full name, or login name
	Given  int64  // bytes for the circle; 0: no limit
	Reads  uint64 // the level of formats that it has told; 0: none yet
	Behind bool   // it keeps the circle from a level that another box reads
	// Elsewhere are boxes that are near, and yet stand in another house by its keeper's word.
	Elsewhere []ident.BoxID
	Refuses   []ident.AccountID // whose files its keeper does not keep
	Leaving   bool
	// CameAlong is set for a box that was named when this circle split from another.
	CameAlong bool
	// Notices are those for Refuses; none while no notice can run.
	Notices map[ident.AccountID]circlestate.Refusal
}

// SpaceFacts is one space.
type SpaceFacts struct {
	ID     ident.ShardID
	Name   string // empty for the circle's own records
	Title  string // empty: made of the owner, or of the name
	Owner  string // what friends call whose own files these are
	Copies int    // wanted
	// Maker is what friends call the owner of an album. That has no Title here: a report is everybody's.
	Maker string
	// Site tells a website. It goes by its name, since its title may be for its makers alone.
	Site bool

	Account  ident.AccountID      // that owns it
	Placed   []ident.BoxID        // where the circle wants its copies; boxes that are gone may be among them
	Bereaved bool                 // a box that is gone may have had one
	Loss     *circlestate.Vacancy // nil unless the circle has noted that no box has it
	People   []string             // the login names of its owner and members
	Called   string               // the title of an album or a site, for those people alone
}

// Theft is a box that was marked as stolen.
type Theft struct {
	Box, House string
	Since      time.Time // by the clock of the box where a keeper said so
}

// Petition is a box that is said to be gone, while further keepers must agree.
type Petition struct {
	ID          ident.BoxID `json:"id"`
	Box         string      `json:"box"`
	House       string      `json:"house"`
	Stolen      bool        `json:"stolen,omitempty"`      // it is said to be stolen
	Replacement string      `json:"replacement,omitempty"` // name of the box that takes its place
	Needs       int         `json:"needs"`
	Since       time.Time   `json:"since"`
	By          []string    `json:"by"`    // the keepers who said so
	Asked       []Person    `json:"asked"` // those who can say so, too
}

// Person is somebody of the circle, as friends call them.
type Person struct {
	ID   ident.AccountID `json:"id"`
	Name string          `json:"name"`
}

// Disk is the room where this box keeps everything. The zero value is not known.
type Disk struct{ Total, Free int64 }

// circleCopies is in how many houses the circle's own records must be.
const circleCopies = 3

func readSpace(v circlestate.View, s circlestate.Space, names map[ident.AccountID]string) SpaceFacts {
	f := SpaceFacts{ID: s.ID, Name: s.Name, Title: s.Title, Copies: s.WantedCopies(), Account: s.Owner}
	if owner, _ := v.Account(s.Owner); owner.Space == s.ID {
		f.Owner = names[s.Owner]
	} else if s.Name == circlestate.AlbumName(s.ID) {
		f.Title, f.Maker = "", names[s.Owner]
	} else if s.Site != nil {
		f.Title, f.Site = "", true
	}
	r := v.Roster()
	p, _ := v.Placement(s.ID)
	f.Loss, f.People, f.Called = p.Loss, readPeople(v, s), s.Title
	for _, one := range p.Replicas {
		f.Placed = append(f.Placed, one.Box)
	}
	moved := int(p.Next) > len(p.Replicas)+1 // some number was given up
	f.Bereaved = slices.ContainsFunc(r.Boxes(), func(b roster.Box) bool {
		return !r.Active(b.ID) && (moved || slices.Contains(f.Placed, b.ID))
	})
	return f
}

// ReadCircle takes from the directory what a report needs.
func ReadCircle(v circlestate.View) (Circle, error) {
	r := v.Roster()
	if r == nil {
		return Circle{}, errors.New("status: this box is in no circle")
	}
	c := Circle{Key: r.Circle(), Name: r.Name(), Spaces: []SpaceFacts{{ID: ident.CircleShard, Copies: circleCopies}}}
	for _, h := range r.Houses() {
		c.Houses = append(c.Houses, HouseFacts{h.ID, h.Name})
	}
	names, old := account.Called(v.Accounts()), oldBoxes(v)
	for _, b := range r.Members() {
		c.Boxes = append(c.Boxes, BoxFacts{
			ID: b.ID, Name: b.Name, House: b.House, Keeper: names[b.Keeper], Given: v.BoxSettings(b.ID).Given, Elsewhere: v.BoxSettings(b.ID).Elsewhere,
			Reads: v.BoxSettings(b.ID).Reads, Behind: slices.Contains(old, b.ID), Refuses: v.BoxSettings(b.ID).Refuses, Leaving: v.BoxSettings(b.ID).Leaving,
			Notices: v.Notices(b.ID), CameAlong: slices.ContainsFunc(v.Partings(), func(p circlestate.Parting) bool { return p.Went && p.Rev == b.Rev }),
		})
	}
	for _, s := range v.Spaces() {
		if there := otherSide(v, s.ID); len(there) > 0 {
			c.Behind = append(c.Behind, BehindFacts{readSpace(v, s, names), there})
		} else if sf := readSpace(v, s, names); sf.Loss == nil || len(sf.People) > 0 { // else nobody misses it
			c.Spaces = append(c.Spaces, sf)
		}
	}
	for _, p := range v.Requests() {
		if one, ok := readPetition(v, p, names); ok {
			c.Petitions = append(c.Petitions, one)
		}
	}
	for _, b := range r.Boxes() {
		if b.Status == roster.StatusStolen {
			h, _ := r.House(b.House)
			c.Stolen = append(c.Stolen, Theft{Box: b.Name, House: h.Name, Since: time.UnixMilli(b.Until)})
		}
	}
	rows := v.Diary(circlestate.MaxDiary)
	c.Drill, c.AwaySince = lastDrill(rows), awaySince(rows)
	return c, v.Err()
}

func readPetition(v circlestate.View, p circlestate.Petition, names map[ident.AccountID]string) (Petition, bool) {
	r := v.Roster()
	body, err := p.Change.GoneBody()
	if err != nil {
		return Petition{}, false
	}
	said, missing, err := r.Gather(p.Change)
	if err != nil {
		return Petition{}, false // it can no longer succeed
	}
	lost, _ := r.Box(body.Box)
	fresh, _ := r.Box(body.Replacement)
	house, _ := r.House(lost.House)
	one := Petition{ID: lost.ID, Box: lost.Name, House: house.Name, Stolen: p.Change.Kind == roster.Stolen, Replacement: fresh.Name, Needs: missing, Since: time.UnixMilli(p.Since)}
	seen := map[ident.AccountID]bool{}
	for _, b := range r.Members() {
		if seen[b.Keeper] || !r.MayRemove(b.KeeperKey, lost.ID) {
			continue
		}
		seen[b.Keeper] = true
		if slices.ContainsFunc(said.Sigs, func(s roster.Signature) bool { return s.Key.Equal(b.KeeperKey) }) {
			one.By = append(one.By, names[b.Keeper])
		} else {
			one.Asked = append(one.Asked, Person{b.Keeper, names[b.Keeper]})
		}
	}
	return one, true
}
