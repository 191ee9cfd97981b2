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

// Level is the level of formats from which on there are links.
const Level = 2

// Life is how long a link holds unless its maker says otherwise.
const Life = 30 * 24 * time.Hour

// Why a link does not open, or cannot be made; beside the errors of package space.
var (
	// ErrEnded: there is no such link, or it is over. Visitors are not told which.
	ErrEnded = errors.New("link: ended")
	// ErrRests: this box cannot know whether it was ended.
	ErrRests = errors.New("link: rests")
	// ErrNoTime: it has an end, and this box does not know what time it is.
	ErrNoTime = errors.New("link: the time is not known")
	// ErrNothing: it would neither show nor take anything.
	ErrNothing = errors.New("link: allows nothing")
	// ErrApart: too few houses are in reach to make or change one.
	ErrApart = fmt.Errorf("link: %w", space.ErrNeedsHouse)
)

// Node is the records of the circle; *raftnode.Node has them.
type Node interface {
	Directory(func(circlestate.View) error) error
	Command(context.Context, circlestate.Command) (circlestate.Outcome, error)
	News() <-chan struct{}
	Apart() bool
	// Barrier returns when this box knows all that a majority had decided when it was called.
	Barrier(context.Context) error
	// Date is the time as the boxes agree on it.
	Date() time.Time
}

// Spaces gives views of files.
type Spaces interface {
	// As returns that of a person.
	As(ident.AccountID, ident.ShardID) (*space.FS, error)
	// Shown returns one that only reads, and has no hearts and comments.
	Shown(ident.ShardID) (*space.FS, error)
}

// Config is what Links stand on. All fields are needed.
type Config struct {
	Node    Node
	Spaces  Spaces
	Secrets Secrets
	Hasher  *account.Hasher
	// Passed returns a time that is known to have been, whatever the clock says.
	Passed func() time.Time
	// File keeps the ends that the circle has not heard of yet.
	File   string
	Logger *slog.Logger
}

// Links are those of a circle, at one box. They are safe for concurrent use.
type Links struct {
	cfg     Config
	company *company
	ends    *ends
	tries   tries
	veils   *veils
	guests  *guests
}

// New returns the Links of a box. Those that nobody opens rest unless Run runs.
func New(cfg Config) *Links {
	return &Links{cfg: cfg, company: newCompany(cfg), ends: openEnds(cfg.File, cfg.Logger), veils: newVeils(), guests: newGuests()}
}

// Hash is that of a link's key, and names it among those who may end it.
type Hash = [32]byte

// Link is one with what people read of it.
type Link struct {
	circlestate.Link
	// SpaceName stands in the addresses of the circle's pages.
	SpaceName string
	// Album is the title of the album or shared folder; empty for something of a person's own. Listed tells a shared folder.
	Album  string
	Listed bool
	// Host is who made it, or has the space since they left; HostName is what people call them.
	Host     ident.AccountID
	HostName string
	// MakerName is what people call who made it, also when they have left.
	MakerName string
	// Ending says that it was ended at this box, and the circle has yet to hear of that.
	Ending bool
}

func (l *Links) linkOf(v circlestate.View, record circlestate.Link) Link {
	sp, _ := v.Space(record.Space)
	k := Link{Link: record, SpaceName: sp.Name, Listed: sp.Listed, Host: record.By, Ending: l.ends.has(record.Hash)}
	if v.IsAlbum(sp) {
		k.Album = cmp.Or(sp.Title, sp.Name)
	}
	if sp.May(k.Host) < circlestate.Add {
		k.Host = sp.Owner
	}
	host, _ := v.Account(k.Host)
	maker, _ := v.Account(record.By)
	k.HostName, k.MakerName = account.FullName(host), account.FullName(maker)
	return k
}

// Whole reports whether it leads to a whole album or shared folder.
func (k Link) Whole() bool { return k.Node == [16]byte{} }

// Of returns the links into all that a person cares for, the newest first, also those that are over.
func (l *Links) Of(who ident.AccountID) (list []Link, err error) {
	err = l.cfg.Node.Directory(func(v circlestate.View) error {
		for _, sp := range v.SpacesOf(who) {
			if sp.May(who) < circlestate.Care || sp.Site != nil {
				continue
			}
			for _, record := range v.Links(sp.ID) {
				list = append(list, l.linkOf(v, record))
			}
		}
		return nil
	})
	slices.SortFunc(list, func(a, b Link) int {
		return cmp.Or(cmp.Compare(b.Created, a.Created), cmp.Compare(b.Version, a.Version))
	})
	return list, err
}

// Get returns one of those that Of lists, ErrEnded for any other.
func (l *Links) Get(who ident.AccountID, hash Hash) (k Link, err error) {
	err = l.cfg.Node.Directory(func(v circlestate.View) error {
		record, ok := v.Link(hash)
		if sp, _ := v.Space(record.Space); !ok || sp.May(who) < circlestate.Care || sp.Site != nil {
			return ErrEnded
		}
		k = l.linkOf(v, record)
		return nil
	})
	return k, err
}

// Thing returns what a link leads to, space.ErrNotFound when that was removed.
func (l *Links) Thing(ctx context.Context, k Link) (space.Info, error) {
	fs, err := l.cfg.Spaces.Shown(k.Space)
	if err != nil {
		return space.Info{}, err
	}
	if k.Whole() {
		return space.Info{Path: "/", Name: k.Album, Dir: true}, nil
	}
	return fs.Locate(ctx, k.Node[:])
}
