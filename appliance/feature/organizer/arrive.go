package organizer

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/feature/organizer/ical"
	"redhen/appliance/feature/organizer/vcard"
	"redhen/appliance/files/space"
)

// An arrival is an entry of an import, as the file that it is to be.
type arrival struct {
	name string
	part *contentline.Part
}

// write writes entries of different UIDs into a collection.
func (im *importer) write(ctx context.Context, c Collection, all []arrival) error {
	here := im.here[c.Path]
	if here == nil {
		items, err := im.o.Items(ctx, im.files, c)
		if err != nil {
			return err
		}
		here = make(map[string]string, len(items))
		for _, it := range items {
			here[it.uid()] = it.Path
		}
		im.here[c.Path] = here
	}
	if !slices.Contains(im.result.Titles, c.Title) {
		im.result.Titles = append(im.result.Titles, c.Title)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(space.SideBySide)
	for _, a := range all {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return im.arrive(ctx, c, a, here)
		})
	}
	return g.Wait()
}

func (im *importer) arrive(ctx context.Context, c Collection, a arrival, here map[string]string) error {
	file := a.part.Bytes()
	g, err := im.o.gistOf(c.Kind, file)
	if cause, ok := errors.AsType[Cause](err); ok {
		im.leaveOut(a.name, cause)
		return nil
	}
	if path, ok := here[g.uid]; ok {
		return im.replace(ctx, c.Kind, path, a.part, file)
	}
	// The name follows from the UID, so that two houses that import one file make the same files.
	name := contentline.Hash(g.uid) + c.Kind.Ending()
	for n := 1; ; n++ {
		path := space.Join(c.Path, space.Numbered(name, n))
		answer, err := im.files.Put(ctx, path, bytes.NewReader(file), space.PutOptions{IfNoneMatch: []string{"*"}, Record: true, Size: int64(len(file))})
		if err == nil {
			im.o.remember(im.files, c.Kind, answer.Info, g)
			im.count(c.Kind, &im.result.Came, answer.Kept)
		}
		if !errors.Is(err, space.ErrPrecondition) && !errors.Is(err, space.ErrIsDirectory) {
			return err
		}
		if it, _, err := im.o.read(ctx, im.files, c.Kind, path); it.uid() == g.uid || unless(err, space.ErrNotFound) != nil {
			return im.replace(ctx, c.Kind, path, a.part, file)
		}
	}
}

// replace writes an entry over the file of its UID if it has news. It is no record, so that the history keeps what was there.
func (im *importer) replace(ctx context.Context, kind Kind, path string, came *contentline.Part, file []byte) error {
	old, _, err := load(ctx, im.files, path)
	if unless(unless(err, space.ErrRotten), space.ErrNotFound) != nil {
		return err
	}
	replaces := map[Kind]func(came, here *contentline.Part) bool{Calendar: ical.Replaces, Book: vcard.Replaces}[kind]
	if here, err := parse(kind, old); err == nil && (bytes.Equal(old, file) || !replaces(came, here)) {
		im.count(kind, &im.result.Already, 0)
		return nil
	}
	answer, err := im.files.Put(ctx, path, bytes.NewReader(file), space.PutOptions{Size: int64(len(file))})
	if err == nil {
		im.count(kind, &im.result.Changed, answer.Kept)
	}
	return err
}

// count adds one to a number of the result; kept is 0 when nothing was written.
func (im *importer) count(kind Kind, n *int, kept int) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if *n++; kind == Calendar {
		im.result.Events++
	} else {
		im.result.Cards++
	}
	if kept > 0 && (im.result.Kept == 0 || kept < im.result.Kept) {
		im.result.Kept = kept
	}
}
