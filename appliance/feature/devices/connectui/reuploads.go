package connectui

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/catalog"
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

// findReuploads returns the user's files, and the paths of the deleted photos that a phone has
// uploaded again, newest first.
func (p *Pages) findReuploads(q *page.Request) (files *space.FS, paths []string, err error) {
	if files, err = p.Spaces.Space(q.R.Context(), q.UserSession.Account, q.UserSession.LoginName); err != nil {
		return nil, nil, err
	}
	for info, err := range files.Find(q.R.Context(), "/", catalog.FileQuery{RequiredProp: space.ReuploadedProp}) {
		if err != nil {
			return nil, nil, err
		} else if info.IsReuploaded() {
			paths = append(paths, info.Path)
		}
	}
	return files, paths, nil
}

func (p *Pages) handleReuploadsPage(q *page.Request) error {
	_, paths, err := p.findReuploads(q)
	if err != nil {
		return err
	}
	b := reuploadsBody{Total: len(paths)}
	for _, path := range paths[:min(len(paths), reuploadsShown)] {
		_, name := space.Split(path)
		b.Photos = append(b.Photos, reupload{name, path, (&url.URL{Path: q.UserSession.LoginName + path}).EscapedPath()})
	}
	return q.Render("reuploads", page.Page{Title: q.Translate("reuploads.title"), ActiveTab: "photos", ExtraStylesheet: stylesheet, Body: b})
}

// handleReuploadsAction returns the selected photos, or all, to the timeline or deletes them again.
func (p *Pages) handleReuploadsAction(q *page.Request, f *page.Form) error {
	files, paths, err := p.findReuploads(q)
	if err != nil {
		return err
	}
	total := len(paths)
	if f.Get("all") == "" {
		paths = slices.DeleteFunc(paths, func(path string) bool { return !slices.Contains(q.R.PostForm["pick"], path) })
	}
	act, message := files.KeepReuploaded, "reuploads.kept"
	if action := f.Get("all") + f.Get("do"); action == "delete" {
		message = "reuploads.deleted"
		act = func(ctx context.Context, path string) (space.WriteResult, error) {
			return files.Remove(ctx, path, space.WriteOptions{})
		}
	} else if action != "keep" {
		paths = nil
	}
	if len(paths) == 0 {
		return q.RedirectWithMessage(reuploadsPath, q.Translate("reuploads.select"))
	}
	done, err := applyToPaths(q.R.Context(), paths, act)
	if err == nil && done == total && p.Devices != nil {
		err = p.Devices.DismissReuploads(q.UserSession.Account)
	}
	if err != nil {
		return err
	}
	return q.RedirectWithMessage(reuploadsPath, q.Translate(message, "n", done))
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
