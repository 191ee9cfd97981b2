package facts

import (
	"slices"
	"time"

	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Circle is the part of the circle state that a report needs. It contains no secrets.
type Circle struct {
	ID               ident.CircleID // the ID under which outsiders, such as relays, know the circle
	Name             string
	Houses           []House         // houses that have active boxes
	Boxes            []Box           // active boxes
	Spaces           []Space         // the first entry is the shard that holds the circle's own state
	SplitOffSpaces   []SplitOffSpace // spaces that stayed with the other houses when the circle split in two
	RemovalPetitions []status.Petition
	StolenBoxes      []Theft                 // boxes that were declared stolen
	LastDrill        *status.DrillResult     // the most recent simulated outage of a house, or nil
	LostBoxes        map[ident.BoxID]LostBox // boxes that were removed, other than by a split
	// HouseOfflineSince maps the name of each house that the event log records as offline to the start
	// of its outage.
	HouseOfflineSince map[string]time.Time
	// Logins holds the login name of each user who has not been removed.
	Logins map[ident.AccountID]string
}

// House identifies a house.
type House struct {
	ID   ident.HouseID
	Name string
}

// Box describes one active box.
type Box struct {
	ID                  ident.BoxID
	Name                string
	HouseID             ident.HouseID
	KeeperName          string // full name, or else login name
	QuotaBytes          int64  // space offered to the circle; 0 means no limit
	FormatLevel         uint64 // the newest data format version that the box can read; 0 if not announced
	HasOutdatedSoftware bool   // the box's software lacks a data format that another box supports, so the circle cannot use that format
	// LANBoxesInOtherHouses lists the boxes that are on the same local network as this box, but
	// that this box's keeper has confirmed to be in another house.
	LANBoxesInOtherHouses []ident.BoxID
	RefusedUsers          []ident.AccountID // users whose files the keeper refuses to store
	IsLeaving             bool
	TrafficCap            circlestate.TrafficCap
	IsSilent              bool // the circle does not count the box's replicas, because it is offline for long or reported lost
	// JoinedThroughSplit is set if this circle was formed by splitting off from another circle, and the
	// box was named as one of the members that move to it.
	JoinedThroughSplit bool
	// EvictionNotices holds, for each user in RefusedUsers, the advance notice that this box will
	// remove that user's files after a waiting period. It is empty while a box of the circle needs
	// a software update, because the waiting periods do not run until then.
	EvictionNotices map[ident.AccountID]circlestate.EvictionNotice
}

// AcceptsSpace reports whether the keeper of a box allows it to hold a space.
func (b Box) AcceptsSpace(sf Space) bool {
	return sf.ID == ident.CircleShard || !b.IsLeaving && !slices.Contains(b.RefusedUsers, sf.OwnerID)
}

// earlyPurgeFormatLevel is the first data format version (format level) that lets the circle purge files
// from the trash ahead of time to free disk space.
const earlyPurgeFormatLevel = 2

// BlocksEarlyPurge reports whether the box b needs a software update before the circle can purge
// files from the trash ahead of time to free disk space.
func (b Box) BlocksEarlyPurge() bool {
	return b.HasOutdatedSoftware && b.FormatLevel < earlyPurgeFormatLevel
}

// Space describes one space.
type Space struct {
	ID           ident.ShardID
	Name         string // empty for the circle state shard
	Title        string // if empty, derived from the owner or the name
	OwnerName    string // the owner's display name, for a personal space
	WantedCopies int
	// AlbumOwnerName is the display name of the owner if the space is an album. An album has no Title
	// here, because every user can read a report.
	AlbumOwnerName string
	// IsSite is set for a website. A report refers to a website by its name, because its title may
	// be private to its authors.
	IsSite bool
	// IsBucket is set for an S3 bucket, including that of a service.
	IsBucket bool

	CreatedAt          time.Time              // by the clock of the box that created the space
	OwnerID            ident.AccountID        // the account that owns the space
	PlacementBoxes     []ident.BoxID          // the boxes assigned to hold a replica; may include removed boxes
	MayHaveLostReplica bool                   // a removed box may have held a replica
	LossRecord         *circlestate.LostSpace // nil unless the circle has recorded that no box has the space
	PossibleAuthors    []ident.AccountID      // see [circlestate.View.PossibleAuthors]
	MemberLogins       []string               // login names of the owner and the members
	PrivateTitle       string                 // the title of an album or site, shown only to MemberLogins
}

// SplitOffSpace describes a space that stayed with the other side of a circle split. Houses names
// the houses of that side.
//
// When a circle splits in two, a space may stay with the houses on the other side. Such a space is
// not lost, but this circle is not responsible for it. It is listed separately, so that its owner
// and members, and nobody else, can be told where it is.
type SplitOffSpace struct {
	Space
	HouseNames []string
}

// LostBox names a box that is no longer in the circle.
type LostBox struct {
	BoxName, HouseName string
	ReportedAt         time.Time // when it was reported lost or stolen; zero if it left in an orderly way
	IsReplaced         bool      // a new or restored box has taken its place
}

// Theft describes a box that was declared stolen.
type Theft struct {
	Box                ident.BoxID
	WasLocked          bool // the box last reported that its disk was encrypted and did not hold the key
	BoxName, HouseName string
	DeclaredAt         time.Time // by the clock of the box where a keeper declared it
}

// UnlockRequest describes a locked box that gets its disk key only if a keeper approves.
type UnlockRequest struct {
	Box                ident.BoxID
	BoxName, HouseName string
	Cause              string // completes the message key "lock.request."
	Since              time.Time
}

// LostFile is a file whose content no box has.
type LostFile struct {
	Path   string   // in its space, without a leading slash
	Node   [16]byte // the file's ID in the catalog
	Author ident.AccountID
	// PathForAuthor is the path under which Author knows the file. It is empty if Author can no longer
	// open the file.
	PathForAuthor string
	// IsWithheld means that an album shows the file only to Author.
	IsWithheld bool
}
