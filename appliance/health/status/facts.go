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

// Translatable is a message from another package that can be rendered in any language.
type Translatable interface {
	Translate(*i18n.Translator) string
}

// Facts holds everything that was observed at one moment. It is the only input of a [Report].
type Facts struct {
	Translator *i18n.Translator // the language of the report; nil means English
	Now        time.Time        // its location is the time zone of all formatted times
	StartedAt  time.Time        // when the program started on this box
	LocalBoxID ident.BoxID
	Circle     CircleFacts
	// BoxStatuses holds the status that each box reported about itself. Boxes that did not answer
	// are missing.
	BoxStatuses []raftnode.Status
	// PeerLinks describes the connections from this box to the others. If a box has no entry, its
	// heartbeats alone determine its connection status.
	PeerLinks []p2p.Link
	// AnyBoxInternetReachable is set if some box of the circle is reachable from the internet.
	AnyBoxInternetReachable bool
	// DHTAllowed is set if boxes may use public DHT peers to find each other. DHTInUse is set if
	// they currently do.
	DHTAllowed, DHTInUse bool
	// Relays lists the rented relay servers through which this box is reachable. They forward
	// traffic but are not members of any circle.
	Relays []addrbook.RentedRelay
	// Reachability is what this box knows about its own inbound and outbound connectivity.
	// InboundObstacles is what the other boxes reported about theirs. Both may be unset.
	Reachability     p2p.Reachability
	InboundObstacles map[ident.BoxID]addrbook.Obstacle
	Disk             DiskSpace
	// FreeBytes is the free space of each box. Boxes are asked for it only while some data is not
	// fully replicated.
	FreeBytes map[ident.BoxID]int64
	// UserQuotas holds the quota of each user. CapacityShortages lists the boxes that have no space
	// for a replica.
	UserQuotas        map[ident.AccountID]raftnode.UserQuota
	CapacityShortages []placement.CapacityShortage
	// LostFiles lists, for each space, the paths of the files whose content is lost because the
	// circle has only one box and that box lost it.
	LostFiles map[ident.ShardID][]string
	// Hardware describes the machine that this box runs on.
	Hardware Hardware
	// CardSettingsProblems lists the problems with the settings on the SD card.
	CardSettingsProblems []Translatable
	// RepairedStateFiles lists the state files of this box that were repaired at startup.
	RepairedStateFiles []string
	Wifi               Wifi
	// PublicName describes the domain name under which the circle is reachable from the internet.
	// It is nil if the circle has none.
	PublicName *PublicName
	// SecretsExposed is set while a box that has left the circle still knows the key that encrypts
	// the circle's stored secrets, or the private keys of its certificates.
	SecretsExposed bool
	// Departure is set if this box has split from the circle or was declared stolen. It is nil
	// while the box is a member.
	Departure *Departure
	// Expulsion is set if the other boxes declared this box lost and removed it. Otherwise it is
	// nil.
	Expulsion *Expulsion
	// SplitBrain is set if this box's group of houses and another group each declared the other
	// lost and continued the circle independently. Otherwise it is nil.
	SplitBrain *SplitBrain
	// RejoinRequests lists the removed boxes that are asking this box to let them rejoin.
	RejoinRequests []RejoinRequest
	// Tickets lists the invitations for new boxes that this box issued.
	Tickets []pair.IssuedTicket
	// LANBoxes lists the boxes that this box reaches on its local network.
	LANBoxes []ident.BoxID
	// ReplicationHistory is the replication history of the spaces up to this moment.
	ReplicationHistory History
}

// Expulsion is what a box knows after the circle has declared it lost and removed it.
type Expulsion struct {
	Since       time.Time
	Box, House  string // the box and house at which a keeper can readmit this box
	NeedsUpdate bool   // this box must be updated before it can rejoin
}

// SplitBrain describes two groups of houses (sides) that each declared the other lost and continued
// the circle independently.
type SplitBrain struct {
	Since                           time.Time
	ThisSideHouses, OtherSideHouses []string // house names
	ChosenHouse                     string   // a house in the group that a user chose to continue the circle; empty until then
}

// RejoinRequest describes a box that was declared lost and is asking to rejoin.
type RejoinRequest struct {
	Box, House  string
	Since       time.Time
	NeedsUpdate bool // the box must be updated before it can rejoin
}

// CircleFacts is the part of the circle state that a report needs. It contains no secrets.
type CircleFacts struct {
	ID             ident.CircleID // the ID under which outsiders, such as relays, know the circle
	Name           string
	Houses         []HouseFacts    // houses that have active boxes
	Boxes          []BoxFacts      // active boxes
	Spaces         []SpaceFacts    // the first entry is the shard that holds the circle's own state
	SplitOffSpaces []SplitOffSpace // spaces that stayed with the other houses when the circle split in two
	Petitions      []Petition
	Thefts         []Theft      // boxes that were declared stolen
	LastDrill      *DrillResult // the most recent simulated outage of a house, or nil
	// HouseOfflineSince maps the name of each house that the event log records as offline to the start
	// of its outage.
	HouseOfflineSince map[string]time.Time
}

// HouseFacts identifies a house.
type HouseFacts struct {
	ID   ident.HouseID
	Name string
}

// BoxFacts describes one active box.
type BoxFacts struct {
	ID          ident.BoxID
	Name        string
	House       ident.HouseID
	Keeper      string // full name, or else login name
	QuotaBytes  int64  // space offered to the circle; 0 means no limit
	FormatLevel uint64 // the newest data format version that the box can read; 0 if not announced
	Outdated    bool   // the box holds the circle back from a data format that another box supports
	// LANBoxesInOtherHouses lists the boxes that are on the same network as this box but, according to its
	// keeper, in another house.
	LANBoxesInOtherHouses []ident.BoxID
	RefusedUsers          []ident.AccountID // users whose files the keeper refuses to store
	Leaving               bool
	// MovedInSplit is set if this circle was formed by splitting off from another circle, and the
	// box was named as one of the members that move to it.
	MovedInSplit bool
	// EvictionNotices holds, for the users in RefusedUsers, the advance notice that this box will
	// remove their files. It is empty while the notice periods cannot run because a box needs a
	// software update.
	EvictionNotices map[ident.AccountID]circlestate.EvictionNotice
}

// SpaceFacts describes one space.
type SpaceFacts struct {
	ID           ident.ShardID
	Name         string // empty for the circle state shard
	Title        string // if empty, derived from the owner or the name
	OwnerName    string // the owner's display name, for a personal space
	WantedCopies int
	// AlbumOwner is the display name of the owner if the space is an album. An album has no Title
	// here, because every user can read a report.
	AlbumOwner string
	// IsSite is set for a website. A report refers to a website by its name, because its title may
	// be private to its authors.
	IsSite bool

	OwnerID            ident.AccountID        // the account that owns the space
	PlacementBoxes     []ident.BoxID          // the boxes assigned to hold a replica; may include removed boxes
	MayHaveLostReplica bool                   // a removed box may have held a replica
	Loss               *circlestate.LostSpace // nil unless the circle has recorded that no box has the space
	MemberLogins       []string               // login names of the owner and the members
	PrivateTitle       string                 // the title of an album or site, shown only to MemberLogins
}

// Theft describes a box that was declared stolen.
type Theft struct {
	Box, House string
	Since      time.Time // by the clock of the box where a keeper declared it
}

// Petition is a request to declare a box lost or stolen that still needs the signatures of more
// keepers.
type Petition struct {
	ID               ident.BoxID `json:"id"`
	Box              string      `json:"box"`
	House            string      `json:"house"`
	Stolen           bool        `json:"stolen,omitempty"`      // the box is to be declared stolen
	Replacement      string      `json:"replacement,omitempty"` // the name of the box that replaces it
	SignaturesNeeded int         `json:"needs"`
	Since            time.Time   `json:"since"`
	SignedBy         []string    `json:"by"`    // the keepers who have signed
	PendingSigners   []User      `json:"asked"` // the keepers who can still sign
}

// User identifies a user of the circle by account ID and display name.
type User struct {
	ID   ident.AccountID `json:"id"`
	Name string          `json:"name"`
}

// DiskSpace is the capacity and free space, in bytes, of the file system that holds this box's
// data. The zero value means unknown.
type DiskSpace struct{ Total, Free int64 }

// circleStateCopies is the number of houses that must hold the circle state.
const circleStateCopies = 3

// readSpace extracts the facts about one space from the circle state. The map names holds the
// display name of each account.
func readSpace(v circlestate.View, s circlestate.Space, names map[ident.AccountID]string) SpaceFacts {
	f := SpaceFacts{ID: s.ID, Name: s.Name, Title: s.Title, WantedCopies: s.WantedCopies(), OwnerID: s.Owner}
	if owner, _ := v.Account(s.Owner); owner.PersonalSpace == s.ID {
		f.OwnerName = names[s.Owner]
	} else if s.Name == circlestate.AlbumName(s.ID) {
		f.Title, f.AlbumOwner = "", names[s.Owner]
	} else if s.Site != nil {
		f.Title, f.IsSite = "", true
	}
	r := v.Roster()
	p, _ := v.Placement(s.ID)
	f.Loss, f.MemberLogins, f.PrivateTitle = p.LossRecord, memberLogins(v, s), s.Title
	for _, replica := range p.Replicas {
		f.PlacementBoxes = append(f.PlacementBoxes, replica.Box)
	}
	moved := int(p.NextReplicaID) > len(p.Replicas)+1 // more replica IDs were assigned than are in use, so a replica was dropped
	f.MayHaveLostReplica = slices.ContainsFunc(r.Boxes(), func(b roster.Box) bool {
		return !r.IsActive(b.ID) && (moved || slices.Contains(f.PlacementBoxes, b.ID))
	})
	return f
}

// ReadCircle extracts what a report needs from the circle state.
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
			ID: b.ID, Name: b.Name, House: b.House, Keeper: names[b.Keeper], QuotaBytes: v.BoxSettings(b.ID).CircleQuota, LANBoxesInOtherHouses: v.BoxSettings(b.ID).BoxesInOtherHouses,
			FormatLevel: v.BoxSettings(b.ID).SupportedLevel, Outdated: slices.Contains(outdated, b.ID), RefusedUsers: v.BoxSettings(b.ID).RefusedAccounts, Leaving: v.BoxSettings(b.ID).IsRetiring,
			EvictionNotices: v.EvictionNotices(b.ID), MovedInSplit: slices.ContainsFunc(v.CircleSplits(), func(p circlestate.CircleSplit) bool { return p.ThisSideLeft && p.RosterRev == b.Rev }),
		})
	}
	for _, s := range v.Spaces() {
		if houses := otherSideHouses(v, s.ID); len(houses) > 0 {
			c.SplitOffSpaces = append(c.SplitOffSpaces, SplitOffSpace{readSpace(v, s, names), houses})
		} else if sf := readSpace(v, s, names); sf.Loss == nil || len(sf.MemberLogins) > 0 { // skip a lost space that has no users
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
	c.LastDrill, c.HouseOfflineSince = lastDrill(eventLog), offlineSinceFromLog(eventLog)
	return c, v.Err()
}

// readPetition converts p, a membership change that awaits the signatures of keepers, to its form
// in a report. It returns false unless p asks to remove a box and can still succeed.
func readPetition(v circlestate.View, p circlestate.Petition, names map[ident.AccountID]string) (Petition, bool) {
	r := v.Roster()
	body, err := p.Change.RemoveBody()
	if err != nil {
		return Petition{}, false
	}
	signed, missing, err := r.MergeSignatures(p.Change)
	if err != nil {
		return Petition{}, false // the petition can no longer succeed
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
