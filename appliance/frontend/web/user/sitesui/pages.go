package sitesui

import (
	"context"
	"encoding/hex"
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// maxListed bounds the pages of a list, and its other files.
const maxListed = 200

// pagesBody is what is in a site: in the draft, if there is one.
type pagesBody struct {
	about
	Pages, Files []entry
	More         int
	Differs      bool
	Look         string
}

// entry is a file. File is its path in the site, without a slash in front.
type entry struct{ File, Name, About, URL, Kind, Small, Remove string }

// top is the folder that makers work on: the draft, or what is published while there is none.
func (q *inside) top(ctx context.Context) (string, error) {
	_, err := q.fs.Stat(ctx, site.Next)
	if errors.Is(err, space.ErrNotFound) {
		return site.Public, nil
	}
	return site.Next, err
}

func (q *inside) pagesPage() error {
	ctx := q.R.Context()
	state, err := q.draft.State(ctx)
	if err != nil {
		return err
	}
	top := site.Public
	if state.Drafted {
		top = site.Next
	}
	var all []space.Info
	for info, err := range q.fs.Find(ctx, top, catalog.Query{}) {
		if errors.Is(err, space.ErrNotFound) {
			break
		} else if err != nil {
			return err
		}
		all = append(all, info)
	}
	collation.Sort(all, func(info space.Info) string { return info.Path })
	b := pagesBody{about: q.about(), Differs: state.Differs, Look: access.DraftPath(q.site.Name)}
	for _, info := range all {
		switch e := q.entry(top, info); {
		case isFront(e.File):
			b.Pages = slices.Insert(b.Pages, 0, e)
		case isPage(e.File) && len(b.Pages) < maxListed:
			b.Pages = append(b.Pages, e)
		case !isPage(e.File) && len(b.Files) < maxListed:
			b.Files = append(b.Files, e)
		default:
			b.More++
		}
	}
	return q.show("site-pages", q.Say("sites.pages"), nil, b)
}

func (q *inside) entry(top string, info space.Info) entry {
	file, at := strings.TrimPrefix(info.Path, top+"/"), escaped("/"+q.site.Name+info.Path)
	k, _ := filetype.OfName(info.Name)
	e := entry{File: file, Name: q.pageName(file), About: q.Words.Bytes(info.Size), URL: "/files" + at, Kind: string(k.Class)}
	if !isFront(file) {
		e.Remove = q.home() + "/pages"
	}
	if isText(file) && info.Size <= maxText {
		e.URL, e.Kind = q.editURL(file), string(filetype.Text)
	}
	if isPage(file) {
		e.About = q.When(info.ModTime)
	}
	if thumbnail.Can(info.Name, info.Size) {
		e.Small = "/small" + at + "?version=" + url.QueryEscape(info.Version.String())
	}
	return e
}

// pageName is what a file is called on these pages.
func (q *request) pageName(file string) string {
	switch {
	case isFront(file):
		return q.Say("sites.page.first")
	case isMarkdown(file):
		return collation.Shown(bare(file))
	}
	return collation.Shown(file)
}

// editFront is where "Edit" leads: to the first page. Of an app that is nothing to begin with.
func (q *inside) editFront(ctx context.Context) string {
	top, _ := q.top(ctx)
	list, _ := q.fs.List(ctx, top) // the list of pages says what is wrong
	fronts := slices.DeleteFunc(list, func(info space.Info) bool { return !isFront(info.Name) })
	if len(fronts) == 1 && isMarkdown(fronts[0].Name) {
		return q.editURL(fronts[0].Name)
	}
	return q.home() + "/pages"
}

func (q *inside) editURL(file string) string { return q.home() + "/edit?file=" + url.QueryEscape(file) }

// removeFile takes a file out of the draft. Its note has a button that brings it back.
func (q *inside) removeFile() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	file, err := cleanFile(f.Values["file"])
	if err != nil {
		return err
	}
	ctx, here := q.R.Context(), q.home()+"/pages"
	n := page.Note{Text: q.Say("sites.page.removed", "name", q.pageName(file))}
	var info space.Info
	if err = q.draft.Begin(ctx); err == nil {
		info, err = q.fs.Stat(ctx, site.Next+"/"+file)
	}
	switch {
	case errors.Is(err, space.ErrNotFound):
		err = nil // the form has come twice
	case err == nil:
		_, err = q.fs.Remove(ctx, info.Path, space.WriteOptions{})
		top, _ := q.fs.Stat(ctx, site.Next) // else the button says that it is too late
		n.UndoBy(q.home()+"/back", q.Say("undo"), "node", info.Node.String(), "draft", top.Node.String())
	}
	return q.done(err, here, here, n)
}

// putBack brings a file back into the draft that it was removed from, unless that is published or discarded by now.
func (q *inside) putBack() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	ctx, here := q.R.Context(), q.home()+"/pages"
	node, err := hex.DecodeString(f.Get("node"))
	if err != nil || len(node) != len(catalog.NodeID{}) {
		return space.ErrNotFound
	}
	if top, err := q.fs.Stat(ctx, site.Next); err != nil || top.Node.String() != f.Get("draft") {
		q.Tell(here, page.Note{Bad: true, Text: q.Say("sites.undo.late")})
		return nil
	}
	if _, err = q.fs.Locate(ctx, node); err != nil {
		_, err = q.fs.Undo(ctx, catalog.NodeID(node), space.WriteOptions{})
	}
	return q.done(err, here, here, page.Note{Text: q.Say("sites.page.back")})
}

// cleanFile returns the path of a file in a site, without a slash in front.
func cleanFile(file string) (string, error) {
	at, err := space.Clean("/" + file)
	if err == nil && at == "/" {
		err = space.ErrNotFound
	}
	return strings.TrimPrefix(at, "/"), err
}

func bare(file string) string { return strings.TrimSuffix(file, path.Ext(file)) }

func isFront(file string) bool { return isPage(file) && strings.EqualFold(bare(file), "index") }

// isText reports whether a file may be edited, as far as its name tells.
func isText(file string) bool {
	k, _ := filetype.OfName(path.Base(file))
	return isPage(file) || k.Class == filetype.Text || slices.Contains([]string{".css", ".js", ".mjs", ".json", ".toml", ".svg"}, strings.ToLower(path.Ext(file)))
}

func escaped(path string) string { return (&url.URL{Path: path}).EscapedPath() }
