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

// MinPurgeLevel is the level of formats from which on things are removed for good.
const MinPurgeLevel = 2

// CircleState is the records of the circle; *raftnode.Node has them.
type CircleState interface {
	ViewCircleState(func(circlestate.View) error) error
	ProposeCommand(context.Context, circlestate.Command) (circlestate.Outcome, error)
}

// Store is a space.
type Store interface {
	space.Store
	// EstimatePurge returns the contents that end with nodes, and how many bytes nothing else in the space has.
	EstimatePurge(ctx context.Context, nodes []catalog.NodeID) (contents []manifest.Fingerprint, frees int64, err error)
}

// Purger is the removed files of all people. All fields are needed.
type Purger struct {
	Circle    CircleState
	OpenStore func(circlestate.Space) Store
	Now       func() time.Time
}

// OutdatedBox is a box that must be updated before anything is removed for good.
type OutdatedBox struct {
	Name, House string
	Keeper      ident.AccountID
}

// OutdatedBoxes returns those boxes.
func (t Purger) OutdatedBoxes() (list []OutdatedBox, err error) {
	err = t.Circle.ViewCircleState(func(v circlestate.View) error {
		for _, b := range v.BoxesBelowLevel(MinPurgeLevel) {
			house, _ := v.Roster().House(b.House)
			list = append(list, OutdatedBox{b.Name, house.Name, b.Keeper})
		}
		return nil
	})
	return list, err
}

// PurgePreview is what a person is asked before something goes for good.
type PurgePreview struct {
	Items      []catalog.TrashEntry // the latest first; at least one
	FreedBytes int64                // bytes, unless another space has them, too
	Albums     []AffectedAlbum
	Links      []AffectedLink

	user  ident.AccountID
	space circlestate.Space
}

// Preview returns the question about one removed thing in a space for which a person cares, or about
// all for catalog.Root. space.ErrNotFound when there is none, space.ErrBoxOutdated below Level.
func (t Purger) Preview(ctx context.Context, user ident.AccountID, name string, node catalog.NodeID) (*PurgePreview, error) {
	q := &PurgePreview{user: user}
	err := t.Circle.ViewCircleState(func(v circlestate.View) error {
		if q.space, _ = v.SpaceByName(name); q.space.PermissionOf(user) < circlestate.PermissionManage || q.space.DeletedAt != 0 {
			return space.ErrNotFound
		}
		if v.Level() < MinPurgeLevel {
			return space.ErrBoxOutdated
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	store := t.OpenStore(q.space)
	if q.Items, err = listTrash(ctx, store, func(n catalog.NodeID) bool { return node == catalog.Root || n == node }); err != nil {
		return nil, err
	}
	if len(q.Items) == 0 {
		return nil, space.ErrNotFound
	}
	var nodes []catalog.NodeID
	for _, r := range q.Items {
		nodes = append(nodes, r.Entry.Node)
	}
	var contents []manifest.Fingerprint
	if contents, q.FreedBytes, err = store.EstimatePurge(ctx, nodes); err != nil {
		return nil, err
	}
	return q, t.findReferences(ctx, q, contents)
}

// ConfirmationKey tells this question from one about other things: a yes is for what the person has seen.
func (q *PurgePreview) ConfirmationKey() string {
	sum := sha256.New()
	for _, r := range q.Items {
		fmt.Fprintln(sum, r.Ref())
	}
	return fmt.Sprintf("%.16x", sum.Sum(nil))
}

// Purge removes the things for good, takes them out of the albums whose keys are given, and ends such
// links. The things go last: after an error the question can be asked again.
func (t Purger) Purge(ctx context.Context, q *PurgePreview, selectedKeys []string) error {
	for _, l := range q.Links {
		if l.TargetsPurgedItem || slices.Contains(selectedKeys, l.Key) {
			if err := t.revokeLink(ctx, l); err != nil {
				return err
			}
		}
	}
	for _, a := range q.Albums {
		if slices.Contains(selectedKeys, a.Key) {
			if err := t.purgeFromAlbum(ctx, q.user, a); err != nil {
				return err
			}
		}
	}
	return purgeItems(ctx, t.OpenStore(q.space), q.user, q.Items)
}

// listPageSize is how many rows are read at once.
const listPageSize = 1000

func listTrash(ctx context.Context, s Store, match func(catalog.NodeID) bool) (all []catalog.TrashEntry, err error) {
	for from := ""; ; {
		rows, err := s.ListTrash(ctx, from, listPageSize)
		for _, r := range rows {
			if from = r.Cursor; match(r.Entry.Node) {
				all = append(all, r)
			}
		}
		if err != nil || len(rows) < listPageSize {
			return all, err
		}
	}
}

func purgeItems(ctx context.Context, s Store, user ident.AccountID, rows []catalog.TrashEntry) error {
	for batch := range slices.Chunk(rows, catalog.MaxPurgeRefs) {
		op := catalog.Op{Kind: catalog.Purge}
		for _, r := range batch {
			op.PurgeRefs = append(op.PurgeRefs, r.Ref())
		}
		out, _, err := s.Write(ctx, user, op, 0)
		if err != nil {
			return err
		}
		if out.Status != catalog.Done {
			return fmt.Errorf("remove for good: %v", out.Status)
		}
	}
	return nil
}
