// Package api defines the requests and responses of a box's local HTTP API, and implements its Go
// client. The API exchanges JSON over a Unix socket in the box's state directory. Package apiserver
// implements the handlers.
//
// Anyone who can open the socket is treated as the machine's administrator, so no request requires
// a login. Only requests that are signed with a keeper's key require the keeper's password.
//
// # Terms
//
//   - A space is a tree of files, such as the files of one user, an album, or a site.
//   - A ticket is an invitation that lets one box join the circle.
//   - To claim a new box is to become its keeper.
//   - A gift is a box that a keeper prepares for a friend.
//   - In a drill, a house goes silent to test that the circle works without it.
//   - In a takeover, the circle continues without lost houses that it needed for a quorum.
//   - A box retires when it leaves the circle voluntarily.
//   - A scrub rereads all stored data to detect corruption.
//   - A journal is the file that holds the writes of a box that no other house has yet.
//   - The format level determines which data formats all boxes of the circle can read.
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
	"redhen/provision/pair"
)

// BoxInfo is a box's description of itself.
type BoxInfo struct {
	ID            ident.BoxID `json:"id"`
	IsClaimed     bool        `json:"claimed"`        // the box belongs to a circle
	HasLeftCircle bool        `json:"left,omitempty"` // the box has left its circle and can be reset
	CircleName    string      `json:"circle,omitempty"`
	Name          string      `json:"name,omitempty"`
	HouseName     string      `json:"house,omitempty"`
	WebAddress    string      `json:"pages,omitempty"` // host:port of the web interface; empty if none
	PeerPort      int         `json:"port"`            // port for connections from other boxes
	// PeerAddresses lists the addresses at which other boxes can connect to this box, as far as it
	// knows.
	PeerAddresses []netip.AddrPort `json:"addresses,omitempty"`
	// ClaimCode is the code that a user types to become the keeper of a new box remotely, to
	// receive a box that a friend prepared as a gift, or to set a new password after a password
	// reset was requested through the SD card.
	ClaimCode string `json:"claimCode,omitempty"`
	// HasPrintedClaimCode reports that the box is a gift whose recipient must type the code from
	// the printed card that came with it. No other code is accepted.
	HasPrintedClaimCode bool `json:"paper,omitempty"`
	// IsGift reports that the box was prepared as a gift for a friend and has not been received
	// yet. Until then, the giver is its keeper.
	IsGift    bool            `json:"gift,omitempty"`
	FirstBoot FirstBootStatus `json:"start,omitzero"`
	// DegradedReason is the reason why the box cannot operate. A degraded box reports nothing about
	// its circle and cannot be claimed.
	DegradedReason degraded.Reason `json:"stuck,omitzero"`
	// MaxFormatLevel is the highest format level (version of the data formats) that this redhen
	// version can read. CircleFormatLevel is the level that the boxes of the circle have agreed to
	// use.
	MaxFormatLevel    uint64 `json:"level,omitempty"`
	CircleFormatLevel uint64 `json:"agreed,omitempty"`
}

// FirstBootStatus describes the progress of the automatic setup that a configuration file on the SD
// card requests when a box first boots.
type FirstBootStatus struct {
	Phase             firstboot.Stage    `json:"doing,omitempty"`
	Message           string             `json:"sentence,omitempty"`
	CircleName        string             `json:"circle,omitempty"`
	VerificationWords []VerificationWord `json:"words,omitempty"`
	SDCardProblems    []string           `json:"problems,omitempty"` // problems with the SD card
}

// IsZero reports whether there is no setup activity and no problem to report.
func (s FirstBootStatus) IsZero() bool {
	return s.Phase == firstboot.StageIdle && len(s.SDCardProblems) == 0
}

// NewFirstBootStatus converts a first boot state to its API form, with messages in the language of
// w.
func NewFirstBootStatus(w *i18n.Translator, s firstboot.State) FirstBootStatus {
	return FirstBootStatus{s.Stage, cmp.Or(s.Message.Translate(w), s.EnglishMessage), s.CircleName, NewVerificationWords(s.VerificationWords), s.TranslateProblems(w)}
}

// KeeperCredentials describes the keeper of the box that is being set up.
type KeeperCredentials struct {
	Login    string `json:"login"`
	FullName string `json:"fullName,omitempty"`
	Password string `json:"password"`
}

// CreateCircleRequest is a request to create a new circle.
type CreateCircleRequest struct {
	CircleName        string            `json:"circle"`
	HouseName         string            `json:"house"`
	BoxName           string            `json:"box"`
	KeeperCredentials KeeperCredentials `json:"keeper"`
}

// JoinRequest is a request to join an existing circle.
type JoinRequest struct {
	TicketText string `json:"ticket"`
	HouseName  string `json:"house"`
	// JoinsExistingHouse reports that HouseName names a house that already belongs to the circle, and
	// that the joining box is located there too.
	JoinsExistingHouse bool   `json:"sameHouse,omitempty"`
	BoxName            string `json:"box"`
	// KeeperCredentials is either a new user or an existing account of the circle with its password.
	KeeperCredentials KeeperCredentials `json:"keeper"`
}

// JoinProgress is one line of the progress stream of [Client.JoinCircle].
type JoinProgress struct {
	Stage             string             `json:"stage,omitempty"`   // "connecting", "waiting" or "admitted"
	LastConnectError  string             `json:"trouble,omitempty"` // why the last connection attempt failed
	CircleName        string             `json:"circle,omitempty"`
	InvitingBoxName   string             `json:"inviter,omitempty"` // name of the inviting box
	VerificationWords []VerificationWord `json:"words,omitempty"`
	// CircleHouses, CircleKeepers and KeeperHasAccount describe the circle that is being joined.
	// They are set once the inviting box has responded.
	CircleHouses     []string `json:"houses,omitempty"`
	CircleKeepers    []string `json:"keepers,omitempty"` // login names of the users who keep a box
	KeeperHasAccount bool     `json:"known,omitempty"`   // the keeper already has an account in the circle
	Error            *Error   `json:"error,omitempty"`   // set on the last line if joining failed
	Done             bool     `json:"done,omitempty"`    // set on the last line if joining succeeded
	// Diagnosis says why the inviting box is not connected. It is set after about three minutes.
	Diagnosis status.ConnectivityDiagnosis `json:"way,omitzero"`
}

// The values of the Stage field of [JoinProgress].
const (
	StageConnecting = "connecting"
	StageWaiting    = "waiting"
	StageAdmitted   = "admitted"
)

// ToggleRequest is a request to turn a setting on or off.
type ToggleRequest struct {
	On bool `json:"on"`
}

// RenameRequest holds new names for this box and for its house. An empty name is left unchanged.
type RenameRequest struct {
	HouseName string `json:"house,omitempty"`
	BoxName   string `json:"box,omitempty"`
}

// VerificationWord is one of the four words that both sides display during pairing, so that users
// can compare them.
type VerificationWord struct {
	Emoji string `json:"picture"`
	Text  string `json:"text"`
}

// NewVerificationWords converts the verification words of a pairing to their API form.
func NewVerificationWords(words []pair.VerificationWord) (list []VerificationWord) {
	for _, w := range words {
		list = append(list, VerificationWord{w.Emoji, w.Text})
	}
	return list
}

// InviteBoxRequest is a request for a ticket, which is an invitation that lets one box join the
// circle.
type InviteBoxRequest struct {
	AutoApprove     bool  `json:"waived,omitempty"`  // admit the box without asking anyone
	LifetimeSeconds int64 `json:"seconds,omitempty"` // ticket lifetime; zero means ten minutes
}

// Ticket is an invitation that lets one box join the circle. It contains the secret with which the
// box proves that it was invited, so it may be displayed but must never be logged.
type Ticket struct {
	ID                  string     `json:"id"`
	Text                string     `json:"ticket"`
	Link                string     `json:"link"`
	Expires             time.Time  `json:"expires"`
	RequiredVersionHint string     `json:"image,omitempty"` // a sentence naming the redhen version that the new box needs; empty if any version will do
	Disk                DiskAdvice `json:"disk,omitzero"`
	// Warning is set if the invitation may work only within the home network of this box.
	Warning status.ConnectivityDiagnosis `json:"way,omitzero"`
}

// InviteUserRequest is a request to invite a user who has no box.
type InviteUserRequest struct {
	Login    string `json:"login,omitempty"` // suggested login name
	FullName string `json:"fullName,omitempty"`
}

// UserInvitation allows one user to create an account.
type UserInvitation struct {
	Code    string    `json:"code"`
	Expires time.Time `json:"expires"`
}

// InviteList lists the tickets (invitations to join the circle) that this box issued, and the boxes
// that are waiting for approval to join.
type InviteList struct {
	PendingBoxes []PendingBox   `json:"waiting"`
	Tickets      []IssuedTicket `json:"tickets"`
	// OutdatedBoxes describes the boxes that tried to join with an invitation but whose software
	// was too old.
	OutdatedBoxes []status.Fault `json:"outdated,omitempty"`
}

// PendingBox is a box that is waiting for someone to admit it to the circle.
type PendingBox struct {
	BoxName           string             `json:"box"`
	ID                ident.BoxID        `json:"id"`
	HouseName         string             `json:"house"`
	KeeperName        string             `json:"keeper"`
	TicketID          string             `json:"ticket"`
	IsGift            bool               `json:"gift,omitempty"` // the box was prepared for a friend; the giver is its keeper until KeeperName receives it
	VerificationWords []VerificationWord `json:"words"`
	WaitingSince      time.Time          `json:"since"`
	// KeeperHasAccount reports that the keeper of the joining box already has an account in the
	// circle and gave its correct password. JoinsExistingHouse reports that the joining box is in a
	// house that already has a box of the circle.
	KeeperHasAccount   bool `json:"known,omitempty"`
	JoinsExistingHouse bool `json:"sameHouse,omitempty"`
	// IsRejoining reports that the box was removed from the circle and is asking to rejoin.
	IsRejoining bool `json:"back,omitempty"`
	// NeedsUpdate reports that the box must be updated before it can rejoin.
	NeedsUpdate bool `json:"tooOld,omitempty"`
}

// IssuedTicket describes a ticket (an invitation for one box to join the circle) that this box
// issued.
type IssuedTicket struct {
	ID             string    `json:"id"`
	State          string    `json:"state"` // "open", "used", "revoked", "burnt" (locked after failed attempts) or "expired"
	CreatedAt      time.Time `json:"made"`
	Expires        time.Time `json:"expires"`
	AutoApprove    bool      `json:"waived,omitempty"`
	FailedAttempts int       `json:"wrong,omitempty"`    // attempts to join with a wrong ticket secret
	GiftHouse      string    `json:"gift,omitempty"`     // if the ticket is for a box prepared as a gift, the recipient's house
	GiftPerson     string    `json:"gift-for,omitempty"` // if the ticket is for a gift, the recipient's name
	// Diagnosis says why no box has connected with an open invitation.
	Diagnosis status.ConnectivityDiagnosis `json:"way,omitzero"`
}

// Account describes a user of the circle.
type Account struct {
	Login            string          `json:"login"`
	ID               ident.AccountID `json:"id"`
	FullName         string          `json:"fullName,omitempty"`
	SpaceName        string          `json:"space,omitempty"`
	KeptBoxNames     []string        `json:"boxes,omitempty"` // names of the boxes that the user keeps
	AppPasswordCount int             `json:"devices"`
	CreatedAt        time.Time       `json:"created"`
}

// AddAccountRequest is a request to add a user.
type AddAccountRequest struct {
	Login    string `json:"login"`
	FullName string `json:"fullName,omitempty"`
	Password string `json:"password"`
}

// SetPasswordRequest is a request to set a user's password. A keeper's signing key is encrypted
// with the password, so a keeper must provide the old password to retain that key. Without the old
// password, the reset is authorized by local access to this box.
type SetPasswordRequest struct {
	OldPassword string `json:"old,omitempty"`
	Password    string `json:"password"`
}

// AppPassword is a separate password for one client or machine.
type AppPassword struct {
	ID        string    `json:"id"`
	Label     string    `json:"label"`
	CreatedAt time.Time `json:"created"`
	Password  string    `json:"password,omitempty"` // returned only once, on creation
}

// DeclareLostRequest is a keeper's declaration that a box is permanently lost or stolen.
type DeclareLostRequest struct {
	BoxNameOrID    string `json:"box"`
	ReplacementBox string `json:"replacement,omitempty"`
	IsStolen       bool   `json:"stolen,omitempty"` // the box is in the wrong hands and is never readmitted
	KeeperLogin    string `json:"keeper"`
	Password       string `json:"password"`
	TypedHouseName string `json:"confirm"` // name of the box's house, as typed by the user
}

// ChooseSideRequest selects which side's history the whole circle adopts after two parts of the
// circle continued independently. The side is identified by one of its houses.
type ChooseSideRequest struct {
	HouseName   string `json:"house"`
	KeeperLogin string `json:"keeper"`
	Password    string `json:"password"`
}

// DeclareLostResult is the result of a [DeclareLostRequest].
type DeclareLostResult struct {
	SignaturesNeeded   int  `json:"more"`                         // keepers who must still sign before it takes effect
	ReplacementIgnored bool `json:"replacementIgnored,omitempty"` // the box was removed without the requested replacement, because the first keeper to sign named none
}

// SignatureResult is the result of a request that several keepers may have to sign, such as a
// [HandoverRequest].
type SignatureResult struct {
	SignaturesNeeded int `json:"more"` // keepers who must still sign before it takes effect
}

// Space describes a space of the circle.
type Space struct {
	Name       string `json:"name"`
	Title      string `json:"title,omitempty"`
	OwnerLogin string `json:"owner"` // login name
	CopyCount  int    `json:"copies"`
	IsSite     bool   `json:"site,omitempty"`
}

// FileEntry describes a file or directory in a space.
type FileEntry struct {
	Path      string    `json:"path"`
	Name      string    `json:"name"`
	IsDir     bool      `json:"dir,omitempty"`
	Size      int64     `json:"size,omitempty"`
	ModTime   time.Time `json:"modTime"`
	VersionID string    `json:"version,omitempty"`
	HasMore   bool      `json:"more,omitempty"` // the listing of a bucket continues after this entry
	// HasSidecar is true if the file has metadata that an export saves as NAME.xmp.
	HasSidecar bool `json:"sidecar,omitempty"`
	// SaveAs is the name for this entry in an export, if the sidecar of another file needs its name.
	SaveAs string `json:"saveAs,omitempty"`
}
