package photosui

import (
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/catalog"
)

const (
	maxSelectedPhotos  = 5000  // photos in one bulk action
	maxFilesPerRemoval = 15000 // files in one removal; the undo form lists each of them
	maxListedFailures  = 10    // files that a message names because they could not be removed
)

// handleBulkAction applies one action to all selected photos.
func (v *request) handleBulkAction(f *page.Form) (err error) {
	back, paths := page.SafeRedirectPath(f.Get("back")), v.R.PostForm["pick"]
	switch {
	case f.Get("what") == "undo":
		return v.undoRemoval(f, back)
	case f.Get("what") == "undo-date":
		return v.undoDates(f, back)
	case f.Get("what") == "undo-place":
		return v.undoPlaces(f, back)
	}
	if v.visibility, err = v.parseSection(f.Get("section")); err != nil {
		return err
	}
	o, err := v.loadTimeline()
	if err != nil {
		return err
	}
	move, isMove := v.findMove(f.Get("what"))
	switch list, action := selectedPhotos(o, paths), f.Get("what"); {
	case action == "undo-move":
		return v.undoMove(o, f, back)
	case len(list) == 0:
		v.RedirectFlash(back, page.Flash{IsError: true, Text: v.Translate("selection.none")})
		return nil
	case action == "like" && v.album == nil:
		return v.toggleFavourites(list, back)
	case action == "like":
		return v.toggleFavouritesOfOriginals(list, back)
	case isMove:
		return v.confirmMove(o, list, move, back, back)
	case action == "date":
		return v.renderDateForm(list, f, back)
	case action == "set-date":
		return v.setDates(list, f, back)
	case action == "place":
		return v.editPlace(o, list, f, back)
	case action == "zip":
		return v.sendZip(list)
	case action == "remove":
		return v.confirmRemoval(o, list, back, back)
	case action == "extra":
		return v.confirmDuplicateRemoval(o, paths, back)
	}
	return space.ErrNotFound
}

// selectedPhotos returns the photos at paths, each only once. Photos that no longer exist are
// skipped.
func selectedPhotos(o *photolib.Timeline, paths []string) (list []photolib.Photo) {
	seen := map[int]bool{}
	for _, path := range paths {
		if i, ok := o.IndexOf(path); ok && !seen[i] {
			seen[i], list = true, append(list, o.At(i))
		}
	}
	return list
}

// toggleFavourites marks all photos in list as favourites. If all of them are favourites already,
// it unmarks them.
func (v *request) toggleFavourites(list []photolib.Photo, back string) error {
	on := slices.ContainsFunc(list, func(ph photolib.Photo) bool { return !ph.Favourite })
	changed := slices.DeleteFunc(slices.Clone(list), func(ph photolib.Photo) bool { return ph.Favourite == on })
	if err := v.Library.SetFavourites(v.R.Context(), v.spaceFS, pathsOf(changed), on); err != nil {
		return err
	}
	text := v.Translate("photos.unliked", "n", len(list))
	if on {
		text = v.Translate("photos.liked", "n", len(list))
	}
	return v.RedirectWithMessage(back, text)
}

// sendZip sends the photos with their unedited originals, live videos and raw files. Files that
// have the same name are numbered.
func (v *request) sendZip(list []photolib.Photo) error {
	var infos []space.Info
	usedNames := map[string]bool{}
	for _, ph := range list {
		for _, path := range []string{ph.Path, ph.OriginalPath, ph.LiveVideoPath, ph.RawPath} {
			if path == "" {
				continue
			}
			info, err := v.spaceFS.Stat(v.R.Context(), path)
			if err != nil {
				return err
			}
			for n, name := 2, info.Name; usedNames[strings.ToLower(info.Name)]; n++ {
				info.Name = space.NumberedName(name, n)
			}
			usedNames[strings.ToLower(info.Name)], infos = true, append(infos, info)
		}
	}
	if len(infos) == 1 {
		v.Redirect(v.downloadURL(infos[0].Path))
		return nil
	}
	name := v.Translate("photos.title")
	if v.album != nil {
		name = v.album.FolderName
	}
	return v.FilePages.SendZip(v.Request, v.spaceFS, v.spaceName, name, infos)
}

// removalResult collects the outcome of removing files.
type removalResult struct {
	removedNodeIDs  []string // node IDs of the removed files
	failureMessages []string // one message for each file that was not removed
}

// removeFiles removes the files at paths concurrently. The returned map is true for each file that
// could not be removed.
func (r *removalResult) removeFiles(v *request, paths []string) (remaining map[string]bool) {
	results, errs := space.WriteConcurrently(paths, func(path string) (a space.WriteResult, err error) {
		if a.Info, err = v.spaceFS.Stat(v.R.Context(), path); err == nil {
			_, err = v.spaceFS.Remove(v.R.Context(), path, space.WriteOptions{})
		}
		return a, err
	})
	remaining = map[string]bool{}
	for i, path := range paths {
		remaining[path] = !r.recordOutcome(v, path, results[i].Info, errs[i])
	}
	return remaining
}

// recordOutcome records the outcome for one file and reports whether the file is gone.
func (r *removalResult) recordOutcome(v *request, path string, info space.Info, err error) bool {
	switch {
	case err == nil:
		r.removedNodeIDs = append(r.removedNodeIDs, info.NodeID.String())
	case errors.Is(err, space.ErrReadOnly):
		r.failureMessages = append(r.failureMessages, v.Translate("album.out.theirs", "name", v.displayPath(path)))
		return false
	case !errors.Is(err, space.ErrNotFound):
		r.failureMessages = append(r.failureMessages, v.Translate("upload.failed", "name", v.displayPath(path), "why", space.ExplainErrorIn(v.Translator.WithLinks(), err).String()))
		return false
	}
	return true
}

// flashMessage returns a flash message that reports the removal of n photos. Its undo button
// restores them and redirects to back.
func (r *removalResult) flashMessage(v *request, text string, n int, back string) page.Flash {
	flash := page.Flash{Text: text, Details: r.failureMessages, IsError: len(r.failureMessages) > 0}
	if more := len(r.failureMessages) - maxListedFailures; more > 0 {
		flash.Details = append(r.failureMessages[:maxListedFailures], v.Translate("photos.select.more-failed", "n", more))
	}
	if n == 0 {
		flash.Text = v.Translate("selection.failed")
	}
	if len(r.removedNodeIDs) > 0 {
		flash.SetUndo(v.bulkActionURL(), v.Translate("undo"), "what", "undo", "node", strings.Join(r.removedNodeIDs, " "), "count", strconv.Itoa(n), "back", back)
	}
	return flash
}

func (v *request) bulkActionURL() string {
	if v.album != nil {
		return "/photos/several?space=" + v.spaceName
	}
	return "/photos/several"
}

// removePhotos removes the photos in list together with all their files. That includes identical
// copies, which would otherwise appear in the grid in place of the removed photos. It then
// redirects to next. Undoing the removal redirects to back.
func (v *request) removePhotos(o *photolib.Timeline, list []photolib.Photo, next, back string) error {
	files, fileCount := make([][]string, len(list)), 0
	for i, ph := range list {
		files[i] = o.ItemPaths(ph.Path)
		if fileCount += len(files[i]); fileCount > maxFilesPerRemoval {
			return space.LimitError("photo-files-limit", maxFilesPerRemoval)
		}
	}
	var r removalResult
	removed := 0
	remaining := r.removeFiles(v, slices.Concat(files...))
	for _, paths := range files {
		if !slices.ContainsFunc(paths, func(path string) bool { return remaining[path] }) {
			removed++
		}
	}
	n := r.flashMessage(v, v.Translate("photos.removed", "n", removed), removed, back)
	if v.album != nil && v.album.Share == nil && removed > 0 {
		n.Text = v.Translate("album.out.done", "n", removed)
	}
	n.Details = append(n.Details, v.describeRemovedCompanions(o, list, remaining)...)
	v.RedirectFlash(next, n)
	return nil
}

// undoRemoval restores the removed files that the form lists.
func (v *request) undoRemoval(f *page.Form, back string) error {
	ids := strings.Fields(f.Get("node"))
	if len(ids) > maxFilesPerRemoval {
		return space.LimitError("photo-files-limit", maxFilesPerRemoval)
	}
	_, errs := space.WriteConcurrently(ids, func(id string) (space.WriteResult, error) {
		var node catalog.NodeID
		b, err := hex.DecodeString(id)
		if err != nil || len(b) != len(node) {
			return space.WriteResult{}, space.ErrNotFound
		}
		copy(node[:], b)
		return v.spaceFS.RestoreFromTrash(v.R.Context(), node, space.WriteOptions{})
	})
	restored := 0
	for _, err := range errs {
		switch {
		case err == nil:
			restored++
		case !errors.Is(err, space.ErrNotFound): // ErrNotFound means that it is already restored
			return err
		}
	}
	text := v.Translate("file-action.nothing")
	if count, err := strconv.Atoi(f.Get("count")); err == nil && restored > 0 {
		text = v.Translate("photos.undone", "n", min(max(count, 1), restored))
	}
	return v.RedirectWithMessage(back, text)
}
