package draft

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// The names of the properties that record how a site's folder was published and which folder it was
// copied from. Their values are JSON. Properties move with the folder, so the move that publishes
// the pages changes them atomically too.
const (
	publishRecordProp = "redhen:published"
	sourceFolderProp  = "redhen:origin"
)

// publishRecord records how a folder was published.
type publishRecord struct {
	PublishedBy       ident.AccountID `json:"by"`
	PublishedAtMillis int64           `json:"at"` // Unix milliseconds
	// PreviousFolderNodeID is the node ID, in hex, of the folder that this folder replaced.
	PreviousFolderNodeID string `json:"before,omitempty"`
	PreviousWasEmpty     bool   `json:"wasEmpty,omitempty"`
	// IsUndo reports that the folder was published by an undo. UndoneToken is then the
	// State.VersionToken of the version that was undone, which makes a repeated undo request
	// recognizable.
	IsUndo      bool   `json:"undo,omitempty"`
	UndoneToken string `json:"of,omitempty"`
}

func readPublishRecord(top space.Info) (s publishRecord) {
	if json.Unmarshal(top.Props[publishRecordProp], &s) != nil {
		return publishRecord{}
	}
	return s
}

func (r publishRecord) publishedAt() time.Time {
	if r.PublishedAtMillis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(r.PublishedAtMillis)
}

func versionTokenOf(top space.Info) string {
	return top.NodeID.String() + "-" + strconv.FormatInt(readPublishRecord(top).PublishedAtMillis, 36)
}

// writePublishRecord stores a publishRecord as a property of the folder at p, which is about to
// replace the published folder public. undo reports that the replacement is an undo. It also marks
// public as replaced, which hides it from the user's trash.
func (d Publisher) writePublishRecord(ctx context.Context, p string, public folderTree, undo bool) error {
	s := publishRecord{PublishedBy: d.fs.Account(), PublishedAtMillis: time.Now().UnixMilli(), PreviousWasEmpty: len(public.files) == 0, IsUndo: undo}
	if last := readPublishRecord(public.rootInfo).PublishedAtMillis; s.PublishedAtMillis <= last && last-s.PublishedAtMillis < 1000 { // State.VersionToken contains this time, so it must differ from the previous one
		s.PublishedAtMillis = last + 1
	}
	if undo {
		s.UndoneToken = versionTokenOf(public.rootInfo)
	}
	var both errgroup.Group
	if public.exists() {
		s.PreviousFolderNodeID = public.rootInfo.NodeID.String()
		both.Go(func() error {
			return ignoreError(d.setProps(ctx, public.path, map[string][]byte{site.ReplacedPublicDirProp: {'1'}}), space.ErrNotFound)
		})
	}
	both.Go(func() error {
		return d.setProps(ctx, p, map[string][]byte{publishRecordProp: marshalJSON(s), site.ReplacedPublicDirProp: nil})
	})
	return both.Wait()
}

func (d Publisher) setProps(ctx context.Context, p string, props map[string][]byte) error {
	_, err := d.fs.SetProps(ctx, p, props, space.WriteOptions{})
	return err
}

func marshalJSON(v any) []byte {
	b, _ := json.Marshal(v) // never fails: the values contain only strings and numbers
	return b
}

func parseNodeID(text string) (n catalog.NodeID, ok bool) {
	b, err := hex.DecodeString(text)
	copy(n[:], b)
	return n, err == nil && len(b) == len(n) && n != catalog.RootNodeID
}

// canRestorePreviousFolder reports whether a previously published folder can be restored with all its files.
// before is the folder's node ID in hex.
func (d Publisher) canRestorePreviousFolder(ctx context.Context, before string) (bool, error) {
	node, ok := parseNodeID(before)
	if !ok {
		return false, nil
	}
	if at, err := d.fs.Locate(ctx, node[:]); err == nil { // an interrupted Undo has already taken the folder out of the trash
		return at.Path != site.PublicDir, nil
	}
	trashed, err := d.findInTrash(ctx, node)
	if errors.Is(err, space.ErrNotFound) {
		return false, nil
	}
	return err == nil && trashed.PurgedFileCount == 0, err
}

// findInTrash returns the trash item that has the given node ID.
func (d Publisher) findInTrash(ctx context.Context, node catalog.NodeID) (space.TrashItem, error) {
	for cursor := ""; ; {
		rows, next, err := d.fs.ListTrash(ctx, cursor, 500)
		if err != nil {
			return space.TrashItem{}, err
		}
		for _, row := range rows {
			if row.NodeID == node {
				return row, nil
			}
		}
		if cursor = next; cursor == "" {
			return space.TrashItem{}, space.ErrNotFound
		}
	}
}
