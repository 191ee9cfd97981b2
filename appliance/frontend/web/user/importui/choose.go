package importui

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/feature/importer"
	"redhen/appliance/feature/importer/jobs"
	"redhen/appliance/feature/importer/sourcefs"
	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
	"redhen/raftnode/fsm/catalog"
)

// maxArchives is among how many of the newest archives exports are looked for, maxOffered how many are shown.
const maxArchives, maxOffered = 1000, 12

// source is a folder among somebody's files, or the parts of an export.
type source struct {
	Title  string
	Paths  []string
	Folder bool
	Size   int64
	In     string // the folder that has it, empty for the top
}

// past is an import that can be undone.
type past struct {
	ID                  importer.ID
	Title, When, Report string
}

type choice struct {
	Meant    *source // by the address
	Last     string  // the title of the import whose result can still be shown
	Disks    disks
	Archives []source
	Folders  []space.Info
	Past     []past
}

func (p *Pages) choose(q *page.Request, from string) error {
	ctx := q.R.Context()
	files, err := p.files(q)
	if err != nil {
		return err
	}
	c := choice{Disks: p.disks(q)}
	if job, _ := p.Porter.Of(q.Who.Account); job.Stage == jobs.Done {
		c.Last = job.Title
	}
	if from != "" {
		s, err := sourceAt(ctx, files, from)
		if err != nil {
			return err
		}
		c.Meant = &s
	}
	archives, err1 := archivesOf(ctx, files)
	top, err2 := files.List(ctx, "/")
	imports, err3 := importer.Into(files).Imports(ctx)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	c.Archives = slices.DeleteFunc(archives, func(s source) bool { return c.Meant != nil && slices.Contains(s.Paths, c.Meant.Paths[0]) })
	c.Folders = slices.DeleteFunc(top, func(i space.Info) bool {
		return !i.Dir || strings.EqualFold(i.Path, importer.Top) || strings.HasPrefix(i.Name, ".") || filetype.Leftover(i.Name) ||
			i.Name == string(organizer.Calendar) || i.Name == string(organizer.Book)
	})
	slices.SortFunc(imports, func(a, b importer.Import) int { return b.Report.ModTime.Compare(a.Report.ModTime) })
	for _, i := range imports {
		c.Past = append(c.Past, past{i.ID, titleOf(i), q.Words.Day(i.Report.ModTime, q.Now()), fileLink(q, i.Report.Path)})
	}
	shown := frame(q, c)
	shown.Live = c.Disks.Seen
	return q.Show("bring", shown)
}

func titleOf(i importer.Import) string { return strings.TrimSuffix(i.Report.Name, ".txt") }

func fileLink(q *page.Request, path string) string {
	return (&url.URL{Path: "/files/" + q.Who.Name + path}).EscapedPath()
}

// archivesOf returns the newest exports among somebody's files.
func archivesOf(ctx context.Context, files *space.FS) ([]source, error) {
	var all []space.Info
	for info, err := range files.Find(ctx, "/", catalog.Query{Endings: []string{".zip", ".tgz"}}) {
		if err != nil {
			return nil, err
		}
		if all = append(all, info); len(all) == maxArchives {
			break
		}
	}
	exports := together(all)
	return exports[:min(len(exports), maxOffered)], nil
}

// together makes one source of the parts of each export.
func together(archives []space.Info) (all []source) {
	for _, a := range archives {
		dir, _ := space.Split(a.Path)
		s := source{Title: importer.Title(a.Name), In: dir[1:]}
		at := slices.IndexFunc(all, func(t source) bool { return t.Title == s.Title && t.In == s.In })
		if at < 0 {
			all, at = append(all, s), len(all)
		}
		all[at].Paths, all[at].Size = append(all[at].Paths, a.Path), all[at].Size+a.Size
		slices.Sort(all[at].Paths)
	}
	return all
}

// sourceAt returns the folder at a path, or the file with the other parts of its export.
func sourceAt(ctx context.Context, files *space.FS, path string) (source, error) {
	if path == "" {
		return source{}, space.ErrNotFound
	}
	info, err := files.Stat(ctx, path)
	if err != nil {
		return source{}, err
	}
	dir, _ := space.Split(info.Path)
	alone := source{Title: info.Name, Paths: []string{info.Path}, Folder: info.Dir, Size: info.Size, In: dir[1:]}
	if info.Path == "/" {
		alone.Title = "/"
	}
	if info.Dir || !sourcefs.IsArchive(info.Name) {
		return alone, nil
	}
	beside, err := files.List(ctx, dir)
	parts := together(slices.DeleteFunc(beside, func(i space.Info) bool {
		return i.Dir || !sourcefs.IsArchive(i.Name) || importer.Title(i.Name) != importer.Title(info.Name)
	}))
	if len(parts) == 0 {
		return alone, err
	}
	return parts[0], err
}
