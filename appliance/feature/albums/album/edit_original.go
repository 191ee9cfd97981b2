package album

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// editableProps lists the properties whose edits in an album reach the original. It begins with
// followedProps.
var editableProps = [...]string{followedProps[0], followedProps[1], followedProps[2], photometa.LocationProp}

// editedProps returns the caption, date, rotation and place that op sets or removes.
func editedProps(op catalog.Op) map[string][]byte {
	props := map[string][]byte{}
	if op.Kind != catalog.SetProps || op.IsRewind {
		return props
	}
	for _, name := range op.ChangedProps {
		if slices.Contains(editableProps[:], name) {
			props[name] = op.DeadProps[name]
		}
	}
	return props
}

// originalTimeout limits how long an edit in an album waits to read the original, or to restore it.
const originalTimeout = 3 * time.Second

// originalEdit is a change to an original. The zero value is no change.
type originalEdit struct {
	own      *space.FS
	path     string
	previous map[string][]byte
}

// undo gives the original its previous properties, also if ctx has ended.
func (e originalEdit) undo(ctx context.Context) error {
	if len(e.previous) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), originalTimeout)
	defer cancel()
	_, err := e.own.SetProps(ctx, e.path, e.previous, space.WriteOptions{})
	return err
}

// editOriginal applies a user's edit of a copy in an album to its original, if both are the user's.
// It must be called before op is written to the album, and the caller must undo the result if that
// write fails. The catalog does not record who has set a property, so a [Follower] could not tell this
// edit from a manager's later. If the original is out of reach, op records the edit as pending.
func (albums Albums) editOriginal(ctx context.Context, user ident.AccountID, album space.Finder, op *catalog.Op) (originalEdit, error) {
	props := editedProps(*op)
	if len(props) == 0 {
		return originalEdit{}, nil
	}
	copied, err := album.Locate(ctx, op.Node[:])
	if err != nil {
		return originalEdit{}, ignoreMissing(err)
	}
	o, isCopy := originalOf(space.Info{Props: copied.Entry.DeadProps})
	if !isCopy || copied.Entry.Author != user {
		return originalEdit{}, nil
	}
	own, err := albums.ownFS(user)
	if err != nil || own.Identity().Shard != o.Space {
		return originalEdit{}, err
	}
	edit, err := writeToOriginal(ctx, own, o, copied.Entry.Size, props)
	switch {
	case err == nil:
		recordOriginal(op, o, o.withEdit(props))
	case IsOutOfReach(err):
		recordOriginal(op, o, o.withPendingEdit(props))
	case !errors.Is(err, space.ErrNotFound):
		return originalEdit{}, fmt.Errorf("edit the original: %w", err)
	}
	return edit, nil
}

// IsOutOfReach reports whether an error means that a user's own space cannot be used for now.
func IsOutOfReach(err error) bool {
	return errors.Is(err, space.ErrUnreachable) || errors.Is(err, space.ErrFull) || errors.Is(err, context.DeadlineExceeded)
}

// LocateOriginalBriefly is like [LocateOriginal], but gives up after a few seconds.
func LocateOriginalBriefly(ctx context.Context, own *space.FS, file space.Info) (space.Info, error) {
	ctx, cancel := context.WithTimeout(ctx, originalTimeout)
	defer cancel()
	return LocateOriginal(ctx, own, file)
}

// writeToOriginal sets props on the original o of a copy that has the given size. It deletes from props
// what does not apply to the original.
func writeToOriginal(ctx context.Context, own *space.FS, o original, size int64, props map[string][]byte) (originalEdit, error) {
	readCtx, cancel := context.WithTimeout(ctx, originalTimeout)
	defer cancel()
	src, err := own.Locate(readCtx, o.node())
	if err != nil || src.IsDir {
		return originalEdit{}, cmp.Or(err, space.ErrNotFound)
	}
	if src.Size != size { // the original has other pixels by now, to which the rotation does not apply
		delete(props, photometa.RotationProp)
	}
	changes, previous := map[string][]byte{}, map[string][]byte{}
	for name, value := range props {
		if !bytes.Equal(value, src.Props[name]) {
			changes[name] = value
			previous[name] = src.Props[name]
		}
	}
	if len(changes) == 0 {
		return originalEdit{}, nil
	}
	// mutant: keep a user's edit in an album from their library
	if _, err := own.SetProps(ctx, src.Path, changes, space.WriteOptions{}); err != nil {
		return originalEdit{}, err
	}
	return originalEdit{own, src.Path, previous}, nil
}

// withEdit returns o with props as the state of the original. A [Follower] would otherwise miss that the
// user sets the original's earlier value again before the next pass.
func (o original) withEdit(props map[string][]byte) original {
	for i, name := range followedProps {
		if value, ok := props[name]; ok {
			o.PropSums[i] = crc32.ChecksumIEEE(value)
		}
	}
	return o
}

// recordOriginal extends op so that it changes the copy's record of its original from before to o.
func recordOriginal(op *catalog.Op, before, o original) {
	if o == before {
		return
	}
	op.DeadProps = maps.Clone(op.DeadProps)
	op.DeadProps[space.OriginalProp] = o.encode()
	op.ChangedProps = append(slices.Clone(op.ChangedProps), space.OriginalProp)
	slices.Sort(op.ChangedProps)
	op.ChangedProps = slices.Compact(op.ChangedProps)
}
