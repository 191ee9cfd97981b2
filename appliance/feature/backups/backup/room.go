package backup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// noRoomError means that a backup cannot fit. It wraps [format.ErrFull].
type noRoomError struct{ wantedBytes, roomBytes int64 }

func (e noRoomError) Error() string {
	return fmt.Sprintf("the backup needs %d more bytes, and %d are free", e.wantedBytes, e.roomBytes)
}

func (e noRoomError) Unwrap() error { return format.ErrFull }

// prunableError wraps the error of a full target at which deleting the earlier backups may make enough room.
type prunableError struct{ error }

func (e prunableError) Unwrap() error { return e.error }

// canPruningHelp reports whether a directory or disk has earlier backups, and whether they may take up
// the room that is missing according to err.
func (r *session) canPruningHelp(err error) bool {
	dir, isLocal := r.target.(*store.Dir)
	if !isLocal {
		return false
	}
	usage := dir.Usage()
	if e, ok := errors.AsType[noRoomError](err); ok && e.wantedBytes-e.roomBytes > usage.Bytes-r.h.Bytes {
		return false
	}
	return usage.EarlierSnapshots > 0
}

// hasNothingToPrune reports whether a directory or disk has only the backups that always stay, and no
// objects of failed runs.
func hasNothingToPrune(target format.Store) bool {
	dir, isLocal := target.(*store.Dir)
	if !isLocal {
		return false
	}
	usage := dir.Usage()
	return usage.EarlierSnapshots == 0 && usage.UnfinishedBytes == 0
}

// CanFreeSpace reports whether a target is full, and deleting all but its newest backup may free space.
func (s *Service) CanFreeSpace(id string) bool {
	t, _ := s.Find(id) // a removed target is not full
	return t.History.ErrorCode == string(status.CodeBackupFull) && !t.History.HasNothingToPrune
}

// explainFull returns the error for keepers about a full target, with the sizes if err has them.
func explainFull(t Target, err error) error {
	key := "backup.error.full."
	args := []any{"name", t.Name}
	if e, ok := errors.AsType[noRoomError](err); ok {
		size := func(n int64) any { return func(tr *i18n.Translator) string { return tr.FormatBytes(n) } }
		key = "backup.error.no-room."
		args = append(args, "needed", size(e.wantedBytes), "free", size(e.roomBytes))
	}
	key += string(t.Kind)
	if _, ok := errors.AsType[prunableError](err); ok {
		full := &i18n.Error{Key: key, Args: args}
		key = "backup.error.prunable"
		args = []any{"text", full.Translate, "id", t.ID}
	}
	return &i18n.Error{
		Key:        key,
		Args:       args,
		StableCode: string(status.CodeBackupFull),
		Status:     http.StatusInsufficientStorage,
		Cause:      err,
	}
}

// checkRoom makes room for the next backup, or fails before anything is sent that cannot fit. A partner
// with an older release does not tell its room, so a run there fails when it reaches the limit.
func (s *Service) checkRoom(ctx context.Context, t Target, target format.Store, keys format.Keys) error {
	maker, ok := target.(format.RoomMaker)
	if !ok {
		return nil
	}
	room, err := maker.MakeRoom(ctx, 0)
	if errors.Is(err, errors.ErrUnsupported) || err == nil && !s.needsEstimate(ctx, t, room) {
		return nil
	}
	// Making room can remove objects that the estimate has counted on, so it is made twice.
	for round := 0; round < 2 && err == nil; round++ {
		var wanted int64
		wanted, err = s.estimateUpload(ctx, target, keys)
		if err != nil || wanted <= room {
			return err
		}
		room, err = maker.MakeRoom(ctx, wanted)
		if err == nil && wanted > room {
			return noRoomError{wanted, room}
		}
	}
	return err
}

// freeRoom returns how much a target can take without deleting anything, or 0 if that is unknown.
func freeRoom(ctx context.Context, target format.Store) (int64, error) {
	maker, ok := target.(format.RoomMaker)
	if !ok {
		return 0, nil
	}
	room, err := maker.MakeRoom(ctx, 0)
	if errors.Is(err, errors.ErrUnsupported) {
		return 0, nil
	}
	return max(room, 1), err
}

// needsEstimate reports whether the circle may have more data than room, which makes it worth reading
// all states twice. Files that the circle cannot read would make the estimate too high.
func (s *Service) needsEstimate(ctx context.Context, t Target, room int64) bool {
	st, err := s.cfg.Node.Status(ctx)
	if err != nil || t.History.UnreadableFiles > 0 {
		return false
	}
	if len(st.OtherBoxes) == 0 {
		return room <= st.ChunkBytes
	}
	// Other boxes may have spaces that this one lacks, and only an earlier backup tells their size.
	return t.History.LastBackup.IsZero() || room <= st.ChunkBytes+t.History.Bytes
}

// estimateUpload returns the size of the chunks that a target lacks. That is less than a run sends,
// which adds padding and the states.
func (s *Service) estimateUpload(ctx context.Context, target format.Store, keys format.Keys) (size int64, _ error) {
	names, err := target.Names(ctx)
	if err != nil {
		return 0, err
	}
	var spaces []circlestate.Space
	err = s.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		spaces = spacesToBackUp(v)
		return v.Err()
	})
	if err != nil {
		return 0, err
	}
	add := keys.ChunkAdder(names)
	for _, space := range spaces {
		var large []manifest.Content                                      // their hash lists may have to come from another box
		_ = s.cfg.Node.ViewState(ctx, space.ID, func(r kv.Reader) error { // the run deals with an offline space
			for c := range (catalog.View{Reader: r}).RetainedContents() {
				if c.HashListDepth > 0 {
					large = append(large, c)
				} else {
					size += s.sizeOfNewChunks(ctx, space.ID, c, add)
				}
			}
			return nil
		})
		for _, c := range large {
			size += s.sizeOfNewChunks(ctx, space.ID, c, add)
		}
	}
	return size, ctx.Err()
}

// sizeOfNewChunks returns the size of those chunks of a content for which add returns true.
func (s *Service) sizeOfNewChunks(ctx context.Context, space ident.ShardID, c manifest.Content, add func(chunk.Hash) bool) (size int64) {
	readList := func(ctx context.Context, h chunk.Hash) ([]byte, error) { return s.cfg.Node.ReadChunk(ctx, space, h) }
	left := c.Size
	for h, err := range manifest.Walk(ctx, c, readList) {
		if err != nil {
			break
		}
		if c.HashListDepth > 0 && slices.Contains(c.Chunks, h) {
			continue
		}
		length := min(left, chunk.MaxSize)
		left -= length
		if add(h) {
			size += length
		}
	}
	return size
}
