package album

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// Limits of hearts and comments.
const (
	// MaxCommentLength is how many letters a comment may have.
	MaxCommentLength = 2000
	// MaxReactionsPerHour is how many hearts and comments a box takes from one person in an hour.
	MaxReactionsPerHour = 100
	// maxCommentsShown is how many comments on one photo are read, the latest.
	maxCommentsShown = 200
)

// maxParallelReads is how many comments are read at once: each may be at another house.
const maxParallelReads = 8

// Why a heart or a comment is refused.
var (
	// ErrInvalidComment: it is empty or too long.
	ErrInvalidComment = errors.New("not a possible comment")
	// ErrRateLimited: the person has given MaxReactionsPerHour.
	ErrRateLimited = errors.New("too many hearts and comments in an hour")
)

// ReactionStore is the hearts and comments of all albums; who may look may give them. A box has one. It is
// safe for concurrent use.
type ReactionStore struct {
	albums       Albums
	monotonicNow func() time.Time

	mu              sync.Mutex // guards given
	recentReactions map[ident.AccountID][]time.Time
}

// NewReactionStore returns that of some albums; ran has a monotonic reading.
func NewReactionStore(albums Albums, monotonicNow func() time.Time) *ReactionStore {
	return &ReactionStore{albums: albums, monotonicNow: monotonicNow, recentReactions: map[ident.AccountID][]time.Time{}}
}

// FileReactions is one file of an album, as a person has it.
type FileReactions struct {
	store     *ReactionStore
	fullFS    *space.FS
	dir       string // below about
	isManager bool
}

// Comment is what somebody wrote.
type Comment struct {
	// ID tells it from the others on its file.
	ID        string
	Author    ident.AccountID
	CreatedAt time.Time
	Text      string
	// CanDelete says that the person who reads may remove it.
	CanDelete bool
}

// ReactionList is what people said about one file, the earliest first.
type ReactionList struct {
	Hearts   []ident.AccountID
	Comments []Comment
}

// ForFile returns the file of an album that has a path.
func (t *ReactionStore) ForFile(ctx context.Context, user ident.AccountID, name, path string) (FileReactions, error) {
	sp, err := t.albums.LookupActiveSpace(user, name, circlestate.PermissionView)
	if err != nil {
		return FileReactions{}, err
	}
	info, err := t.albums.RestrictedFS(sp, user, circlestate.PermissionView).Stat(ctx, path)
	if err == nil && info.IsDir {
		err = space.ErrIsDirectory
	}
	return FileReactions{t, space.New(t.albums.fullViewConfig(sp, user)), "/" + reactionsDir + "/" + info.NodeID.String(), sp.PermissionOf(user) == circlestate.PermissionManage}, err
}

// checkRateLimit notes one more heart or comment of a person, unless that is too many.
func (t *ReactionStore) checkRateLimit(user ident.AccountID) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.monotonicNow()
	t.recentReactions[user] = slices.DeleteFunc(t.recentReactions[user], func(at time.Time) bool { return now.Sub(at) >= time.Hour })
	if len(t.recentReactions[user]) >= MaxReactionsPerHour {
		return ErrRateLimited
	}
	t.recentReactions[user] = append(t.recentReactions[user], now)
	return nil
}

// SetHeart gives the file the person's heart, or takes it back.
func (a FileReactions) SetHeart(ctx context.Context, on bool) error {
	name := string(a.fullFS.Account())
	if on {
		return a.writeReaction(ctx, a.dir+"/heart", name, "")
	}
	return a.deleteReaction(ctx, a.dir+"/heart/"+name)
}

// AddComment adds a comment. begun is when the person was given the form: sent twice, it is there once.
func (a FileReactions) AddComment(ctx context.Context, text string, formIssuedAt time.Time) error {
	text, err := sanitizeComment(text)
	if err != nil {
		return err
	}
	return a.writeReaction(ctx, a.dir+"/said", formIssuedAt.UTC().Format("20060102T150405.000")+"-"+string(a.fullFS.Account())+".txt", text)
}

// sanitizeComment returns a comment as it is stored: lines, and nothing else that steers a screen.
func sanitizeComment(text string) (string, error) {
	text = strings.TrimSpace(strings.Map(func(r rune) rune {
		switch {
		case r == '\t':
			return ' '
		case r != '\n' && unicode.IsControl(r):
			return -1
		}
		return r
	}, text))
	if text == "" || utf8.RuneCountInString(text) > MaxCommentLength {
		return "", ErrInvalidComment
	}
	return text, nil
}

func (a FileReactions) writeReaction(ctx context.Context, dir, name, text string) error {
	if existing, err := a.readText(ctx, dir+"/"+name); err == nil && existing == text {
		return nil
	}
	if err := a.store.checkRateLimit(a.fullFS.Account()); err != nil {
		return err
	}
	c, err := a.fullFS.Stage(ctx, strings.NewReader(text))
	if err != nil {
		return err
	}
	if dir, err = a.fullFS.EnsureFolder(ctx, dir); err != nil {
		return err
	}
	_, err = a.fullFS.AddUnique(ctx, space.Join(dir, name), c, time.Time{})
	return err
}

// DeleteComment removes a comment: one's own, or any for who cares for the album.
func (a FileReactions) DeleteComment(ctx context.Context, id string) error {
	if err := space.CheckName(id); err != nil {
		return err
	}
	return a.deleteReaction(ctx, a.dir+"/said/"+id)
}

func (a FileReactions) deleteReaction(ctx context.Context, path string) error {
	info, err := a.fullFS.Stat(ctx, path)
	if err == nil && !a.canDelete(info) {
		return space.ErrReadOnly
	}
	if err == nil {
		_, err = a.fullFS.Remove(ctx, path, space.WriteOptions{})
	}
	return ignoreNotFound(err)
}

func (a FileReactions) canDelete(info space.Info) bool {
	return a.isManager || info.Author == a.fullFS.Account()
}

func ignoreNotFound(err error) error {
	if errors.Is(err, space.ErrNotFound) {
		return nil
	}
	return err
}

// ListReactions returns the hearts and comments.
func (a FileReactions) ListReactions(ctx context.Context) (s ReactionList, err error) {
	hearts, err := a.listOldestFirst(ctx, "heart")
	if err != nil {
		return s, err
	}
	for _, h := range hearts {
		s.Hearts = append(s.Hearts, h.Author)
	}
	commentFiles, err := a.listOldestFirst(ctx, "said")
	if err != nil {
		return s, err
	}
	commentFiles = commentFiles[max(0, len(commentFiles)-maxCommentsShown):]
	s.Comments = make([]Comment, len(commentFiles))
	var readers errgroup.Group
	readers.SetLimit(maxParallelReads)
	for i, info := range commentFiles {
		readers.Go(func() error {
			text, err := a.readText(ctx, info.Path)
			s.Comments[i] = Comment{info.Name, info.Author, info.ModTime, text, a.canDelete(info)}
			return ignoreNotFound(err)
		})
	}
	err = readers.Wait()
	s.Comments = slices.DeleteFunc(s.Comments, func(c Comment) bool { return c.Text == "" }) // removed in this moment
	return s, err
}

func (a FileReactions) listOldestFirst(ctx context.Context, folder string) ([]space.Info, error) {
	list, err := a.fullFS.List(ctx, a.dir+"/"+folder)
	slices.SortStableFunc(list, func(a, b space.Info) int { return a.ModTime.Compare(b.ModTime) })
	return list, ignoreNotFound(err)
}

func (a FileReactions) readText(ctx context.Context, path string) (string, error) {
	file, err := a.fullFS.Open(ctx, path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, utf8.UTFMax*MaxCommentLength))
	return string(text), err
}

// ReactionCounts counts what was said about one file.
type ReactionCounts struct{ Hearts, Comments int }

// CountsByPath returns those of an album's files that have hearts or comments, by their paths.
func (t *ReactionStore) CountsByPath(ctx context.Context, user ident.AccountID, name string) (map[string]ReactionCounts, error) {
	sp, err := t.albums.LookupActiveSpace(user, name, circlestate.PermissionView)
	if err != nil {
		return nil, err
	}
	fullFS, byNode := space.New(t.albums.fullViewConfig(sp, user)), map[string]ReactionCounts{}
	for info, err := range fullFS.Find(ctx, "/"+reactionsDir, catalog.Query{}) {
		if err != nil {
			return nil, ignoreNotFound(err)
		}
		node, rest, _ := strings.Cut(strings.TrimPrefix(info.Path, "/"+reactionsDir+"/"), "/")
		counts := byNode[node]
		if strings.HasPrefix(rest, "heart/") {
			counts.Hearts++
		} else {
			counts.Comments++
		}
		byNode[node] = counts
	}
	byPath := map[string]ReactionCounts{}
	for node, counts := range byNode {
		id, _ := hex.DecodeString(node) // what is none is not found
		info, errFind := fullFS.Locate(ctx, id)
		if errFind == nil {
			byPath[info.Path] = counts
		}
		err = cmp.Or(err, ignoreNotFound(errFind))
	}
	return byPath, err
}
