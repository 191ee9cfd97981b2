package album

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// Guarded returns the view of an album that somebody has with a right. Every door gets its view
// here, so none has rules of its own. Each write asks the records anew: a view may be older than
// a change of the album's people. It does not read the Circle itself.
func (s Albums) Guarded(sp circlestate.Space, who ident.AccountID, may circlestate.Right) *space.FS {
	cfg := s.whole(sp, who)
	g := guard{files: files{cfg.Store}, who: who, seen: may, may: func() (circlestate.Right, error) {
		now, err := s.InUse(who, sp.Name, circlestate.Add)
		return min(may, now.May(who)), err
	}}
	cfg.Store, cfg.ReadOnly, cfg.OwnOnly = g, may < circlestate.Add, may == circlestate.Add
	if count := cfg.Usage; count != nil {
		cfg.Usage = func(ctx context.Context) (space.Usage, error) {
			u, err := count(ctx)
			said, errSaid := g.said(ctx)
			u.Used = max(u.Used-said, 0)
			return u, cmp.Or(err, errSaid)
		}
	}
	return space.New(cfg)
}

// guard is the files of an album, for one person.
type guard struct {
	files
	who  ident.AccountID
	seen circlestate.Right                 // when the view was made
	may  func() (circlestate.Right, error) // now; an error for less than adding
}

// Removed has, for those who do not care for the album, only what they took out themselves.
func (g guard) Removed(ctx context.Context, from string, limit int) ([]catalog.Removed, error) {
	return removed(ctx, g.files, from, limit, func(r catalog.Removed) bool { return g.seen == circlestate.Care || g.who != "" && r.By == g.who })
}

// Upload implements space.Store.
func (g guard) Upload(ctx context.Context, r io.Reader) (manifest.Content, error) {
	if _, err := g.may(); err != nil {
		return manifest.Content{}, err
	}
	return g.files.Upload(ctx, r)
}

// Write implements space.Store.
func (g guard) Write(ctx context.Context, _ ident.AccountID, op catalog.Op, insist int) (catalog.Outcome, int, error) {
	may, err := g.may()
	switch {
	case err != nil:
	case op.Kind == catalog.Restore && op.Version.IsZero():
		g.seen = may
		err = g.comesBack(ctx, op.Node)
	case may < circlestate.Care:
		err = g.adds(ctx, &op)
	}
	if err != nil {
		return catalog.Outcome{}, 0, err
	}
	return g.files.Write(ctx, g.who, op, insist)
}

// comesBack refuses what the person does not see among the removed.
func (g guard) comesBack(ctx context.Context, node catalog.NodeID) error {
	rows, err := removed(ctx, g, "", 1, func(r catalog.Removed) bool { return r.Entry.Node == node })
	if err != nil || len(rows) > 0 {
		return err
	}
	_, err = g.Locate(ctx, node[:]) // it is back already
	return err
}

// adds refuses what is more than adding, or changing one's own.
func (g guard) adds(ctx context.Context, op *catalog.Op) error {
	switch op.Kind {
	case catalog.Mkdir, catalog.Unlock: // the catalog ends no lock of another
		return nil
	case catalog.Put:
		return g.puts(ctx, op)
	case catalog.Restore, catalog.SetProps:
		_, err := g.own(ctx, op.Node)
		return err
	case catalog.SetLock:
		_, err := g.allOwn(ctx, op.Node)
		return err
	case catalog.Remove:
		e, err := g.allOwn(ctx, op.Node)
		op.If.Digest = cmp.Or(op.If.Digest, e.Digest) // so that nothing goes along that came since
		return err
	case catalog.Move:
		return g.moves(ctx, op)
	}
	return space.ErrReadOnly
}

func (g guard) puts(ctx context.Context, op *catalog.Op) error {
	op.Record = false // it would replace what another made in the same moment
	if op.Node == catalog.Root {
		return nil
	}
	_, err := g.own(ctx, op.Node)
	if errors.Is(err, catalog.ErrNotFound) { // removed meanwhile: the bytes are a new file
		op.Node, op.Base, err = catalog.Root, catalog.WriteID{}, nil
	}
	return err
}

func (g guard) moves(ctx context.Context, op *catalog.Op) error {
	if _, err := g.allOwn(ctx, op.Node); err != nil || !op.Overwrite {
		return err
	}
	dir, err := g.Locate(ctx, op.ToDir[:])
	if err != nil {
		return err
	}
	there, err := g.Named(ctx, dir.Path[1:], op.ToName)
	if err != nil || there == nil {
		op.Overwrite = false
		return err
	}
	_, err = g.allOwn(ctx, there.Node)
	return err
}

// own finds a file or folder that the person wrote. The top folder is nobody's.
func (g guard) own(ctx context.Context, node catalog.NodeID) (catalog.Found, error) {
	found, err := g.Locate(ctx, node[:])
	if err == nil && (node == catalog.Root || found.Entry.Author != g.who) {
		err = space.ErrNotOwn
	}
	return found, err
}

// allOwn is own, and for a folder of all that is in it, too.
func (g guard) allOwn(ctx context.Context, node catalog.NodeID) (catalog.Entry, error) {
	found, err := g.own(ctx, node)
	if err != nil || !found.Entry.IsDir {
		return found.Entry, err
	}
	dir, err := g.Stat(ctx, found.Path[1:]) // with its digest
	if err != nil {
		return dir, err
	}
	return dir, g.ownBelow(ctx, found.Path[1:])
}

func (g guard) ownBelow(ctx context.Context, dir string) error {
	for from := ""; ; {
		list, err := g.List(ctx, dir, from, page)
		for _, e := range list {
			if from = e.Name; e.Author != g.who {
				return space.ErrNotOwn
			}
			if e.IsDir && err == nil {
				err = g.ownBelow(ctx, path.Join(dir, e.Name))
			}
		}
		if err != nil || len(list) < page {
			return err
		}
	}
}
