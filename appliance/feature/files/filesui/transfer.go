package filesui

import (
	"errors"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// maxConcurrentTreeCopies is the number of folders that one request copies at a time. Each copy
// already makes many concurrent writes.
const maxConcurrentTreeCopies = 2

// moveSelected moves entries of this folder to dest, which may be in another space.
func (p pathRequest) moveSelected(infos []space.Info, dest pathRequest) error {
	if dest.isSameFolder(p) || len(infos) == 0 {
		return p.redirectToFolder(p.path, page.Flash{Text: p.Translate("file-action.nothing")})
	}
	isCopying := dest.spaceName != p.spaceName
	result := p.writeEach(infos, isCopying, func(info space.Info) (space.WriteResult, error) {
		to := space.Join(dest.path, info.Name)
		if !isCopying {
			return p.moveEntry(info.Path, to)
		}
		if err := errors.Join(p.checkNotCalendarData(info.Path), dest.checkIncoming(p, info.Path, to)); err != nil {
			return space.WriteResult{}, err
		}
		return dest.fs.MoveFrom(p.R.Context(), p.fs, info.Path, to, space.MoveOptions{})
	})
	n := p.transferMessage("selection.moved", result, dest)
	if len(result.succeededNames) > 0 {
		n.SetUndo(dest.urlFor("/files", dest.path)+"?do=several", p.Translate("undo"), "what", "move", "into", p.spaceName, "to", p.path, "picks", strings.Join(result.succeededNames, "/"))
		if isCopying {
			n.Details = append(n.Details, p.Translate("selection.moved.history"))
		}
	}
	return p.redirectToFolder(p.path, n)
}

// copySelected copies entries of this folder to dest. A copy whose name is taken gets a number.
func (p pathRequest) copySelected(infos []space.Info, dest pathRequest) error {
	result := p.writeEach(infos, true, func(info space.Info) (a space.WriteResult, err error) {
		for n := 1; ; n++ {
			to := space.Join(dest.path, space.NumberedName(info.Name, n))
			if dest.spaceName == p.spaceName && space.IsWithin(info.Path, to) {
				continue // the name is that of the original, or of a folder above it
			}
			a, err = p.copyEntry(info.Path, dest, to)
			isTaken := errors.Is(err, space.ErrExists) || errors.Is(err, space.ErrNameCollision)
			if !isTaken || a.Info.Path != "" { // a result with a path means that the conflict is inside the new folder
				return a, err
			}
		}
	})
	return p.redirectToFolder(p.path, p.transferMessage("selection.copied", result, dest))
}

func (p pathRequest) copyEntry(from string, dest pathRequest, to string) (space.WriteResult, error) {
	if err := dest.checkIncoming(p, from, to); err != nil {
		return space.WriteResult{}, err
	}
	if dest.spaceName == p.spaceName {
		return p.fs.Copy(p.R.Context(), from, to, space.CopyOptions{})
	}
	return dest.fs.CopyFrom(p.R.Context(), p.fs, from, to, space.CopyOptions{})
}

// writeEach calls write for all entries concurrently. If write copies content, only a few folders
// are written at a time.
func (p pathRequest) writeEach(infos []space.Info, isCopying bool, write func(space.Info) (space.WriteResult, error)) (result bulkResult) {
	batchSize := maxSelectedEntries
	if isCopying && slices.ContainsFunc(infos, func(i space.Info) bool { return i.IsDir }) {
		batchSize = maxConcurrentTreeCopies
	}
	for batch := range slices.Chunk(infos, batchSize) {
		results, errs := space.WriteConcurrently(batch, write)
		for i, info := range batch {
			result.add(p, info, results[i], errs[i])
		}
	}
	return result
}

// transferMessage returns the flash message for a move or copy, with a link to the destination.
func (p pathRequest) transferMessage(key string, result bulkResult, dest pathRequest) page.Flash {
	n := p.bulkResultMessage(result, p.Translate(key, "n", len(result.succeededNames), "name", result.firstName(), "to", folderDisplayName(dest.path, dest.rootTitle())))
	if len(result.succeededNames) > 0 && !dest.isSameFolder(p) {
		n.Link, n.LinkText = dest.urlFor("/files", dest.path), p.Translate("browse.open")
	}
	return n
}
