package trash

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// Album is an album or a site that the person may see, and that shows some of the same.
type Album struct {
	Key, Title string
	// Mine are the files there that the person may take out, Theirs the others.
	Mine, Theirs []space.Info
	// Unknown says that it could not be looked through.
	Unknown bool

	space circlestate.Space
}

// Link is a link into a space for which the person cares, by which some of the same is seen.
type Link struct {
	Key  string
	To   string // the name of the album, folder or file
	Made time.Time
	// Own says that it leads to what is removed for good, and ends with it.
	Own bool

	drop circlestate.DropLink
}

// lookElsewhere fills in the albums and links that show some of the contents.
func (t Trash) lookElsewhere(ctx context.Context, q *Question, contents []manifest.Print) error {
	var searches []*search
	wanted, sizes := map[manifest.Print]bool{}, map[int64]bool{}
	for _, c := range contents {
		wanted[c], sizes[c.Size] = true, c.Size > 0 // empty files are not the same thing
	}
	err := t.Circle.Directory(func(v circlestate.View) error {
		for _, sp := range v.SpacesOf(q.who) {
			s := &search{q: q, space: sp, wanted: wanted, sizes: sizes, album: sp.ID != q.space.ID && !v.IsOwn(sp)}
			if sp.May(q.who) == circlestate.Care {
				s.links = slices.DeleteFunc(v.Links(sp.ID), func(l circlestate.Link) bool { return !l.Look || l.Over(t.Now().UnixMilli()) })
			}
			if sp.Ended == 0 && (s.album || len(s.links) > 0) {
				searches = append(searches, s)
			}
		}
		return nil
	})
	for _, s := range searches {
		s.run(ctx, t.Open(s.space))
	}
	return err
}

// search goes through one space.
type search struct {
	q      *Question
	space  circlestate.Space
	album  bool
	links  []circlestate.Link
	wanted map[manifest.Print]bool
	sizes  map[int64]bool // of the wanted: a list has no contents

	store Store
	fs    *space.FS
	found Album
}

func (s *search) run(ctx context.Context, store Store) {
	s.store, s.fs = store, space.New(space.Config{Store: store, Account: s.q.who})
	s.found = Album{Key: s.space.Name, Title: cmp.Or(s.space.Title, s.space.Name), space: s.space}
	shows := s.visit(ctx, space.Info{Path: "/", Name: s.found.Title, Dir: true})
	if s.album && shows || s.found.Unknown {
		s.q.Albums = append(s.q.Albums, s.found)
	}
	if s.space.ID == s.q.space.ID {
		for _, r := range s.q.Rows {
			s.linksTo(r.Entry.Node, r.Entry.Name, true)
		}
	}
}

// visit reports whether a file, or something in a folder, is wanted.
func (s *search) visit(ctx context.Context, at space.Info) (shows bool) {
	switch {
	case at.Dir:
		inside, err := s.fs.List(ctx, at.Path)
		s.found.Unknown = s.found.Unknown || err != nil
		for _, info := range inside {
			shows = s.visit(ctx, info) || shows
		}
	case s.sizes[at.Size]:
		e, err := s.store.Stat(ctx, at.Path[1:])
		s.found.Unknown = s.found.Unknown || err != nil
		if shows = err == nil && s.wanted[e.Content.Print()]; shows && s.album {
			s.add(at)
		}
	}
	if shows {
		s.linksTo(at.Node, at.Name, false)
	}
	return shows
}

func (s *search) add(file space.Info) {
	if may := s.space.May(s.q.who); may == circlestate.Care || may == circlestate.Add && file.Author == s.q.who {
		s.found.Mine = append(s.found.Mine, file)
	} else {
		s.found.Theirs = append(s.found.Theirs, file)
	}
}

func (s *search) linksTo(node catalog.NodeID, name string, own bool) {
	for _, l := range s.links {
		if l.Node == node {
			s.q.Links = append(s.q.Links, Link{
				Key: fmt.Sprintf("link/%x", l.Hash[:8]), To: name, Made: time.UnixMilli(l.Created), Own: own,
				drop: circlestate.DropLink{Space: l.Space, Hash: l.Hash},
			})
		}
	}
}

// takeOut removes a person's files from an album, for good.
func (t Trash) takeOut(ctx context.Context, who ident.AccountID, a Album) error {
	store, out := t.Open(a.space), map[catalog.NodeID]bool{}
	fs := space.New(space.Config{Store: store, Account: who})
	_, errs := space.Each(a.Mine, func(file space.Info) (space.Answer, error) {
		return fs.Remove(ctx, file.Path, space.WriteOptions{IfMatch: []string{file.ETag()}})
	})
	for i, file := range a.Mine {
		if errs[i] != nil {
			return errs[i]
		}
		out[file.Node] = true
	}
	rows, err := removed(ctx, store, func(n catalog.NodeID) bool { return out[n] })
	if err != nil {
		return err
	}
	return purge(ctx, store, who, rows)
}

func (t Trash) drop(ctx context.Context, l Link) error {
	out, err := t.Circle.Command(ctx, circlestate.Command{DropLink: &l.drop})
	if err != nil {
		return fmt.Errorf("end link: %w: %w", space.ErrNeedsHouse, err)
	}
	if out.Code != circlestate.Done {
		return fmt.Errorf("end link: %s", out.Code)
	}
	return nil
}
