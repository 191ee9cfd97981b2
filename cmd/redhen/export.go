package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/site/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/web/zipstream"
	"redhen/provision/text/collation"
)

func (a *app) exportCommand() *cobra.Command {
	return &cobra.Command{
		Use: "export SPACE DIR", Short: "Write a space or a site as a plain folder", Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := newExport(a.box(), args[0], args[1])
			if err != nil {
				return err
			}
			defer e.root.Close()
			if err := e.all(cmd.Context()); err != nil {
				return err
			}
			opens := e.pages(cmd.Context())
			if err := cmd.Context().Err(); err != nil {
				return err
			}
			said := e.report(args[1])
			if opens && len(e.missing) == 0 {
				said += fmt.Sprintf("\nThe site opens without redhen: %s. Published again, the folder brings everything back.", filepath.Join(args[1], draft.Start))
			}
			if len(e.missing) > 0 {
				return &api.Error{Code: "export", Sentence: said}
			}
			return a.done("%s", said)
		},
	}
}

// export writes one space below one folder, and nowhere else whatever the names are.
type export struct {
	box              *api.Client
	space            string
	root             *os.Root
	files, folders   int
	patience         zipstream.Patience
	part             string      // the name of a file until it is whole
	deep             []api.Entry // folders whose path would be too long in their place
	renamed, missing []string    // a line each
}

func newExport(box *api.Client, space, dir string) (*export, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, &usageError{err}
	}
	there, err := os.ReadDir(dir)
	if err != nil {
		return nil, &usageError{err}
	}
	if len(there) > 0 {
		return nil, &usageError{fmt.Errorf("%s is not empty: name a folder that does not exist yet", dir)}
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, &usageError{err}
	}
	return &export{box: box, space: space, root: root, part: "unfinished-" + rand.Text()[:8] + ".part"}, nil
}

// maxExportPath bounds the path of a folder, in bytes: programs open none of more than 4,096.
const maxExportPath = 3500

// target is a folder that is being written.
type target struct {
	path string
	zipstream.Names
}

// all writes what can be read and written. It fails only if it cannot begin, or ctx ends.
func (e *export) all(ctx context.Context) error {
	if _, err := e.box.Box(ctx); err != nil {
		return err
	}
	list, err := e.list(ctx, "/")
	if err != nil {
		return err
	}
	top := &target{path: "."}
	e.entries(ctx, list, top)
	for len(e.deep) > 0 {
		list, e.deep = e.deep, nil
		e.entries(ctx, list, top)
	}
	return ctx.Err()
}

func (e *export) entries(ctx context.Context, list []api.Entry, into *target) {
	for _, f := range list {
		into.Keep(f.Name)
	}
	for _, f := range list {
		var err error
		switch {
		case ctx.Err() != nil:
			return
		case !f.Dir:
			err = e.file(ctx, f, into)
		case len(into.path)+len(f.Name) > maxExportPath:
			e.deep = append(e.deep, f)
		default:
			err = e.folder(ctx, f, into)
		}
		if err != nil {
			e.miss(f, err)
		}
	}
}

// folder writes a folder of the space, and what is below.
func (e *export) folder(ctx context.Context, f api.Entry, into *target) error {
	list, err := e.list(ctx, f.Path)
	if err != nil {
		return err
	}
	at, err := e.place(f, into, func(at string) error { return e.root.Mkdir(at, 0o755) })
	if err == nil {
		e.folders++
		e.entries(ctx, list, &target{path: at})
	}
	return err
}

func (e *export) list(ctx context.Context, dir string) (list []api.Entry, err error) {
	e.patience.Try(ctx, func() bool {
		list, err = e.box.List(ctx, e.space, dir)
		return mayCome(err)
	})
	return list, err
}

// file writes a file, which gets its name when it is whole.
func (e *export) file(ctx context.Context, f api.Entry, into *target) (err error) {
	defer e.root.Remove(e.part) // gone when all went well
	e.patience.Try(ctx, func() bool {
		var out *os.File
		if out, err = e.root.Create(e.part); err == nil {
			err = errors.Join(e.box.Get(ctx, e.space, f.Path, out), out.Close())
		}
		return mayCome(err)
	})
	if err != nil {
		return err
	}
	e.root.Chtimes(e.part, f.ModTime, f.ModTime) // a disk that keeps no dates still has the bytes
	if _, err = e.place(f, into, func(at string) error { return e.root.Rename(e.part, at) }); err == nil {
		e.files++
	}
	return err
}

// place has something made under its name; where the disk refuses that, or takes it
// for another one, under a mended name, or else a plain one.
func (e *export) place(f api.Entry, into *target, create func(at string) error) (at string, err error) {
	for try, name := range []string{f.Name, f.Name, zipstream.Plain(f.Name)} {
		if try > 0 {
			name = into.Free(name)
		}
		at, err = filepath.Join(into.path, name), syscall.EEXIST
		if _, absent := e.root.Lstat(at); absent != nil {
			err = create(at)
		}
		if err == nil {
			break
		}
	}
	if lifted := into.path == "." && path.Dir(f.Path) != "/"; err == nil && (lifted || filepath.Base(at) != f.Name) {
		e.renamed = append(e.renamed, fmt.Sprintf("%s is %s", collation.Shown(f.Path), at))
	}
	return at, err
}

// mayCome reports whether to ask again may help.
func mayCome(err error) bool {
	said, ok := errors.AsType[*api.Error](err)
	return ok && said.Sentence != space.Explain(space.ErrNotFound).String() && said.Sentence != space.Explain(space.ErrRotten).String()
}

// miss notes what is lacking, in the box's own words or the disk's.
func (e *export) miss(f api.Entry, err error) {
	name, why := collation.Shown(f.Path), err.Error()
	if f.Dir {
		name += "/ and all in it"
	}
	if no, ok := errors.AsType[syscall.Errno](err); ok {
		why = fmt.Sprintf("This disk did not take it (%v). Make room, or choose another disk.", no)
	}
	e.missing = append(e.missing, name+": "+why)
}

// report says what was written, and last what was not.
func (e *export) report(dir string) string {
	said := fmt.Sprintf("%s in %s are in %s.", plural(e.files, "file"), plural(e.folders, "folder"), dir)
	if len(e.renamed) > 0 {
		said += "\nUnder another name, since the right one does not work here:\n  " + strings.Join(e.renamed, "\n  ")
	}
	if len(e.missing) > 0 {
		said += fmt.Sprintf("\nMissing:\n  %s\nThe export is not complete: %d missing, named above. All that it has is whole, and the circle's files are untouched. Keep it, and export again later into another folder.",
			strings.Join(e.missing, "\n  "), len(e.missing))
	}
	return said
}

func plural(n int, word string) string {
	if n == 1 {
		return "1 " + word
	}
	return fmt.Sprintf("%d %ss", n, word)
}
