package main

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/draft"
	"redhen/appliance/frontend/api"
)

const startPage = `<!doctype html>
<meta charset="utf-8">
<meta http-equiv="refresh" content="0; url=` + draft.Pages + `/index.html">
<title>start</title>
<a href="` + draft.Pages + `/index.html">` + draft.Pages + `/index.html</a>
`

// pages adds to the export of a site its pages as they open without a box, and reports whether it has.
func (e *export) pages(ctx context.Context) bool {
	var names []string
	_ = fs.WalkDir(e.root.FS(), site.Public[1:], func(name string, d fs.DirEntry, err error) error { // what is missing was told
		if err == nil && !d.IsDir() {
			names = append(names, strings.TrimPrefix("/"+name, site.Public+"/"))
		}
		return nil
	})
	if len(names) == 0 {
		return false
	}
	sites, err := e.box.Sites(ctx) // a box of an earlier release has none
	if err != nil || !slices.ContainsFunc(sites, func(s api.Site) bool { return s.Name == e.space }) {
		return false
	}
	if err := e.writePages(ctx, names); err != nil {
		e.miss(api.Entry{Path: "/" + draft.Pages, Dir: true}, err)
		return false
	}
	return true
}

func (e *export) writePages(ctx context.Context, names []string) error {
	if err := e.root.Mkdir(draft.Pages, 0o755); err != nil {
		return err
	}
	to, err := e.root.OpenRoot(draft.Pages)
	if err != nil {
		return err
	}
	defer to.Close()
	missing := e.box.Still(e.space).Write(ctx, to, names)
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		e.miss(api.Entry{Path: path.Join("/", draft.Pages, name)}, missing[name])
	}
	if _, absent := e.root.Lstat(draft.Start); absent == nil {
		return fs.ErrExist
	}
	return e.root.WriteFile(draft.Start, []byte(startPage), 0o644)
}
