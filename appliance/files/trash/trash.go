// Package trash lets people remove for good what they have removed. It says first what that
// frees, and which albums and links still show the same.
package trash

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// Level is the level of formats from which on things are removed for good.
const Level = 2

// Circle is the records of the circle; *raftnode.Node has them.
type Circle interface {
	Directory(func(circlestate.View) error) error
	Command(context.Context, circlestate.Command) (circlestate.Outcome, error)
}

// Store is a space.
type Store interface {
	space.Store
	// Weigh returns the contents that end with nodes, and how many bytes nothing else in the space has.
	Weigh(ctx context.Context, nodes []catalog.NodeID) (contents []manifest.Print, frees int64, err error)
}

// Trash is the removed files of all people. All fields are needed.
type Trash struct {
	Circle Circle
	Open   func(circlestate.Space) Store
	Now    func() time.Time
}

// OldBox is a box that must be updated before anything is removed for good.
type OldBox struct {
	Name, House string
	Keeper      ident.AccountID
}

// Behind returns those boxes.
func (t Trash) Behind() (list []OldBox, err error) {
	err = t.Circle.Directory(func(v circlestate.View) error {
		for _, b := range v.Behind(Level) {
			house, _ := v.Roster().House(b.House)
			list = append(list, OldBox{b.Name, house.Name, b.Keeper})
		}
		return nil
	})
	return list, err
}

// Question is what a person is asked before something goes for good.
type Question struct {
	Rows   []catalog.Removed // the latest first; at least one
	Frees  int64             // bytes, unless another space has them, too
	Albums []Album
	Links  []Link

	who   ident.AccountID
	space circlestate.Space
}

// Ask returns the question about one removed thing in a space for which a person cares, or about
// all for catalog.Root. space.ErrNotFound when there is none, space.ErrOldBox below Level.
func (t Trash) Ask(ctx context.Context, who ident.AccountID, name string, node catalog.NodeID) (*Question, error) {
	q := &Question{who: who}
	err := t.Circle.Directory(func(v circlestate.View) error {
		if q.space, _ = v.SpaceByName(name); q.space.May(who) < circlestate.Care || q.space.Ended != 0 {
			return space.ErrNotFound
		}
		if v.Level() < Level {
			return space.ErrOldBox
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	store := t.Open(q.space)
	if q.Rows, err = removed(ctx, store, func(n catalog.NodeID) bool { return node == catalog.Root || n == node }); err != nil {
		return nil, err
	}
	if len(q.Rows) == 0 {
		return nil, space.ErrNotFound
	}
	var nodes []catalog.NodeID
	for _, r := range q.Rows {
		nodes = append(nodes, r.Entry.Node)
	}
	var contents []manifest.Print
	if contents, q.Frees, err = store.Weigh(ctx, nodes); err != nil {
		return nil, err
	}
	return q, t.lookElsewhere(ctx, q, contents)
}

// Key tells this question from one about other things: a yes is for what the person has seen.
func (q *Question) Key() string {
	sum := sha256.New()
	for _, r := range q.Rows {
		fmt.Fprintln(sum, r.Mark())
	}
	return fmt.Sprintf("%.16x", sum.Sum(nil))
}

// End removes the things for good, takes them out of the albums whose keys are given, and ends such
// links. The things go last: after an error the question can be asked again.
func (t Trash) End(ctx context.Context, q *Question, also []string) error {
	for _, l := range q.Links {
		if l.Own || slices.Contains(also, l.Key) {
			if err := t.drop(ctx, l); err != nil {
				return err
			}
		}
	}
	for _, a := range q.Albums {
		if slices.Contains(also, a.Key) {
			if err := t.takeOut(ctx, q.who, a); err != nil {
				return err
			}
		}
	}
	return purge(ctx, t.Open(q.space), q.who, q.Rows)
}

// page is how many rows are read at once.
const page = 1000

func removed(ctx context.Context, s Store, wanted func(catalog.NodeID) bool) (all []catalog.Removed, err error) {
	for from := ""; ; {
		rows, err := s.Removed(ctx, from, page)
		for _, r := range rows {
			if from = r.Cursor; wanted(r.Entry.Node) {
				all = append(all, r)
			}
		}
		if err != nil || len(rows) < page {
			return all, err
		}
	}
}

func purge(ctx context.Context, s Store, who ident.AccountID, rows []catalog.Removed) error {
	for part := range slices.Chunk(rows, catalog.MaxPurge) {
		op := catalog.Op{Kind: catalog.Purge}
		for _, r := range part {
			op.Purge = append(op.Purge, r.Mark())
		}
		out, _, err := s.Write(ctx, who, op, 0)
		if err != nil {
			return err
		}
		if out.Status != catalog.Done {
			return fmt.Errorf("remove for good: %v", out.Status)
		}
	}
	return nil
}
