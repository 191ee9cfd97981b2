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
	// MaxComment is how many letters a comment may have.
	MaxComment = 2000
	// MaxHourly is how many hearts and comments a box takes from one person in an hour.
	MaxHourly = 100
	// maxShown is how many comments on one photo are read, the latest.
	maxShown = 200
)

// readTogether is how many comments are read at once: each may be at another house.
const readTogether = 8

// Why a heart or a comment is refused.
var (
	// ErrComment: it is empty or too long.
	ErrComment = errors.New("not a possible comment")
	// ErrHourly: the person has given MaxHourly.
	ErrHourly = errors.New("too many hearts and comments in an hour")
)

// Talk is the hearts and comments of all albums; who may look may give them. A box has one. It is
// safe for concurrent use.
type Talk struct {
	albums Albums
	ran    func() time.Time

	mu    sync.Mutex // guards given
	given map[ident.AccountID][]time.Time
}

// NewTalk returns that of some albums; ran has a monotonic reading.
func NewTalk(albums Albums, ran func() time.Time) *Talk {
	return &Talk{albums: albums, ran: ran, given: map[ident.AccountID][]time.Time{}}
}

// About is one file of an album, as a person has it.
type About struct {
	talk  *Talk
	whole *space.FS
	dir   string // below about
	cares bool
}

// Comment is what somebody wrote.
type Comment struct {
	// ID tells it from the others on its file.
	ID     string
	Author ident.AccountID
	At     time.Time
	Text   string
	// Removable says that the person who reads may remove it.
	Removable bool
}

// Said is what people said about one file, the earliest first.
type Said struct {
	Hearts   []ident.AccountID
	Comments []Comment
}

// About returns the file of an album that has a path.
func (t *Talk) About(ctx context.Context, who ident.AccountID, name, path string) (About, error) {
	sp, err := t.albums.InUse(who, name, circlestate.Look)
	if err != nil {
		return About{}, err
	}
	info, err := t.albums.Guarded(sp, who, circlestate.Look).Stat(ctx, path)
	if err == nil && info.Dir {
		err = space.ErrIsDirectory
	}
	return About{t, space.New(t.albums.whole(sp, who)), "/" + about + "/" + info.Node.String(), sp.May(who) == circlestate.Care}, err
}

// count notes one more heart or comment of a person, unless that is too many.
func (t *Talk) count(who ident.AccountID) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.ran()
	t.given[who] = slices.DeleteFunc(t.given[who], func(at time.Time) bool { return now.Sub(at) >= time.Hour })
	if len(t.given[who]) >= MaxHourly {
		return ErrHourly
	}
	t.given[who] = append(t.given[who], now)
	return nil
}

// Heart gives the file the person's heart, or takes it back.
func (a About) Heart(ctx context.Context, on bool) error {
	name := string(a.whole.Account())
	if on {
		return a.write(ctx, a.dir+"/heart", name, "")
	}
	return a.remove(ctx, a.dir+"/heart/"+name)
}

// Say adds a comment. begun is when the person was given the form: sent twice, it is there once.
func (a About) Say(ctx context.Context, text string, begun time.Time) error {
	text, err := cleanComment(text)
	if err != nil {
		return err
	}
	return a.write(ctx, a.dir+"/said", begun.UTC().Format("20060102T150405.000")+"-"+string(a.whole.Account())+".txt", text)
}

// cleanComment returns a comment as it is stored: lines, and nothing else that steers a screen.
func cleanComment(text string) (string, error) {
	text = strings.TrimSpace(strings.Map(func(r rune) rune {
		switch {
		case r == '\t':
			return ' '
		case r != '\n' && unicode.IsControl(r):
			return -1
		}
		return r
	}, text))
	if text == "" || utf8.RuneCountInString(text) > MaxComment {
		return "", ErrComment
	}
	return text, nil
}

func (a About) write(ctx context.Context, dir, name, text string) error {
	if there, err := a.read(ctx, dir+"/"+name); err == nil && there == text {
		return nil
	}
	if err := a.talk.count(a.whole.Account()); err != nil {
		return err
	}
	c, err := a.whole.Keep(ctx, strings.NewReader(text))
	if err != nil {
		return err
	}
	if dir, err = a.whole.ArriveFolder(ctx, dir); err != nil {
		return err
	}
	_, err = a.whole.Arrive(ctx, space.Join(dir, name), c, time.Time{})
	return err
}

// Unsay removes a comment: one's own, or any for who cares for the album.
func (a About) Unsay(ctx context.Context, id string) error {
	if err := space.CheckName(id); err != nil {
		return err
	}
	return a.remove(ctx, a.dir+"/said/"+id)
}

func (a About) remove(ctx context.Context, path string) error {
	info, err := a.whole.Stat(ctx, path)
	if err == nil && !a.mayRemove(info) {
		return space.ErrReadOnly
	}
	if err == nil {
		_, err = a.whole.Remove(ctx, path, space.WriteOptions{})
	}
	return unlessMissing(err)
}

func (a About) mayRemove(info space.Info) bool { return a.cares || info.Author == a.whole.Account() }

func unlessMissing(err error) error {
	if errors.Is(err, space.ErrNotFound) {
		return nil
	}
	return err
}

// Said returns the hearts and comments.
func (a About) Said(ctx context.Context) (s Said, err error) {
	hearts, err := a.list(ctx, "heart")
	if err != nil {
		return s, err
	}
	for _, h := range hearts {
		s.Hearts = append(s.Hearts, h.Author)
	}
	said, err := a.list(ctx, "said")
	if err != nil {
		return s, err
	}
	said = said[max(0, len(said)-maxShown):]
	s.Comments = make([]Comment, len(said))
	var readers errgroup.Group
	readers.SetLimit(readTogether)
	for i, info := range said {
		readers.Go(func() error {
			text, err := a.read(ctx, info.Path)
			s.Comments[i] = Comment{info.Name, info.Author, info.ModTime, text, a.mayRemove(info)}
			return unlessMissing(err)
		})
	}
	err = readers.Wait()
	s.Comments = slices.DeleteFunc(s.Comments, func(c Comment) bool { return c.Text == "" }) // removed in this moment
	return s, err
}

func (a About) list(ctx context.Context, folder string) ([]space.Info, error) {
	list, err := a.whole.List(ctx, a.dir+"/"+folder)
	slices.SortStableFunc(list, func(a, b space.Info) int { return a.ModTime.Compare(b.ModTime) })
	return list, unlessMissing(err)
}

func (a About) read(ctx context.Context, path string) (string, error) {
	file, err := a.whole.Open(ctx, path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, utf8.UTFMax*MaxComment))
	return string(text), err
}

// Tally counts what was said about one file.
type Tally struct{ Hearts, Comments int }

// Tallies returns those of an album's files that have hearts or comments, by their paths.
func (t *Talk) Tallies(ctx context.Context, who ident.AccountID, name string) (map[string]Tally, error) {
	sp, err := t.albums.InUse(who, name, circlestate.Look)
	if err != nil {
		return nil, err
	}
	whole, byNode := space.New(t.albums.whole(sp, who)), map[string]Tally{}
	for info, err := range whole.Find(ctx, "/"+about, catalog.Query{}) {
		if err != nil {
			return nil, unlessMissing(err)
		}
		node, rest, _ := strings.Cut(strings.TrimPrefix(info.Path, "/"+about+"/"), "/")
		tally := byNode[node]
		if strings.HasPrefix(rest, "heart/") {
			tally.Hearts++
		} else {
			tally.Comments++
		}
		byNode[node] = tally
	}
	byPath := map[string]Tally{}
	for node, tally := range byNode {
		id, _ := hex.DecodeString(node) // what is none is not found
		info, errFind := whole.Locate(ctx, id)
		if errFind == nil {
			byPath[info.Path] = tally
		}
		err = cmp.Or(err, unlessMissing(errFind))
	}
	return byPath, err
}
