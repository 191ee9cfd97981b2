package organizer

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	"redhen/appliance/space"
)

// Twins are files with one UID. Two houses that were apart leave "X (kept at Oak Street, 12 Nov).ics" beside
// "X.ics": at level 1 always, and later too when an app wrote under a condition, as all do. Its house has said yes,
// so the catalog keeps the bytes; the condition has failed, so they do not replace the record.

// besideMark is in the name of what the catalog has kept beside something else.
const besideMark = " (kept"

// twinsIn returns the items that share a UID, in each group the newest last.
func twinsIn(items []Item) (groups [][]Item) {
	first, group := make(map[string]int, len(items)), map[string]int{}
	for i, it := range items {
		at, seen := first[it.uid()]
		if !seen || it.uid() == "" {
			first[it.uid()] = i
			continue
		}
		if _, ok := group[it.uid()]; !ok {
			group[it.uid()], groups = len(groups), append(groups, []Item{items[at]})
		}
		groups[group[it.uid()]] = append(groups[group[it.uid()]], it)
	}
	for _, twins := range groups {
		slices.SortFunc(twins, byAge)
	}
	return groups
}

// byAge goes by the time at which a house took the bytes, as the catalog does for records.
func byAge(a, b Item) int { return cmp.Or(a.ModTime.Compare(b.ModTime), a.Version.Compare(b.Version)) }

// besideOf returns one of the twins that was kept beside another, and that other.
func besideOf(twins []Item) (beside, meant Item, ok bool) {
	for _, beside := range twins {
		at := strings.LastIndex(beside.Name, besideMark)
		if at <= 0 {
			continue
		}
		for _, meant := range twins {
			if strings.HasPrefix(meant.Name, beside.Name[:at]) && !strings.Contains(meant.Name, besideMark) {
				return beside, meant, true
			}
		}
	}
	return Item{}, Item{}, false
}

// tidy folds what was kept beside into the history of what was meant, and reports whether it has tried to.
// What fails, because the disk is full or another house does the same, is tried again at the next look.
func (o *Organizer) tidy(ctx context.Context, files *space.FS, c Collection, all []Item) (tried bool) {
	for _, twins := range twinsIn(all) {
		if _, _, ok := besideOf(twins); ok {
			tried = true
			o.tidying.Do(string(files.Account())+c.Path+"\n"+twins[0].uid(), func() (any, error) {
				return nil, foldAll(ctx, files, twins)
			})
		}
	}
	return tried
}

func foldAll(ctx context.Context, files *space.FS, twins []Item) error {
	for {
		beside, meant, ok := besideOf(twins)
		if !ok {
			return nil
		}
		twins = slices.DeleteFunc(twins, func(it Item) bool { return it.Name == beside.Name || it.Name == meant.Name })
		now, err := fold(ctx, files, beside, meant)
		if err != nil {
			return err
		}
		twins = append(twins, Item{Info: now})
	}
}

// fold leaves the newer of two files at the path that was meant, with the older in its history.
// Invariant: after each step the newest of the twins has the newer bytes. If it breaks off
// behind the first of four, the older bytes end among the removed files instead.
func fold(ctx context.Context, files *space.FS, beside, meant Item) (space.Info, error) {
	f := folding{files: files}
	older, newer := f.load(ctx, meant.Info), f.load(ctx, beside.Info)
	if byAge(beside, meant) < 0 && !bytes.Equal(older.bytes, newer.bytes) {
		older, newer = newer, older
		beside.Info = f.put(ctx, beside.Info, newer)
		meant.Info = f.put(ctx, meant.Info, older)
	}
	if !bytes.Equal(older.bytes, newer.bytes) {
		meant.Info = f.put(ctx, meant.Info, newer)
	}
	if f.err == nil {
		_, f.err = files.Remove(ctx, beside.Path, space.WriteOptions{IfMatch: []string{beside.ETag()}})
	}
	return meant.Info, f.err
}

// A folding does steps until one fails.
type folding struct {
	files *space.FS
	err   error
}

type content struct {
	space.Info
	bytes []byte
}

func (f *folding) load(ctx context.Context, listed space.Info) (c content) {
	if f.err != nil {
		return c
	}
	if c.bytes, c.Info, f.err = load(ctx, f.files, listed.Path); f.err == nil && c.Version != listed.Version {
		f.err = space.ErrPrecondition
	}
	return c
}

// put writes no record: of those only one version a day stays.
func (f *folding) put(ctx context.Context, over space.Info, c content) space.Info {
	if f.err != nil {
		return over
	}
	var a space.Answer
	a, f.err = f.files.Put(ctx, over.Path, bytes.NewReader(c.bytes),
		space.PutOptions{WriteOptions: space.WriteOptions{IfMatch: []string{over.ETag()}}, ModTime: c.ModTime})
	if f.err == nil && a.Beside {
		f.err = space.ErrPrecondition
	}
	return a.Info
}
