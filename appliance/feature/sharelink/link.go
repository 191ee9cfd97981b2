// Package sharelink lets people outside the circle see an album, a folder or a file, and send photos,
// by an address with a key in it. DESIGN.md has the rules.
package sharelink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// MinFormatLevel is the level of formats from which on there are links.
const MinFormatLevel = 2

// DefaultLifetime is how long a link holds unless its maker says otherwise.
const DefaultLifetime = 30 * 24 * time.Hour

// Why a link does not open, or cannot be made; beside the errors of package space.
var (
	// ErrLinkGone: there is no such link, or it is over. Visitors are not told which.
	ErrLinkGone = errors.New("link: ended")
	// ErrSuspended: this box cannot know whether it was ended.
	ErrSuspended = errors.New("link: rests")
	// ErrTimeUnknown: it has an end, and this box does not know what time it is.
	ErrTimeUnknown = errors.New("link: the time is not known")
	// ErrNoPermissions: it would neither show nor take anything.
	ErrNoPermissions = errors.New("link: allows nothing")
	// ErrPartitioned: too few houses are in reach to make or change one.
	ErrPartitioned = fmt.Errorf("link: %w", space.ErrTooFewHouses)
)

// CircleState is the records of the circle; *raftnode.Node has them.
type CircleState interface {
	ViewCircleState(func(circlestate.View) error) error
	ProposeCommand(context.Context, circlestate.Command) (circlestate.Outcome, error)
	CircleChanged() <-chan struct{}
	Partitioned() bool
	// Barrier returns when this box knows all that a majority had decided when it was called.
	Barrier(context.Context) error
	// AgreedTime is the time as the boxes agree on it.
	AgreedTime() time.Time
}

// SpaceOpener gives views of files.
type SpaceOpener interface {
	// As returns that of a person.
	As(ident.AccountID, ident.ShardID) (*space.FS, error)
	// ReadOnlySpace returns one that only reads, and has no hearts and comments.
	ReadOnlySpace(ident.ShardID) (*space.FS, error)
}

// Config is what Links stand on. All fields are needed.
type Config struct {
	Node    CircleState
	Spaces  SpaceOpener
	Secrets SecretStore
	Hasher  *account.Hasher
	// KnownPastTime returns a time that is known to have been, whatever the clock says.
	KnownPastTime func() time.Time
	// RevocationsFile keeps the ends that the circle has not heard of yet.
	RevocationsFile string
	Logger          *slog.Logger
}

// Manager are those of a circle, at one box. They are safe for concurrent use.
type Manager struct {
	cfg             Config
	quorum          *quorumTracker
	revocations     *revocationQueue
	passwordLimiter attemptLimiter
	redactions      *redactionCache
	guests          *guestUploadState
}

// New returns the Links of a box. Those that nobody opens rest unless Run runs.
func New(cfg Config) *Manager {
	return &Manager{cfg: cfg, quorum: newQuorumTracker(cfg), revocations: openRevocationQueue(cfg.RevocationsFile, cfg.Logger), redactions: newRedactionCache(), guests: newGuestUploadState()}
}

// KeyHash is that of a link's key, and names it among those who may end it.
type KeyHash = [32]byte

// Link is one with what people read of it.
type Link struct {
	circlestate.ShareLink
	// SpaceName stands in the addresses of the circle's pages.
	SpaceName string
	// AlbumTitle is the title of the album or shared folder; empty for something of a person's own. Listed tells a shared folder.
	AlbumTitle     string
	IsSharedFolder bool
	// Host is who made it, or has the space since they left; HostName is what people call them.
	Host     ident.AccountID
	HostName string
	// CreatorName is what people call who made it, also when they have left.
	CreatorName string
	// RevocationPending says that it was ended at this box, and the circle has yet to hear of that.
	RevocationPending bool
}

func (l *Manager) linkFromRecord(v circlestate.View, record circlestate.ShareLink) Link {
	sp, _ := v.Space(record.Space)
	k := Link{ShareLink: record, SpaceName: sp.Name, IsSharedFolder: sp.IsSharedFolder, Host: record.CreatedBy, RevocationPending: l.revocations.contains(record.Hash)}
	if v.IsAlbum(sp) {
		k.AlbumTitle = cmp.Or(sp.Title, sp.Name)
	}
	if sp.PermissionOf(k.Host) < circlestate.PermissionAdd {
		k.Host = sp.Owner
	}
	host, _ := v.Account(k.Host)
	creator, _ := v.Account(record.CreatedBy)
	k.HostName, k.CreatorName = account.FullName(host), account.FullName(creator)
	return k
}

// IsWholeSpace reports whether it leads to a whole album or shared folder.
func (k Link) IsWholeSpace() bool { return k.Node == [16]byte{} }

// ListForUser returns the links into all that a person cares for, the newest first, also those that are over.
func (l *Manager) ListForUser(user ident.AccountID) (list []Link, err error) {
	err = l.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		for _, sp := range v.SpacesOf(user) {
			if sp.PermissionOf(user) < circlestate.PermissionManage || sp.Site != nil {
				continue
			}
			for _, record := range v.ShareLinks(sp.ID) {
				list = append(list, l.linkFromRecord(v, record))
			}
		}
		return nil
	})
	slices.SortFunc(list, func(a, b Link) int {
		return cmp.Or(cmp.Compare(b.Created, a.Created), cmp.Compare(b.Version, a.Version))
	})
	return list, err
}

// Get returns one of those that Of lists, ErrLinkGone for any other.
func (l *Manager) Get(user ident.AccountID, hash KeyHash) (k Link, err error) {
	err = l.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		record, ok := v.ShareLink(hash)
		if sp, _ := v.Space(record.Space); !ok || sp.PermissionOf(user) < circlestate.PermissionManage || sp.Site != nil {
			return ErrLinkGone
		}
		k = l.linkFromRecord(v, record)
		return nil
	})
	return k, err
}

// ResolveTarget returns what a link leads to, space.ErrNotFound when that was removed.
func (l *Manager) ResolveTarget(ctx context.Context, k Link) (space.Info, error) {
	fs, err := l.cfg.Spaces.ReadOnlySpace(k.Space)
	if err != nil {
		return space.Info{}, err
	}
	if k.IsWholeSpace() {
		return space.Info{Path: "/", Name: k.AlbumTitle, IsDir: true}, nil
	}
	return fs.Locate(ctx, k.Node[:])
}
