package circlestate

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/placement"
)

// What a circle may hold at most, and how large a record may be.
const (
	MaxAccounts           = 4096
	MaxSpaces             = 4096
	MaxAppPasswords       = 32   // of one account
	MaxInvites            = 1024 // open at once
	MaxPetitions          = 64   // open at once
	MaxEvents             = 1000 // rows kept
	MaxRememberedCommands = 4096 // command IDs remembered
	MaxCopies             = 9    // of one space

	maxTextLen         = 255 // bytes of a name for people
	maxSecretSize      = 1024
	maxSettingsListLen = 1024
)

// Account is one person of the circle. Devices change only by AddAppPassword and
// RemoveAppPassword, so that a changed password never loses a device added meanwhile.
type Account struct {
	ID ident.AccountID `cbor:"1,keyasint"`
	// Name is what the person logs in with; see CheckName.
	Name string `cbor:"2,keyasint"`
	// FullName is what others read, at most 255 bytes.
	FullName string `cbor:"3,keyasint,omitempty"`
	// Password is a record of appliance/account, empty while none is set.
	Password []byte `cbor:"4,keyasint,omitempty"`
	// SessionEpoch ends all older sessions when it grows; it never shrinks.
	SessionEpoch uint64 `cbor:"5,keyasint,omitempty"`
	// KeeperKey is the public half of SealedKey; everybody has one, for a box to come.
	KeeperKey ed25519.PublicKey `cbor:"6,keyasint,omitempty"`
	// SealedKey is opened by the password alone.
	SealedKey    []byte        `cbor:"7,keyasint,omitempty"`
	AppPasswords []AppPassword `cbor:"8,keyasint,omitempty"`
	// Space is the account's own, zero when it has none.
	Space ident.ShardID `cbor:"9,keyasint,omitempty"`
	// InvitedBy is empty for the founder.
	InvitedBy ident.AccountID `cbor:"10,keyasint,omitempty"`
	Created   int64           `cbor:"11,keyasint,omitempty"`
	// Removed accounts keep their ID for ever and have neither name nor secrets in force.
	Removed bool `cbor:"12,keyasint,omitempty"`
	// Version is the log index of the last change, set by Apply: the If of the next one.
	Version uint64 `cbor:"13,keyasint,omitempty"`
	// Passkeys change only by AddPasskey and RemovePasskey.
	Passkeys []Passkey `cbor:"41,keyasint,omitempty"`
}

// AppPassword is a password of its own for one program or machine of an account.
type AppPassword struct {
	// ID is 1 to 32 of the characters of a login name.
	ID             string `cbor:"1,keyasint"`
	Name           string `cbor:"2,keyasint,omitempty"`
	PasswordRecord []byte `cbor:"3,keyasint,omitempty"`
	Created        int64  `cbor:"4,keyasint,omitempty"`
}

// Space is what one account or group keeps.
type Space struct {
	ID ident.ShardID `cbor:"1,keyasint"`
	// Name stands in addresses and follows CheckName; an account's own space bears its name.
	Name string `cbor:"2,keyasint"`
	// Title is what people read, at most 255 bytes; empty means Name.
	Title string          `cbor:"3,keyasint,omitempty"`
	Owner ident.AccountID `cbor:"4,keyasint"`
	// Copies wanted; zero means three.
	Copies  int    `cbor:"5,keyasint,omitempty"`
	Created int64  `cbor:"6,keyasint,omitempty"`
	Version uint64 `cbor:"7,keyasint,omitempty"`
	// InitialReplicas are the replicas that began it, set by Apply: the membership of the
	// shard at its first index, whatever its placement became since.
	InitialReplicas []placement.Replica `cbor:"8,keyasint,omitempty"`

	// The rest needs level 2. A new space may come with Members and a Site; after that they
	// change by their own commands alone.

	// Members stand in the order in which they came. The owner is none of them.
	Members []Member `cbor:"9,keyasint,omitempty"`
	// DeletedAt is since when it is hidden, in Unix milliseconds; zero while it is in use.
	DeletedAt int64 `cbor:"10,keyasint,omitempty"`
	// Site is nil for all but sites.
	Site *Site `cbor:"11,keyasint,omitempty"`
	// IsSharedFolder makes an album a shared folder: its first page is a list.
	IsSharedFolder bool `cbor:"12,keyasint,omitempty"`
}

// SpaceSpec is a space with the replicas that begin it, numbered from 1.
type SpaceSpec struct {
	Space    Space               `cbor:"1,keyasint"`
	Replicas []placement.Replica `cbor:"2,keyasint"`
}

// Placement says which boxes hold a shard. Version is the log index of the last
// change; Next is the replica ID to be given out next, and never falls.
type Placement struct {
	Version       uint64              `cbor:"1,keyasint,omitempty"`
	Replicas      []placement.Replica `cbor:"2,keyasint,omitempty"`
	NextReplicaID ident.ReplicaID     `cbor:"3,keyasint,omitempty"`
	// Era counts how often the shard went on without a majority of its voters, and
	// Begins is the replica with which the present era began; zero in the first one.
	Era             uint64          `cbor:"4,keyasint,omitempty"`
	EraFirstReplica ident.ReplicaID `cbor:"5,keyasint,omitempty"`

	// The rest needs level 2.

	// Lost is nil unless the space is lost. Then there are no Replicas.
	Lost *LostSpace `cbor:"6,keyasint,omitempty"`
	// LastResetEra is the last era that began empty; zero: none did.
	LastResetEra uint64 `cbor:"7,keyasint,omitempty"`
}

// ReplicaIDAt returns the replica that a box should hold, zero when none.
func (p Placement) ReplicaIDAt(box ident.BoxID) (id ident.ReplicaID) {
	for _, r := range p.Replicas {
		if r.Box == box {
			id = r.ID
		}
	}
	return id
}

// BoxSettings is what a keeper decided about a box. Only the box itself sets them.
type BoxSettings struct {
	// CircleQuota is the room for the circle in bytes; zero means no limit.
	CircleQuota int64 `cbor:"1,keyasint,omitempty"`
	// RefusedAccounts lists accounts whose spaces the box will not hold.
	RefusedAccounts []ident.AccountID `cbor:"2,keyasint,omitempty"`
	// UploadKBps limits bulk uploads, in 1,000 bytes a second; zero means no limit. It holds from
	// UploadLimitStart to UploadLimitEnd, in minutes after midnight on the box's clock; always when they are the same.
	UploadKBps       int64 `cbor:"3,keyasint,omitempty"`
	UploadLimitStart int   `cbor:"9,keyasint,omitempty"`
	UploadLimitEnd   int   `cbor:"10,keyasint,omitempty"`
	// NoAutoUpdate boxes do not update by themselves.
	NoAutoUpdate bool `cbor:"4,keyasint,omitempty"`
	// SupportedLevel is the newest format level that the program on the box can read.
	SupportedLevel uint64 `cbor:"5,keyasint,omitempty"`
	// NoDrills: the box takes no part in fire drills.
	NoDrills bool `cbor:"6,keyasint,omitempty"`
	// Retiring: the box is about to retire, and its copies move to others.
	Retiring bool `cbor:"7,keyasint,omitempty"`
	// UpdatingUntil: the box installs a release and may be away until then, in milliseconds.
	// No other box begins to meanwhile, since all of them hold the circle's own shard.
	UpdatingUntil int64 `cbor:"8,keyasint,omitempty"`
	// BoxesInOtherHouses lists boxes that are near on the network and yet stand in another house, by
	// the keeper's word.
	BoxesInOtherHouses []ident.BoxID `cbor:"11,keyasint,omitempty"`

	// The rest needs level 2.

	// EvictionNotices has the notices for Refuses as they were noted last, and is kept by Apply. Readers ask View.EvictionNotices.
	EvictionNotices map[ident.AccountID]EvictionNotice `cbor:"12,keyasint,omitempty"`
	// AccountQuotas is how many bytes the spaces of an account may take here; no entry means no limit.
	AccountQuotas map[ident.AccountID]int64 `cbor:"13,keyasint,omitempty"`
	// HiddenSites lists the sites that the box does not show.
	HiddenSites []ident.ShardID `cbor:"14,keyasint,omitempty"`
	// QuotaConfirmed: the keeper has confirmed Given as a bound for which copies may go.
	QuotaConfirmed bool `cbor:"15,keyasint,omitempty"`
}

const minutesPerDay = 24 * 60

// UploadLimitAt returns how many bytes of bulk a second the box may send at a moment, on the
// clock of its place; zero means as many as go.
func (b BoxSettings) UploadLimitAt(now time.Time) int64 {
	minute := now.Hour()*60 + now.Minute()
	applies := b.UploadLimitStart <= minute && minute < b.UploadLimitEnd
	switch {
	case b.UploadLimitStart == b.UploadLimitEnd:
		applies = true
	case b.UploadLimitStart > b.UploadLimitEnd: // over midnight
		applies = minute >= b.UploadLimitStart || minute < b.UploadLimitEnd
	}
	if !applies {
		return 0
	}
	return b.UploadKBps * 1000
}

// MaxUpdateDuration bounds how far ahead Updating may be, in milliseconds.
const MaxUpdateDuration = 60 * 60 * 1000

// Invite lets whoever knows the secret behind Hash make one account.
type Invite struct {
	Hash      [32]byte        `cbor:"1,keyasint"`
	Name      string          `cbor:"2,keyasint,omitempty"`
	FullName  string          `cbor:"3,keyasint,omitempty"`
	InvitedBy ident.AccountID `cbor:"4,keyasint"`
	Created   int64           `cbor:"5,keyasint,omitempty"`
	Expires   int64           `cbor:"6,keyasint"`
}

// Petition is a roster change that waits for further signatures.
type Petition struct {
	Change roster.Change `cbor:"1,keyasint"`
	// OpenedAt is the time of the first signature.
	OpenedAt int64 `cbor:"2,keyasint,omitempty"`
	// DueAt is when an inheritance has waited for long enough; zero until all have signed.
	DueAt int64 `cbor:"3,keyasint,omitempty"`
}

// Event is one row of the diary: what happened, for a page to put into words.
type Event struct {
	Time     int64       `cbor:"1,keyasint,omitempty"`
	Proposer ident.BoxID `cbor:"2,keyasint,omitempty"`
	// Type is a short code, such as "box-admitted".
	Type string `cbor:"3,keyasint"`
	// Attrs holds what the sentence needs: names, IDs, numbers.
	Attrs map[string]string `cbor:"4,keyasint,omitempty"`
}

var (
	errInvalidName = errors.New("a name has 1 to 32 of a–z, 0–9, dot, dash and underscore, and begins and ends with a letter or digit")
	errInvalidText = errors.New("text is too long or has control characters")
	errOutOfBounds = errors.New("too long")
)

// CheckName refuses what cannot be a login name or the name of a space: it has 1
// to 32 of a–z, 0–9, dot, dash and underscore, and begins and ends with a letter or digit.
func CheckName(s string) error {
	if len(s) < 1 || len(s) > 32 || strings.Trim(s, ".-_") != s {
		return errInvalidName
	}
	for i := range len(s) {
		c := s[i]
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '.' && c != '-' && c != '_' {
			return errInvalidName
		}
	}
	return nil
}

// checkText allows any UTF-8 of up to 255 bytes without control characters. It
// asks no Unicode table, whose next edition would make boxes disagree.
func checkText(s string) error {
	if len(s) > maxTextLen || !utf8.ValidString(s) {
		return errInvalidText
	}
	for _, r := range s {
		if r < 0x20 || r >= 0x7f && r < 0xa0 {
			return errInvalidText
		}
	}
	return nil
}

// checkHexID wants what ident draws: 16 lower-case hex digits.
func checkHexID(s string) error {
	if len(s) != 16 || strings.Trim(s, "0123456789abcdef") != "" {
		return fmt.Errorf("%.32q is no ID", s)
	}
	return nil
}

func checkSecretSizes(bs ...[]byte) error {
	for _, b := range bs {
		if len(b) > maxSecretSize {
			return errOutOfBounds
		}
	}
	return nil
}

func (a *Account) check() error {
	err := errors.Join(checkHexID(string(a.ID)), CheckName(a.Name), checkText(a.FullName),
		checkSecretSizes(a.Password, a.SealedKey))
	if a.InvitedBy != "" {
		err = errors.Join(err, checkHexID(string(a.InvitedBy)))
	}
	if n := len(a.KeeperKey); n != 0 && n != ed25519.PublicKeySize {
		err = errors.Join(err, errOutOfBounds)
	}
	if len(a.AppPasswords) > MaxAppPasswords {
		err = errors.Join(err, errOutOfBounds)
	}
	for i := range a.AppPasswords {
		err = errors.Join(err, a.AppPasswords[i].check())
	}
	if len(a.Passkeys) > MaxPasskeys {
		err = errors.Join(err, errOutOfBounds)
	}
	for i := range a.Passkeys {
		err = errors.Join(err, a.Passkeys[i].check())
	}
	return err
}

func (d *AppPassword) check() error {
	return errors.Join(CheckName(d.ID), checkText(d.Name), checkSecretSizes(d.PasswordRecord))
}

func (s *Space) check() error {
	if s.ID <= ident.CircleShard || s.Copies < 0 || s.Copies > MaxCopies {
		return fmt.Errorf("space %v with %d copies", s.ID, s.Copies)
	}
	return errors.Join(CheckName(s.Name), checkText(s.Title), checkHexID(string(s.Owner)), s.checkMembers(), s.Site.check())
}

func (n *SpaceSpec) check() error {
	if len(n.Replicas) == 0 {
		return errors.New("a space without replicas")
	}
	return errors.Join(n.Space.check(), placement.ValidateReplicas(n.Replicas, ident.ReplicaID(len(n.Replicas)+1)))
}

func (b *BoxSettings) check() error {
	if b.CircleQuota < 0 || b.UploadKBps < 0 || b.UploadLimitStart < 0 || b.UploadLimitEnd < 0 || b.UploadLimitStart >= minutesPerDay || b.UploadLimitEnd >= minutesPerDay || len(b.RefusedAccounts) > maxSettingsListLen || len(b.BoxesInOtherHouses) > maxSettingsListLen {
		return errOutOfBounds
	}
	err := b.checkLevel2Fields()
	for _, a := range b.RefusedAccounts {
		err = errors.Join(err, checkHexID(string(a)))
	}
	for _, box := range b.BoxesInOtherHouses {
		if len(box) == 0 || len(box) > 128 {
			err = errors.Join(err, errOutOfBounds)
		}
	}
	return err
}

func (i *Invite) check() error {
	err := errors.Join(checkText(i.FullName), checkHexID(string(i.InvitedBy)))
	if i.Name != "" {
		err = errors.Join(err, CheckName(i.Name))
	}
	return err
}

func (e *Event) check() error {
	err := CheckName(e.Type)
	if len(e.Attrs) > 16 {
		return errOutOfBounds
	}
	for k, v := range e.Attrs {
		err = errors.Join(err, CheckName(k), checkText(v))
	}
	return err
}

// WantedCopies returns Copies, three when none were named.
func (s Space) WantedCopies() int {
	if s.Copies == 0 {
		return 3
	}
	return s.Copies
}
