package disklock

import (
	"cmp"
	"slices"
	"time"

	"redhen/provision/ident"
)

// Mode is a keeper's choice of when their box is locked.
type Mode string

// The modes. The values are stored and must never change.
const (
	ModeFriends Mode = "friends" // while another house can unlock the box; the default
	ModeNever   Mode = "never"
	ModeAlways  Mode = "always" // even if a start then needs a password
)

// State says whether a box is protected, or why it is not.
type State string

// The states. The values are stored and must never change.
const (
	StateOff         State = "off"         // locking is off for the circle
	StateNever       State = "never"       // the keeper chose ModeNever
	StateUnsupported State = "unsupported" // the machine cannot encrypt
	StateAlone       State = "alone"       // there is no other house
	StateWaiting     State = "waiting"     // the box waits for another house, its turn or a restart
	StateNoSpace     State = "no-space"    // the disk is too full for the migration
	StateMigrating   State = "migrating"
	StateWiping      State = "wiping"
	StateUntested    State = "untested"  // no other house has unlocked the box at a start yet
	StateNoHelp      State = "no-help"   // no other house has shown that it can unlock the box
	StateOldRelay    State = "old-relay" // a rented relay is too old to serve locked boxes
	StateFailed      State = "failed"
	StateLocked      State = "locked" // the key is not on the disk
)

// The values of [BoxStatus.Detail] in [StateUnsupported].
const (
	DetailFeatureOff = "feature-off" // ext4 needs "tune2fs -O encrypt"
	DetailKernel     = "kernel"
	DetailFileSystem = "file-system"
	DetailSpansDisks = "spans-disks" // the state directory contains a link or a mount
)

// The values of [BoxStatus.Detail] that say what a box in [StateWaiting], [StateWiping] or
// [StateNoHelp] waits for. They are phrases, because older releases show them to keepers unchanged.
const (
	DetailNoHouseOnline  = "no other house is online"
	DetailNoRouter       = "the router's hardware address is unknown"
	DetailKeyUnconfirmed = "no other house has confirmed the key"
	DetailTurnTaken      = "an update or another box's restart must finish first"
	DetailNoQuorum       = "the circle has not confirmed the restart"
	DetailRestartPending = "the box is about to restart"
)

// WaitsFor returns the stable code of what the box waits for, or "" if it has reported no cause.
func (b BoxStatus) WaitsFor() string {
	return map[string]string{
		DetailNoHouseOnline: "other-house", DetailNoRouter: "router", DetailKeyUnconfirmed: "confirmation",
		DetailTurnTaken: "turn", DetailNoQuorum: "majority", DetailRestartPending: "restart",
	}[b.Detail]
}

// DetailUnwiped is the [BoxStatus.Detail] of a box in [StateLocked] whose free space may still hold
// data from before the encryption.
const DetailUnwiped = "unwiped"

// BoxStatus is what a box has last reported about its encryption.
type BoxStatus struct {
	Box                ident.BoxID
	BoxName, HouseName string
	Mode               Mode
	State              State
	Detail             string // a Detail constant, or the error in StateFailed
	IsEncrypted        bool
	IsOffline          bool // the report may be out of date; set only in [Status.Boxes]
}

// IsProtected reports whether a thief would find neither a key nor old data on the box.
func (b BoxStatus) IsProtected() bool { return b.State == StateLocked && b.Detail != DetailUnwiped }

// NeedsKeeper reports whether the box stays unprotected until a person acts, although nobody has
// chosen that.
func (b BoxStatus) NeedsKeeper() bool {
	return b.Detail == DetailUnwiped || b.Detail == DetailNoRouter ||
		slices.Contains([]State{StateUnsupported, StateNoSpace, StateUntested, StateOldRelay, StateFailed}, b.State)
}

// Cause is the reason why a locked box needs a keeper's approval.
type Cause string

// The causes.
const (
	CauseOtherRouter    Cause = "other-router"
	CauseTooManyRouters Cause = "too-many-routers"
	CauseRemoved        Cause = "removed" // the box has left, or a keeper has reported it lost or stolen
)

// Request describes a locked box that has asked this box for its key and needs approval.
type Request struct {
	Box                ident.BoxID
	BoxName, HouseName string
	KeeperID           ident.AccountID
	Cause              Cause
	Since              time.Time

	lastAskedAt, approvedUntil time.Time
}

// Status describes the encryption of the circle as this box knows it.
type Status struct {
	CanEnable          bool // the circle has the required format level
	Houses             int
	Enabled            bool
	HasUnconfirmedCode bool        // a new or merged circle's recovery code has not been typed back
	CheckedAt          time.Time   // when a keeper last showed that they have a password or the code
	Boxes              []BoxStatus // the active boxes
	Requests           []Request
}

// ProtectsAllBoxes reports whether encryption is on and every box is protected.
func (s Status) ProtectsAllBoxes() bool {
	return s.Enabled && !slices.ContainsFunc(s.Boxes, func(b BoxStatus) bool { return !b.IsProtected() })
}

// IsAsking reports whether a box is running and waits for approval.
func (s Status) IsAsking(box ident.BoxID) bool {
	return slices.ContainsFunc(s.Requests, func(r Request) bool { return r.Box == box })
}

// Status returns the current status without contacting other boxes.
func (m *Manager) Status() Status {
	v := m.readCircle()
	if v.roster == nil {
		return Status{}
	}
	own := m.settings.Load().following(v.policy)
	s := Status{
		CanEnable: v.level >= formatLevel, Houses: len(v.roster.ActiveHouses()),
		Enabled: own.Enabled, HasUnconfirmedCode: v.policy.PendingCode != "",
	}
	if v.policy.CheckedAt != 0 {
		s.CheckedAt = time.UnixMilli(v.policy.CheckedAt)
	}
	online := append(m.connectedBoxes(), m.cfg.Host.Self())
	for _, b := range v.roster.ActiveBoxes() {
		box := m.boxStatus(v, b.ID)
		box.IsOffline = !slices.Contains(online, b.ID)
		s.Boxes = append(s.Boxes, box)
		s.HasUnconfirmedCode = s.HasUnconfirmedCode || v.records[b.ID].HasFormerCode
	}
	for _, r := range m.peers.pruneRequests(m.connectedBoxes) {
		b, house := v.boxAndHouse(r.Box)
		r.BoxName, r.HouseName, r.KeeperID = b.Name, house.Name, b.KeeperID
		s.Requests = append(s.Requests, r)
	}
	return s
}

// BoxStatus returns the last report of a box, which may have left the circle since.
func (m *Manager) BoxStatus(box ident.BoxID) BoxStatus { return m.boxStatus(m.readCircle(), box) }

func (m *Manager) boxStatus(v circleView, box ident.BoxID) BoxStatus {
	r := v.records[box]
	if own := m.report.Load(); own != nil && box == m.cfg.Host.Self() {
		r = *own // the circle state is out of date while there is no quorum
		r.Mode = m.settings.Load().Mode
	}
	r.Mode = cmp.Or(r.Mode, ModeFriends)
	r.State = cmp.Or(r.State, StateOff)
	if r.State == StateOff && v.policy.Enabled {
		r.State = StateWaiting
	}
	b, house := v.boxAndHouse(box)
	return BoxStatus{Box: box, BoxName: b.Name, HouseName: house.Name, Mode: r.Mode, State: r.State, Detail: r.Detail, IsEncrypted: r.IsEncrypted}
}
