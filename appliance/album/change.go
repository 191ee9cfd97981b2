package album

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"redhen/appliance/space"
	"redhen/provision/ident"
	"redhen/raftnode/directory"
)

// MaxTitle is how many letters a title may have.
const MaxTitle = 80

// decideFor is how long a person waits for the other houses.
const decideFor = 10 * time.Second

// What can stand in the way of a change, beside the errors of package space.
var (
	// ErrTitle: the title is empty or too long.
	ErrTitle = errors.New("not a possible title")
	// ErrApart: too few houses are in reach to decide it.
	ErrApart = fmt.Errorf("album: %w", space.ErrNeedsHouse)
	// ErrAlone: the last person of an album cannot leave it, only end it.
	ErrAlone = errors.New("nobody else is in the album")
	// ErrOwner: who owns an album cares for it as long as they are in it.
	ErrOwner = errors.New("that is the owner")
)

// Wish describes a new album.
type Wish struct {
	Title string
	// Listed makes it a shared folder.
	Listed bool
	// People are those beside its maker.
	People []directory.Member
	// Key tells this wish from the person's others: made twice, it is one album. Empty: it is another each time.
	Key string
}

// CleanTitle returns a title on one line, as it is stored.
func CleanTitle(title string) (string, error) {
	if title = oneLine(title); title == "" || title != FitTitle(title) {
		return "", ErrTitle
	}
	return title, nil
}

// FitTitle makes a title of a name that nobody typed as one: it cuts what is too long.
func FitTitle(name string) string {
	letters := []rune(oneLine(name))
	title := string(letters[:min(len(letters), MaxTitle)])
	return strings.TrimSpace(strings.ToValidUTF8(title[:min(len(title), 255)], ""))
}

func oneLine(title string) string {
	apart := func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
	}
	return norm.NFC.String(strings.Join(strings.FieldsFunc(strings.ToValidUTF8(title, ""), apart), " "))
}

// Make makes an album that a person owns; space.ErrOldBox below Level.
func (s Albums) Make(ctx context.Context, who ident.AccountID, w Wish) (Album, error) {
	title, err := CleanTitle(w.Title)
	if err != nil {
		return Album{}, err
	}
	id := w.id(who)
	sp := directory.Space{ID: id, Name: directory.AlbumName(id), Title: title, Owner: who, Listed: w.Listed}
	if a, err := s.Named(who, sp.Name); err == nil {
		return a, nil
	}
	for _, m := range w.People {
		if m.May != directory.Nothing && sp.May(m.Account) == directory.Nothing {
			sp.Members = append(sp.Members, m)
		}
	}
	if len(sp.Members) > directory.MaxMembers {
		return Album{}, space.ErrTooMany
	}
	first, err := s.Circle.First(id, who, 0)
	if err != nil {
		return Album{}, fmt.Errorf("place album: %w", err)
	}
	err = s.decide(ctx, directory.Command{CreateSpace: &directory.NewSpace{Space: sp, Replicas: first}})
	if err != nil && !errors.Is(err, space.ErrExists) {
		return Album{}, err
	}
	return s.Named(who, sp.Name)
}

func (w Wish) id(who ident.AccountID) ident.ShardID {
	if w.Key == "" {
		return ident.NewShardID()
	}
	sum := sha256.Sum256([]byte("album\x00" + string(who) + "\x00" + w.Key))
	return max(ident.ShardID(binary.BigEndian.Uint64(sum[:])), ident.CircleShard+1)
}

// Rename gives an album another title.
func (s Albums) Rename(ctx context.Context, who ident.AccountID, name, title string) error {
	title, err := CleanTitle(title)
	if err != nil {
		return err
	}
	for range 3 { // somebody may change its people in the same moment
		var sp directory.Space
		if sp, err = s.inUse(who, name, directory.Care); err != nil || sp.Title == title {
			return err
		}
		sp.Title = title
		if err = s.decide(ctx, directory.Command{PutSpace: &directory.PutSpace{Space: sp, If: sp.Version}}); !errors.Is(err, space.ErrPrecondition) {
			break
		}
	}
	return err
}

// Allow says what a person may in an album; directory.Nothing takes them out. What they put in stays.
func (s Albums) Allow(ctx context.Context, who ident.AccountID, name string, m directory.Member) error {
	sp, err := s.inUse(who, name, directory.Care)
	switch {
	case m.May > directory.Care:
		return space.ErrNotFound
	case err != nil || sp.May(m.Account) == m.May:
		return err
	case m.Account == sp.Owner:
		return ErrOwner
	}
	return s.decide(ctx, directory.Command{SetMember: &directory.SetMember{Space: sp.ID, Account: m.Account, May: m.May}})
}

// Leave takes a person out of an album. That of an owner goes to the first who cares for it, else to the first who came.
func (s Albums) Leave(ctx context.Context, who ident.AccountID, name string) error {
	sp, err := s.inUse(who, name, directory.Look)
	if err != nil {
		return err
	}
	if sp.Owner == who {
		if len(sp.Members) == 0 {
			return ErrAlone
		}
		heir := sp.Members[max(0, slices.IndexFunc(sp.Members, func(m directory.Member) bool { return m.May == directory.Care }))]
		if err := s.decide(ctx, directory.Command{SetOwner: &directory.SetOwner{Space: sp.ID, Owner: heir.Account}}); err != nil {
			return err
		}
	}
	return s.decide(ctx, directory.Command{SetMember: &directory.SetMember{Space: sp.ID, Account: who}})
}

// End hides an album from everybody. For 30 days BringBack undoes that; then it goes for good.
func (s Albums) End(ctx context.Context, who ident.AccountID, name string) error {
	return s.end(ctx, who, name, false)
}

// BringBack shows an ended album again, as it was.
func (s Albums) BringBack(ctx context.Context, who ident.AccountID, name string) error {
	return s.end(ctx, who, name, true)
}

func (s Albums) end(ctx context.Context, who ident.AccountID, name string, undo bool) error {
	sp, err := s.record(who, name, directory.Care)
	if err != nil || undo == (sp.Ended == 0) {
		return err
	}
	return s.decide(ctx, directory.Command{EndSpace: &directory.EndSpace{Space: sp.ID, Undo: undo}})
}

// Ready returns why no album can be made or changed just now: space.ErrOldBox, ErrApart.
func (s Albums) Ready() error {
	err := s.Circle.Directory(func(v directory.View) error {
		if v.Level() < Level {
			return space.ErrOldBox
		}
		return nil
	})
	if err == nil && s.Circle.Apart() {
		return ErrApart
	}
	return err
}

// decide has the circle decide a command.
func (s Albums) decide(ctx context.Context, c directory.Command) error {
	if err := s.Ready(); err != nil {
		return err
	}
	ctx, end := context.WithTimeout(ctx, decideFor)
	defer end()
	out, err := s.Circle.Command(ctx, c)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrApart, err)
	}
	why, known := map[directory.Code]error{
		directory.Done:    nil,
		directory.Missing: space.ErrNotFound,
		directory.Exists:  space.ErrExists,
		directory.Changed: space.ErrPrecondition,
		directory.Full:    space.ErrTooMany,
		directory.TooNew:  space.ErrOldBox,
	}[out.Code]
	if !known {
		return fmt.Errorf("change album: %s", out.Code)
	}
	return why
}
