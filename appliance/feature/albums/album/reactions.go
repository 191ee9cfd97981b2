package album

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"math"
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

// Limits on hearts and comments.
const (
	// MaxCommentLength is the maximum length of a comment in characters.
	MaxCommentLength = 2000
	// MaxReactionsPerHour is the number of hearts and comments that a box accepts from one user per
	// hour.
	MaxReactionsPerHour = 100
	// maxCommentsShown is the maximum number of comments that are read for one photo. The most
	// recent ones are read.
	maxCommentsShown = 200
)

// maxParallelCommentReads is the number of comments that are read in parallel. Each may have to be fetched
// from another house.
const maxParallelCommentReads = 8

// Errors for a rejected heart or comment.
var (
	// ErrInvalidComment means that the comment is empty or too long.
	ErrInvalidComment = errors.New("invalid comment")
	// ErrRateLimited means that the user has reached MaxReactionsPerHour.
	ErrRateLimited = errors.New("too many hearts and comments in an hour")
)

// ReactionStore stores the reactions (hearts and comments) of all albums. Every user who may view
// an album may react to its files. Each box has one ReactionStore. It is safe for concurrent use.
type ReactionStore struct {
	albums       Albums
	monotonicNow func() time.Time

	mu sync.Mutex // guards recentReactionTimesByUser
	// recentReactionTimesByUser holds the times of each user's recent reactions, for rate limiting.
	recentReactionTimesByUser map[ident.AccountID][]time.Time
}

// NewReactionStore returns a ReactionStore for the given albums. The times that monotonicNow
// returns must carry a monotonic clock reading.
func NewReactionStore(albums Albums, monotonicNow func() time.Time) *ReactionStore {
	return &ReactionStore{albums: albums, monotonicNow: monotonicNow, recentReactionTimesByUser: map[ident.AccountID][]time.Time{}}
}

// FileReactions lets one user read and change the reactions to one file of an album.
type FileReactions struct {
	store            *ReactionStore
	unrestrictedFS   *space.FS
	reactionsFolder  string // the hidden folder, below reactionsDir, that stores this file's hearts and comments
	userManagesAlbum bool
}

// Comment is a user's comment on a file.
type Comment struct {
	// ID is unique among the comments on one file.
	ID        string
	AuthorID  ident.AccountID
	CreatedAt time.Time
	Text      string
	// CanDelete reports whether the user who reads the comment may delete it.
	CanDelete bool
}

// ReactionList holds the hearts and comments of one file, oldest first.
type ReactionList struct {
	HeartedBy []ident.AccountID
	Comments  []Comment
	// OmittedCommentCount is the number of older comments that Comments leaves out.
	OmittedCommentCount int
}

// ForFile returns the user's handle on the reactions to the file at path in the named album.
func (s *ReactionStore) ForFile(ctx context.Context, user ident.AccountID, name, path string) (FileReactions, error) {
	sp, err := s.albums.LookupActiveSpace(user, name, circlestate.PermissionView)
	if err != nil {
		return FileReactions{}, err
	}
	info, err := s.albums.RestrictedFS(sp, user, circlestate.PermissionView).Stat(ctx, path)
	if err == nil && info.IsDir {
		err = space.ErrIsDirectory
	}
	return FileReactions{s, s.albums.reactionsFS(sp, user), "/" + reactionsDir + "/" + info.NodeID.String(), sp.PermissionOf(user) == circlestate.PermissionManage}, err
}

// reactionsFS returns the view through which hearts and comments are stored. A folder share has none,
// because they would appear as files in the owner's folder.
func (albums Albums) reactionsFS(sp circlestate.Space, user ident.AccountID) *space.FS {
	if sp.FolderShare != nil {
		return albums.RestrictedFS(sp, user, circlestate.PermissionView)
	}
	return space.New(albums.fullViewConfig(sp, user))
}

// checkRateLimit counts one heart or comment against the user's hourly limit. It returns
// [ErrRateLimited] if the limit has been reached.
func (s *ReactionStore) checkRateLimit(user ident.AccountID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.monotonicNow()
	s.recentReactionTimesByUser[user] = slices.DeleteFunc(s.recentReactionTimesByUser[user], func(at time.Time) bool { return now.Sub(at) >= time.Hour })
	if len(s.recentReactionTimesByUser[user]) >= MaxReactionsPerHour {
		return ErrRateLimited
	}
	s.recentReactionTimesByUser[user] = append(s.recentReactionTimesByUser[user], now)
	return nil
}

// SetHeart gives the user's heart to the file, or withdraws it if on is false.
func (r FileReactions) SetHeart(ctx context.Context, on bool) error {
	name := string(r.unrestrictedFS.Account())
	if on {
		return r.writeReaction(ctx, r.reactionsFolder+"/heart", name, "")
	}
	return r.deleteReaction(ctx, r.reactionsFolder+"/heart/"+name)
}

// AddComment adds a comment. The time formIssuedAt is when the user received the comment form. It
// is part of the comment's ID, so a form that is submitted twice creates one comment.
func (r FileReactions) AddComment(ctx context.Context, text string, formIssuedAt time.Time) error {
	text, err := sanitizeComment(text)
	if err != nil {
		return err
	}
	return r.writeReaction(ctx, r.reactionsFolder+"/said", formIssuedAt.UTC().Format("20060102T150405.000")+"-"+string(r.unrestrictedFS.Account())+".txt", text)
}

// sanitizeComment returns a comment in its stored form, without control characters other than
// newlines.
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

// writeReaction stores a heart or comment as a file. It does nothing if the file already has this
// text.
func (r FileReactions) writeReaction(ctx context.Context, dir, name, text string) error {
	if r.unrestrictedFS.ReadOnly() {
		return space.ErrReadOnly
	}
	if existing, err := r.readText(ctx, dir+"/"+name); err == nil && existing == text {
		return nil
	}
	if err := r.store.checkRateLimit(r.unrestrictedFS.Account()); err != nil {
		return err
	}
	c, err := r.unrestrictedFS.Stage(ctx, strings.NewReader(text))
	if err != nil {
		return err
	}
	if dir, err = r.unrestrictedFS.EnsureFolder(ctx, dir); err != nil {
		return err
	}
	_, err = r.unrestrictedFS.AddUnique(ctx, space.Join(dir, name), c, time.Time{})
	return err
}

// DeleteComment deletes a comment. Users may delete their own comments, and managers of the album
// may delete any.
func (r FileReactions) DeleteComment(ctx context.Context, id string) error {
	if err := space.CheckName(id); err != nil {
		return err
	}
	return r.deleteReaction(ctx, r.reactionsFolder+"/said/"+id)
}

func (r FileReactions) deleteReaction(ctx context.Context, path string) error {
	info, err := r.unrestrictedFS.Stat(ctx, path)
	if err == nil && !r.canDelete(info) {
		return space.ErrReadOnly
	}
	if err == nil {
		_, err = r.unrestrictedFS.Remove(ctx, path, space.WriteOptions{})
	}
	return ignoreNotFound(err)
}

func (r FileReactions) canDelete(info space.Info) bool {
	return r.userManagesAlbum || info.Author == r.unrestrictedFS.Account()
}

func ignoreNotFound(err error) error {
	if errors.Is(err, space.ErrNotFound) {
		return nil
	}
	return err
}

// ListReactions returns the file's hearts and its most recent comments.
func (r FileReactions) ListReactions(ctx context.Context) (ReactionList, error) {
	return r.listReactions(ctx, maxCommentsShown)
}

// ListAllReactions returns all of the file's hearts and comments.
func (r FileReactions) ListAllReactions(ctx context.Context) (ReactionList, error) {
	return r.listReactions(ctx, math.MaxInt)
}

func (r FileReactions) listReactions(ctx context.Context, maxComments int) (s ReactionList, err error) {
	hearts, err := r.listOldestFirst(ctx, "heart")
	if err != nil {
		return s, err
	}
	for _, h := range hearts {
		s.HeartedBy = append(s.HeartedBy, h.Author)
	}
	commentFiles, err := r.listOldestFirst(ctx, "said")
	if err != nil {
		return s, err
	}
	s.OmittedCommentCount = max(0, len(commentFiles)-maxComments)
	commentFiles = commentFiles[s.OmittedCommentCount:]
	s.Comments = make([]Comment, len(commentFiles))
	var readers errgroup.Group
	readers.SetLimit(maxParallelCommentReads)
	for i, info := range commentFiles {
		readers.Go(func() error {
			text, err := r.readText(ctx, info.Path)
			s.Comments[i] = Comment{info.Name, info.Author, info.ModTime, text, r.canDelete(info)}
			return ignoreNotFound(err)
		})
	}
	err = readers.Wait()
	s.Comments = slices.DeleteFunc(s.Comments, func(c Comment) bool { return c.Text == "" }) // drop comments that were deleted while being read
	return s, err
}

func (r FileReactions) listOldestFirst(ctx context.Context, folder string) ([]space.Info, error) {
	list, err := r.unrestrictedFS.List(ctx, r.reactionsFolder+"/"+folder)
	slices.SortStableFunc(list, func(a, b space.Info) int { return a.ModTime.Compare(b.ModTime) })
	return list, ignoreNotFound(err)
}

func (r FileReactions) readText(ctx context.Context, path string) (string, error) {
	file, err := r.unrestrictedFS.Open(ctx, path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, utf8.UTFMax*MaxCommentLength))
	return string(text), err
}

// ReactionCounts holds the number of hearts and comments on one file.
type ReactionCounts struct{ Hearts, Comments int }

// CountsByPath returns the reaction counts of an album's files, keyed by path. Files without hearts
// or comments are omitted.
func (s *ReactionStore) CountsByPath(ctx context.Context, user ident.AccountID, name string) (map[string]ReactionCounts, error) {
	sp, err := s.albums.LookupActiveSpace(user, name, circlestate.PermissionView)
	if err != nil {
		return nil, err
	}
	fullFS, byNode := s.albums.reactionsFS(sp, user), map[string]ReactionCounts{}
	for info, err := range fullFS.Find(ctx, "/"+reactionsDir, catalog.FileQuery{}) {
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
		id, _ := hex.DecodeString(node) // on an error, Locate below finds nothing and the entry is skipped
		info, errFind := fullFS.Locate(ctx, id)
		if errFind == nil {
			byPath[info.Path] = counts
		}
		err = cmp.Or(err, ignoreNotFound(errFind))
	}
	return byPath, err
}
