package connectui

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

const (
	reuploadsPath = "/devices/deleted"
	// reuploadsShown is the number of photos that the page shows at a time.
	reuploadsShown = 100
	// A request starts no further writes after reuploadsWorkTime, and the page then shows the rest.
	reuploadsWorkTime = 20 * time.Second
	concurrentWrites  = 16
)

// reuploadsBody is the template data of the page with the deleted photos that were uploaded again.
type reuploadsBody struct {
	Photos []reupload
	Total  int
}

// reupload is one such photo. URLPath is the escaped name of its space, followed by its path.
type reupload struct{ Name, Path, URLPath string }

// findReuploads returns the user's files, and the deleted photos that a phone has
// uploaded again, newest first.
func (p *Pages) findReuploads(q *page.Request) (files *space.FS, photos []space.Info, err error) {
	if files, err = p.Spaces.Space(q.R.Context(), q.UserSession.Account, q.UserSession.LoginName); err != nil {
		return nil, nil, err
	}
	for info, err := range files.Find(q.R.Context(), "/", catalog.FileQuery{RequiredProp: visibility.ReuploadedProp}) {
		if err != nil {
			return nil, nil, err
		} else if info.IsReuploaded() {
			photos = append(photos, info)
		}
	}
	return files, photos, nil
}

func (p *Pages) handleReuploadsPage(q *page.Request) error {
	_, photos, err := p.findReuploads(q)
	if err != nil {
		return err
	}
	b := reuploadsBody{Total: len(photos)}
	for _, photo := range photos[:min(len(photos), reuploadsShown)] {
		b.Photos = append(b.Photos, reupload{photo.Name, photo.Path, (&url.URL{Path: q.UserSession.LoginName + photo.Path}).EscapedPath()})
	}
	return q.Render("reuploads", page.Page{Title: q.Translate("reuploads.title"), ActiveTab: "photos", ExtraStylesheet: stylesheet, Body: b})
}

// handleReuploadsAction returns the selected photos, or all, to the timeline or deletes them again. It
// first names the people who would get them, or the folders in which the user has filed them.
func (p *Pages) handleReuploadsAction(q *page.Request, f *page.Form) error {
	files, photos, err := p.findReuploads(q)
	if err != nil {
		return err
	}
	total := len(photos)
	if f.Get("all") == "" {
		photos = slices.DeleteFunc(photos, func(photo space.Info) bool { return !slices.Contains(q.R.PostForm["pick"], photo.Path) })
	}
	var action reuploadAction
	switch f.Get("all") + f.Get("do") {
	case "keep":
		action = keepReuploads(q, files, photos)
	case "delete":
		action = p.deleteReuploads(q, files, photos)
	default:
		photos = nil
	}
	if len(photos) == 0 {
		return q.RedirectWithMessage(reuploadsPath, q.Translate("reuploads.select"))
	}
	action.question.CancelURL = reuploadsPath
	action.question.IsOneFile = len(photos) == 1
	return p.ConfirmAccessChange(q, files, action.question, func() error {
		done, err := applyToPaths(q.R.Context(), pathsOf(photos), action.apply)
		if err == nil && done == total && p.Devices != nil {
			err = p.Devices.DismissReuploads(q.UserSession.Account)
		}
		if err != nil {
			return err
		}
		return q.RedirectWithMessage(reuploadsPath, q.Translate(action.doneKey, "n", done))
	})
}

// reuploadAction is what a user can do with such photos.
type reuploadAction struct {
	question filesui.AccessQuestion
	apply    func(ctx context.Context, path string) (space.WriteResult, error)
	doneKey  string // of the message that reports the result
}

func keepReuploads(q *page.Request, files *space.FS, photos []space.Info) reuploadAction {
	question := filesui.AccessQuestion{
		Title:  q.Translate("reuploads.ask.keep", "n", len(photos)),
		Button: q.Translate("reuploads.ask.keep.do"),
		Compare: func(ctx context.Context, grants *audience.Grants) (audience.Change, error) {
			return grants.KeepReuploaded(ctx, photos)
		},
	}
	return reuploadAction{question, files.KeepReuploaded, "reuploads.kept"}
}

func (p *Pages) deleteReuploads(q *page.Request, files *space.FS, photos []space.Info) reuploadAction {
	question := filesui.AccessQuestion{
		Title:  q.Translate("reuploads.ask.delete", "n", len(photos)),
		Button: q.Translate("files.remove"),
		Warn: func(ctx context.Context) (string, error) {
			return p.WarnOfFiledFiles(ctx, q, files, pathsOf(photos)), nil
		},
		Compare: func(context.Context, *audience.Grants) (audience.Change, error) {
			return audience.Change{}, nil // nobody else has a withheld photo
		},
	}
	remove := func(ctx context.Context, path string) (space.WriteResult, error) {
		return files.Remove(ctx, path, space.WriteOptions{})
	}
	return reuploadAction{question, remove, "reuploads.deleted"}
}

func pathsOf(photos []space.Info) (paths []string) {
	for _, photo := range photos {
		paths = append(paths, photo.Path)
	}
	return paths
}

// applyToPaths calls act for as many paths as fit into reuploadsWorkTime, and returns their number.
func applyToPaths(ctx context.Context, paths []string, act func(context.Context, string) (space.WriteResult, error)) (done int, _ error) {
	start := time.Now()
	for batch := range slices.Chunk(paths, concurrentWrites) {
		var wg sync.WaitGroup
		errs := make([]error, len(batch))
		for i, path := range batch {
			wg.Go(func() { _, errs[i] = act(ctx, path) })
		}
		wg.Wait()
		if done += len(batch); errors.Join(errs...) != nil || time.Since(start) > reuploadsWorkTime {
			return done, errors.Join(errs...)
		}
	}
	return done, nil
}

func (p *Pages) handleDismissReuploads(q *page.Request) error {
	if p.Devices != nil {
		if err := p.Devices.DismissReuploads(q.UserSession.Account); err != nil {
			return err
		}
	}
	q.Redirect("/")
	return nil
}
