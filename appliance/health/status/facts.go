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

// Translatable is something said elsewhere, in any language.
type Translatable interface {
	Translate(*i18n.Translator) string
}

// Facts is all that a Report is made of: what was seen at one moment.
type Facts struct {
	Translator *i18n.Translator // what the report is written in; nil: English
	Now        time.Time        // its location is that of all times in words
	Started    time.Time        // of the program on this box
	Self       ident.BoxID
	Circle     CircleFacts
	// BoxStatuses is what boxes know of themselves; boxes that did not answer are missing.
	BoxStatuses []raftnode.Status
	// Links is how this box reaches the others; boxes that are not in it count by their beats.
	Links []p2p.Link
	// InternetReachable says that some box of the circle can be reached from the internet.
	InternetReachable bool
	// DHTAllowed: strangers may help boxes to find each other; DHTInUse: they do now.
	DHTAllowed, DHTInUse bool
	// Relays are those that belong to no circle and through which this box is reached.
	Relays []addrbook.RentedRelay
	// Reachability is what this box knows of its own way out and in, Walls what others said of
	// theirs; both may be missing.
	Reachability p2p.Reachability
	Obstacles    map[ident.BoxID]addrbook.Obstacle
	Disk         DiskSpace
	// FreeBytes is for how many more bytes boxes have room; they are asked while something is not everywhere.
	FreeBytes map[ident.BoxID]int64
	// Allowances is the room of people, Lacks where copies find none.
	Allowances map[ident.AccountID]raftnode.UserQuota
	Shortages  []placement.CapacityShortage
	// LostFiles are the paths of the files whose bytes the only box of a circle has lost.
	LostFiles map[ident.ShardID][]string
	// Hardware is the machine that this box runs on.
	Hardware Hardware
	// CardProblems are about the card with settings.
	CardProblems []Translatable
	// RepairedStateFiles are the small files of this box that were put right at its start.
	RepairedStateFiles []string
	Wifi               Wifi
	// PublicName is the name by which the circle is opened from everywhere, nil when it has none.
	PublicName *PublicName
	// SecretsExposed is set while a box that is out still knows the circle's secret or certificate keys.
	SecretsExposed bool
	// Departure says that this box has parted, or was called stolen; nil: it is in the circle.
	Departure *Departure
	// Expulsion says that this box was given up by the others, nil when it was not.
	Expulsion *Expulsion
	// SplitBrain says that another side of the circle went on alone, as this one did; nil: none.
	SplitBrain *SplitBrain
	// RejoinRequests are boxes that were given up and ask here to come home.
	RejoinRequests []RejoinRequest
	// Tickets are the invites for boxes that were made here.
	Tickets []pair.IssuedTicket
	// LANBoxes are the boxes that this one reaches on its own network.
	LANBoxes []ident.BoxID
	// History is how spaces were kept until now.
	History History
}

// Expulsion is what a box knows that was given up.
type Expulsion struct {
	Since      time.Time
	Box, House string // where somebody can let it in again
	TooOld     bool   // this box is to be updated before that
}

// SplitBrain is two sides of a circle that each went on alone.
type SplitBrain struct {
	Since               time.Time
	ThisSide, OtherSide []string // houses
	ChosenHouse         string   // a house of the side that goes on; empty: nobody picked yet
}

// RejoinRequest is a box that was given up and is back.
type RejoinRequest struct {
	Box, House string
	Since      time.Time
	TooOld     bool // it is to be updated before it comes home
}

// CircleFacts is what the directory says, without what is secret.
type CircleFacts struct {
	ID             ident.CircleID // by which others know it
	Name           string
	Houses         []HouseFacts    // those with active boxes
	Boxes          []BoxFacts      // active ones
	Spaces         []SpaceFacts    // the circle's own records first
	SplitOffSpaces []SplitOffSpace // those that stayed with the other side of a parting
	Petitions      []Petition
	Thefts         []Theft      // boxes that were marked as stolen
	LastDrill      *DrillResult // the last one; nil: none
	// OfflineSince is when a house went away that the diary knows to be away, by its name.
	OfflineSince map[string]time.Time
}

// HouseFacts names a house.
type HouseFacts struct {
	ID   ident.HouseID
	Name string
}

// BoxFacts is one active box.
type BoxFacts struct {
	ID          ident.BoxID
	Name        string
	House       ident.HouseID
	Keeper      string // full name, or login name
	QuotaBytes  int64  // bytes for the circle; 0: no limit
	FormatLevel uint64 // the level of formats that it has told; 0: none yet
	Outdated    bool   // it keeps the circle from a level that another box reads
	// InOtherHouses are boxes that are near, and yet stand in another house by its keeper's word.
	InOtherHouses []ident.BoxID
	RefusedUsers  []ident.AccountID // whose files its keeper does not keep
	Leaving       bool
	// MovedInSplit is set for a box that was named when this circle split from another.
	MovedInSplit bool
	// EvictionNotices are those for Refuses; none while no notice can run.
	EvictionNotices map[ident.AccountID]circlestate.EvictionNotice
}

// SpaceFacts is one space.
type SpaceFacts struct {
	ID           ident.ShardID
	Name         string // empty for the circle's own records
	Title        string // empty: made of the owner, or of the name
	OwnerName    string // what friends call whose own files these are
	WantedCopies int    // wanted
	// AlbumOwner is what friends call the owner of an album. That has no Title here: a report is everybody's.
	AlbumOwner string
	// IsSite tells a website. It goes by its name, since its title may be for its makers alone.
	IsSite bool

	OwnerID            ident.AccountID        // that owns it
	PlacedOn           []ident.BoxID          // where the circle wants its copies; boxes that are gone may be among them
	MayHaveLostReplica bool                   // a box that is gone may have had one
	Loss               *circlestate.LostSpace // nil unless the circle has noted that no box has it
	Logins             []string               // the login names of its owner and members
	PrivateTitle       string                 // the title of an album or a site, for those people alone
}

// Theft is a box that was marked as stolen.
type Theft struct {
	Box, House string
	Since      time.Time // by the clock of the box where a keeper said so
}

// Petition is a box that is said to be gone, while further keepers must agree.
type Petition struct {
	ID               ident.BoxID `json:"id"`
	Box              string      `json:"box"`
	House            string      `json:"house"`
	Stolen           bool        `json:"stolen,omitempty"`      // it is said to be stolen
	Replacement      string      `json:"replacement,omitempty"` // name of the box that takes its place
	SignaturesNeeded int         `json:"needs"`
	Since            time.Time   `json:"since"`
	SignedBy         []string    `json:"by"`    // the keepers who said so
	PendingSigners   []User      `json:"asked"` // those who can say so, too
}

// User is somebody of the circle, as friends call them.
type User struct {
	ID   ident.AccountID `json:"id"`
	Name string          `json:"name"`
}

// DiskSpace is the room where this box keeps everything. The zero value is not known.
type DiskSpace struct{ Total, Free int64 }

// circleStateCopies is in how many houses the circle's own records must be.
const circleStateCopies = 3

func readSpace(v circlestate.View, s circlestate.Space, names map[ident.AccountID]string) SpaceFacts {
	f := SpaceFacts{ID: s.ID, Name: s.Name, Title: s.Title, WantedCopies: s.WantedCopies(), OwnerID: s.Owner}
	if owner, _ := v.Account(s.Owner); owner.Space == s.ID {
		f.OwnerName = names[s.Owner]
	} else if s.Name == circlestate.AlbumName(s.ID) {
		f.Title, f.AlbumOwner = "", names[s.Owner]
	} else if s.Site != nil {
		f.Title, f.IsSite = "", true
	}
	r := v.Roster()
	p, _ := v.Placement(s.ID)
	f.Loss, f.Logins, f.PrivateTitle = p.Lost, memberLogins(v, s), s.Title
	for _, replica := range p.Replicas {
		f.PlacedOn = append(f.PlacedOn, replica.Box)
	}
	moved := int(p.NextReplicaID) > len(p.Replicas)+1 // some number was given up
	f.MayHaveLostReplica = slices.ContainsFunc(r.Boxes(), func(b roster.Box) bool {
		return !r.IsActive(b.ID) && (moved || slices.Contains(f.PlacedOn, b.ID))
	})
	return f
}

// ReadCircle takes from the directory what a report needs.
func ReadCircle(v circlestate.View) (CircleFacts, error) {
	r := v.Roster()
	if r == nil {
		return CircleFacts{}, errors.New("status: this box is in no circle")
	}
	c := CircleFacts{ID: r.Circle(), Name: r.Name(), Spaces: []SpaceFacts{{ID: ident.CircleShard, WantedCopies: circleStateCopies}}}
	for _, h := range r.Houses() {
		c.Houses = append(c.Houses, HouseFacts{h.ID, h.Name})
	}
	names, outdated := account.DisplayNames(v.Accounts()), outdatedBoxIDs(v)
	for _, b := range r.Members() {
		c.Boxes = append(c.Boxes, BoxFacts{
			ID: b.ID, Name: b.Name, House: b.House, Keeper: names[b.Keeper], QuotaBytes: v.BoxSettings(b.ID).CircleQuota, InOtherHouses: v.BoxSettings(b.ID).BoxesInOtherHouses,
			FormatLevel: v.BoxSettings(b.ID).SupportedLevel, Outdated: slices.Contains(outdated, b.ID), RefusedUsers: v.BoxSettings(b.ID).RefusedAccounts, Leaving: v.BoxSettings(b.ID).Retiring,
			EvictionNotices: v.EvictionNotices(b.ID), MovedInSplit: slices.ContainsFunc(v.CircleSplits(), func(p circlestate.CircleSplit) bool { return p.ThisSideLeft && p.Rev == b.Rev }),
		})
	}
	for _, s := range v.Spaces() {
		if houses := otherSideHouses(v, s.ID); len(houses) > 0 {
			c.SplitOffSpaces = append(c.SplitOffSpaces, SplitOffSpace{readSpace(v, s, names), houses})
		} else if sf := readSpace(v, s, names); sf.Loss == nil || len(sf.Logins) > 0 { // else nobody misses it
			c.Spaces = append(c.Spaces, sf)
		}
	}
	for _, p := range v.DistinctPetitions() {
		if petition, ok := readPetition(v, p, names); ok {
			c.Petitions = append(c.Petitions, petition)
		}
	}
	for _, b := range r.Boxes() {
		if b.Status == roster.StatusStolen {
			h, _ := r.House(b.House)
			c.Thefts = append(c.Thefts, Theft{Box: b.Name, House: h.Name, Since: time.UnixMilli(b.Until)})
		}
	}
	eventLog := v.Events(circlestate.MaxEvents)
	c.LastDrill, c.OfflineSince = lastDrill(eventLog), offlineSinceFromLog(eventLog)
	return c, v.Err()
}

func readPetition(v circlestate.View, p circlestate.Petition, names map[ident.AccountID]string) (Petition, bool) {
	r := v.Roster()
	body, err := p.Change.RemoveBody()
	if err != nil {
		return Petition{}, false
	}
	signed, missing, err := r.MergeSignatures(p.Change)
	if err != nil {
		return Petition{}, false // it can no longer succeed
	}
	lost, _ := r.Box(body.Box)
	replacement, _ := r.Box(body.Replacement)
	house, _ := r.House(lost.House)
	petition := Petition{ID: lost.ID, Box: lost.Name, House: house.Name, Stolen: p.Change.Kind == roster.KindDeclareStolen, Replacement: replacement.Name, SignaturesNeeded: missing, Since: time.UnixMilli(p.OpenedAt)}
	seen := map[ident.AccountID]bool{}
	for _, b := range r.Members() {
		if seen[b.Keeper] || !r.CanSignRemoval(b.KeeperKey, lost.ID) {
			continue
		}
		seen[b.Keeper] = true
		if slices.ContainsFunc(signed.Sigs, func(s roster.Signature) bool { return s.Key.Equal(b.KeeperKey) }) {
			petition.SignedBy = append(petition.SignedBy, names[b.Keeper])
		} else {
			petition.PendingSigners = append(petition.PendingSigners, User{b.Keeper, names[b.Keeper]})
		}
	}
	return petition, true
}
