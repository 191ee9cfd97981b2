// Package api is the local HTTP interface of a box, JSON on a unix socket in its
// state directory, and its Go client. Who may open the socket is the machine's
// administrator: nothing here asks for a login, and only what is signed with a
// keeper's key needs the keeper's password.
package api

import (
	"cmp"
	"net/netip"
	"time"

	"redhen/appliance/health/degraded"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/provision/ident"
)

// BoxInfo is what a box says of itself.
type BoxInfo struct {
	ID            ident.BoxID `json:"id"`
	Claimed       bool        `json:"claimed"`        // it is in a circle
	HasLeftCircle bool        `json:"left,omitempty"` // it has left Circle, and can be used anew
	Circle        string      `json:"circle,omitempty"`
	Name          string      `json:"name,omitempty"`
	House         string      `json:"house,omitempty"`
	WebAddress    string      `json:"pages,omitempty"` // host:port of the pages; empty when there are none
	Port          int         `json:"port"`            // for other boxes
	// Addresses are where other boxes may call it, as far as it knows.
	Addresses []netip.AddrPort `json:"addresses,omitempty"`
	// ClaimCode is what a person types to claim a fresh box from afar, to receive a gift,
	// and to set a new password after the card asked for that.
	ClaimCode string `json:"claimCode,omitempty"`
	// HasPrintedClaimCode says that the code on the paper of a gift serves, and no other.
	HasPrintedClaimCode bool `json:"paper,omitempty"`
	// IsGift says that the box is kept by its giver until somebody receives it.
	IsGift    bool            `json:"gift,omitempty"`
	FirstBoot FirstBootStatus `json:"start,omitzero"`
	// DegradedReason says why the box cannot do its work. It then tells nothing of a circle, and cannot be claimed.
	DegradedReason degraded.Reason `json:"stuck,omitzero"`
	// MaxLevel is what this redhen reads at most, Agreed what the circle has agreed to keep.
	MaxLevel    uint64 `json:"level,omitempty"`
	CircleLevel uint64 `json:"agreed,omitempty"`
}

// FirstBootStatus is what the card asked of the box, and how far that is.
type FirstBootStatus struct {
	Phase             firstboot.Stage    `json:"doing,omitempty"`
	Message           string             `json:"sentence,omitempty"`
	Circle            string             `json:"circle,omitempty"`
	VerificationWords []VerificationWord `json:"words,omitempty"`
	Problems          []string           `json:"problems,omitempty"` // with the card
}

// IsZero reports whether there is nothing to say.
func (s FirstBootStatus) IsZero() bool { return s.Phase == firstboot.StageIdle && len(s.Problems) == 0 }

// NewFirstBootStatus tells a state of a box's start.
func NewFirstBootStatus(w *i18n.Translator, s firstboot.State) FirstBootStatus {
	return FirstBootStatus{s.Stage, cmp.Or(s.Message.Translate(w), s.EnglishMessage), s.CircleName, toVerificationWords(s.VerificationWords), s.TranslateProblems(w)}
}

// KeeperCredentials is the person who keeps the box that is being set up.
type KeeperCredentials struct {
	Login    string `json:"login"`
	FullName string `json:"fullName,omitempty"`
	Password string `json:"password"`
}

// CreateCircleRequest is a circle to begin.
type CreateCircleRequest struct {
	Circle string            `json:"circle"`
	House  string            `json:"house"`
	Box    string            `json:"box"`
	Keeper KeeperCredentials `json:"keeper"`
}

// JoinRequest is a circle to enter.
type JoinRequest struct {
	Ticket string `json:"ticket"`
	House  string `json:"house"`
	// SameHouse says that House is a house of the circle, where the box stands too.
	SameHouse bool   `json:"sameHouse,omitempty"`
	Box       string `json:"box"`
	// Keeper is new in the circle, or an account of it with its password.
	Keeper KeeperCredentials `json:"keeper"`
}

// JoinProgress is one line of what Join tells while it waits.
type JoinProgress struct {
	Stage             string             `json:"stage,omitempty"`   // "connecting", "waiting", "admitted"
	LastConnectError  string             `json:"trouble,omitempty"` // why the last try to connect failed
	Circle            string             `json:"circle,omitempty"`
	Inviter           string             `json:"inviter,omitempty"` // name of the inviting box
	VerificationWords []VerificationWord `json:"words,omitempty"`
	// What the circle is like, once the inviting box has answered.
	Houses           []string `json:"houses,omitempty"`
	Keepers          []string `json:"keepers,omitempty"` // login names of those who keep a box
	KeeperHasAccount bool     `json:"known,omitempty"`   // the keeper's account is one of the circle
	Error            *Error   `json:"error,omitempty"`   // it did not work; the last line
	Done             bool     `json:"done,omitempty"`    // it worked; the last line
}

// The stages of a Step.
const (
	StageConnecting = "connecting"
	StageWaiting    = "waiting"
	StageAdmitted   = "admitted"
)

// ToggleRequest is a setting that is on or off.
type ToggleRequest struct {
	On bool `json:"on"`
}

// VerificationWord is one of the four that both sides of a pairing show.
type VerificationWord struct {
	Picture string `json:"picture"`
	Text    string `json:"text"`
}

// InviteBoxRequest asks for a ticket.
type InviteBoxRequest struct {
	AutoApprove     bool  `json:"waived,omitempty"`  // let the box in without asking anybody
	LifetimeSeconds int64 `json:"seconds,omitempty"` // life; zero is ten minutes
}

// Ticket is an invite for one box. It holds the secret: it is shown, never logged.
type Ticket struct {
	ID          string    `json:"id"`
	Text        string    `json:"ticket"`
	Link        string    `json:"link"`
	Expires     time.Time `json:"expires"`
	VersionHint string    `json:"image,omitempty"` // a sentence: which redhen the new box is to have; empty: any
}

// InviteUserRequest asks for an invitation of a person without a box.
type InviteUserRequest struct {
	Login    string `json:"login,omitempty"` // a proposal
	FullName string `json:"fullName,omitempty"`
}

// UserInvitation lets one person make an account.
type UserInvitation struct {
	Code    string    `json:"code"`
	Expires time.Time `json:"expires"`
}

// InviteList are the open tickets and who came with them.
type InviteList struct {
	PendingBoxes []PendingBox   `json:"waiting"`
	Tickets      []IssuedTicket `json:"tickets"`
	// OutdatedBoxes tells of boxes that came with a ticket, and were too old.
	OutdatedBoxes []status.Fault `json:"outdated,omitempty"`
}

// PendingBox is a box that waits for somebody to let it in.
type PendingBox struct {
	Box               string             `json:"box"`
	ID                ident.BoxID        `json:"id"`
	House             string             `json:"house"`
	Keeper            string             `json:"keeper"`
	Ticket            string             `json:"ticket"`
	IsGift            bool               `json:"gift,omitempty"` // kept by the giver until Keeper takes it
	VerificationWords []VerificationWord `json:"words"`
	WaitingSince      time.Time          `json:"since"`
	// KeeperHasAccount says that the keeper is in the circle already and gave the right password,
	// SameHouse that the house has a box of the circle already.
	KeeperHasAccount bool `json:"known,omitempty"`
	SameHouse        bool `json:"sameHouse,omitempty"`
	// IsRejoining says that the box was in the circle, was given up, and asks to come home.
	IsRejoining bool `json:"back,omitempty"`
	// NeedsUpdate says that it has to be updated before it can.
	NeedsUpdate bool `json:"tooOld,omitempty"`
}

// IssuedTicket is a ticket that this box made.
type IssuedTicket struct {
	ID             string    `json:"id"`
	State          string    `json:"state"` // "open", "used", "revoked", "burnt", "expired"
	CreatedAt      time.Time `json:"made"`
	Expires        time.Time `json:"expires"`
	AutoApprove    bool      `json:"waived,omitempty"`
	FailedAttempts int       `json:"wrong,omitempty"` // wrong tries
	GiftHouse      string    `json:"gift,omitempty"`  // house of the box that it was put onto a card for
}

// Account is a person of the circle.
type Account struct {
	Login            string          `json:"login"`
	ID               ident.AccountID `json:"id"`
	FullName         string          `json:"fullName,omitempty"`
	Space            string          `json:"space,omitempty"`
	Boxes            []string        `json:"boxes,omitempty"` // that the person keeps
	AppPasswordCount int             `json:"devices"`
	Created          time.Time       `json:"created"`
}

// AddAccountRequest is a person to be added.
type AddAccountRequest struct {
	Login    string `json:"login"`
	FullName string `json:"fullName,omitempty"`
	Password string `json:"password"`
}

// SetPasswordRequest sets a password. Old is needed by a keeper who wants to keep the
// right to sign: without it the password is set by presence at this box.
type SetPasswordRequest struct {
	OldPassword string `json:"old,omitempty"`
	Password    string `json:"password"`
}

// AppPassword is a password of its own for one program or machine.
type AppPassword struct {
	ID       string    `json:"id"`
	Label    string    `json:"label"`
	Created  time.Time `json:"created"`
	Password string    `json:"password,omitempty"` // only once, when it is made
}

// DeclareLostRequest says that a box is lost for good, or stolen, in the name of a keeper.
type DeclareLostRequest struct {
	Box         string `json:"box"`
	Replacement string `json:"replacement,omitempty"`
	Stolen      bool   `json:"stolen,omitempty"` // it is in wrong hands, and is never let in again
	Keeper      string `json:"keeper"`
	Password    string `json:"password"`
	Confirm     string `json:"confirm"` // the name of the box's house, as typed
}

// ChooseSideRequest picks the side that goes on, where two went on alone, by one of its houses.
type ChooseSideRequest struct {
	House    string `json:"house"`
	Keeper   string `json:"keeper"`
	Password string `json:"password"`
}

// SignatureResult is what became of Gone.
type SignatureResult struct {
	SignaturesNeeded int `json:"more"` // keepers who must say the same before it counts
}

// Space is a space of the circle.
type Space struct {
	Name   string `json:"name"`
	Title  string `json:"title,omitempty"`
	Owner  string `json:"owner"` // login name
	Copies int    `json:"copies"`
	IsSite bool   `json:"site,omitempty"`
}

// FileEntry is a file or directory of a space.
type FileEntry struct {
	Path    string    `json:"path"`
	Name    string    `json:"name"`
	IsDir   bool      `json:"dir,omitempty"`
	Size    int64     `json:"size,omitempty"`
	ModTime time.Time `json:"modTime"`
	Version string    `json:"version,omitempty"`
}
