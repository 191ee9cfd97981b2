package organizer

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"redhen/appliance/files/space"
)

// Twins are files with one UID. When two houses change an event or card at once, the catalog keeps
// both: "X.ics", and a conflict copy "X (kept at Oak Street, 12 Nov).ics". The next listing merges them.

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

// tidy merges each conflict copy into the file that was meant, and reports whether it has tried to.
// What fails, because the disk is full or another house does the same, is tried again at the next look.
func (o *Organizer) tidy(ctx context.Context, files *space.FS, c Collection, all []Item) (tried bool) {
	for _, twins := range twinsIn(all) {
		if _, _, ok := besideOf(twins); ok {
			tried = true
			o.tidying.Do(string(files.Account())+c.Path+"\n"+twins[0].uid(), func() (any, error) {
				return nil, o.foldAll(ctx, files, c, twins)
			})
		}
	}
	return tried
}

func (o *Organizer) foldAll(ctx context.Context, files *space.FS, c Collection, twins []Item) error {
	for {
		beside, meant, ok := besideOf(twins)
		if !ok {
			return nil
		}
		twins = slices.DeleteFunc(twins, func(it Item) bool { return it.Name == beside.Name || it.Name == meant.Name })
		now, err := o.fold(ctx, files, c, beside, meant)
		if err != nil {
			return err
		}
		twins = append(twins, Item{Info: now})
	}
}
