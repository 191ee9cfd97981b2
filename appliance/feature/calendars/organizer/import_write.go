package organizer

import (
	"bytes"
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/calendars/organizer/importmerge"
	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/files/space"
)

// maxImportAttempts limits how often an entry is merged again after a concurrent write, and how
// many file names are tried for it.
const maxImportAttempts = 20

func (im *importJob) writeEntries(ctx context.Context, d *importDestination, entries []importEntry) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(space.MaxConcurrentWrites)
	for _, e := range entries {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			err := im.writeEntry(ctx, d, e)
			if cause, ok := errors.AsType[RejectReason](err); ok {
				im.reject(RejectedEntry{Name: e.title, Reason: cause})
				return nil
			}
			return err
		})
	}
	return g.Wait()
}

// writeEntry merges an entry into its stored item, or creates a file for it.
func (im *importJob) writeEntry(ctx context.Context, d *importDestination, e importEntry) (err error) {
	if d.possibleDuplicates[e.uid] {
		im.addNotice(NoticePossibleDuplicate, e.title, "")
	}
	if ref := d.find(e.uid); ref.path != "" {
		if err := im.writeAt(ctx, ref, e, true); !errors.Is(err, space.ErrExists) {
			return err
		}
	}
	c := d.collections[0]
	for n := range maxImportAttempts {
		path := space.Join(c.Path, space.NumberedName(importedFileName(c.Kind, e.uid), n+1))
		if err = im.writeAt(ctx, storedItemRef{c, path}, e, false); !errors.Is(err, space.ErrExists) && !errors.Is(err, space.ErrIsDirectory) {
			break
		}
	}
	return err
}

// writeAt stores an entry in the given file. It returns [space.ErrExists] if that file holds
// something else. If isMatched is true, the item in the file may have another UID.
func (im *importJob) writeAt(ctx context.Context, ref storedItemRef, e importEntry, isMatched bool) error {
	for range maxImportAttempts {
		it, err := loadStoredItem(ctx, ref.collection.Collection, ref.path)
		if errors.Is(err, space.ErrContentLost) { // the import restores the item
			it = storedItem{}
			it.Info, err = ref.collection.Files.Stat(ctx, ref.path)
		} else if err == nil && (it.component == nil || !isMatched && it.uid != e.uid) {
			return space.ErrExists
		}
		if ignoreError(err, space.ErrNotFound) != nil {
			return err
		}
		if err := im.mergeAndStore(ctx, ref, it, e); !errors.Is(err, space.ErrPrecondition) {
			return err
		}
	}
	return space.ErrPrecondition
}

func (im *importJob) mergeAndStore(ctx context.Context, ref storedItemRef, it storedItem, e importEntry) error {
	stored := importmerge.Stored{Component: it.component, History: it.state.History, WrittenAt: it.ModTime.Unix()}
	if it.component != nil {
		stored.IsUneditedImport = it.isUneditedLegacyImport(ctx, ref.collection.Collection, e)
		if ref.collection.Kind == KindAddressBook {
			vcard.Normalize(it.component)
			e.Component = vcard.Convert(e.Component, it.component.FirstProperty("VERSION").Text())
		}
	}
	merged, err := importmerge.Merge(stored, e.Entry, &im.organizer.timeZoneCache)
	if err != nil {
		return ReasonNoEvent
	}
	outcome, written := &im.result.UnchangedCount, space.WriteResult{}
	if merged.Changed {
		file := merged.Component.Bytes()
		if written, err = im.store(ctx, ref, it, file, merged.History); err != nil {
			return err
		}
		if it.Path == "" {
			outcome = &im.result.AddedCount
		} else if !bytes.Equal(file, it.file) {
			outcome = &im.result.UpdatedCount
		}
	}
	if merged.KeptStored {
		im.addNotice(NoticeKeptStored, entryTitle(merged.Component), "")
	} else if merged.Changed && e.Method == "CANCEL" {
		im.addNotice(NoticeCancelled, entryTitle(merged.Component), "")
	}
	im.countEntry(e, ref.collection, outcome, written.DurableCopyCount)
	return nil
}

// store replaces the version old, which is zero for a new item. The content and the information for
// undoing the change are one write, so an interrupted import can be undone too.
func (im *importJob) store(ctx context.Context, ref storedItemRef, old storedItem, file []byte, history importmerge.History) (space.WriteResult, error) {
	c := ref.collection
	summary, err := im.organizer.summarize(c.Kind, file)
	if err != nil {
		return space.WriteResult{}, err
	}
	opt := space.PutOptions{IfNoneMatch: []string{"*"}, LastWriterWins: true, Props: map[string][]byte{}}
	if old.Path != "" {
		opt = replaceVersionOptions(old.Info)
	}
	opt.Size, opt.Props[importStateProp] = int64(len(file)), old.nextState(im.stamp, file, history).encode()
	written, err := c.Files.Put(ctx, ref.path, bytes.NewReader(file), opt)
	if err == nil {
		im.organizer.cacheSummary(c.Files, c.Kind, written.Info, summary)
	}
	return written, err
}

// replaceVersionOptions returns the options of a write that replaces exactly the given version and
// keeps it in the version history.
func replaceVersionOptions(version space.Info) space.PutOptions {
	return space.PutOptions{WriteOptions: space.WriteOptions{IfMatch: []string{version.ETag()}}, Props: nextVersionProps(version)}
}
