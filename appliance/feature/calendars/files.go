package calendars

import (
	"context"
	"io"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/files"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
)

// sectionKinds says which sections of an export hold which collections.
var sectionKinds = map[export.Section]organizer.CollectionKind{
	export.SectionCalendars: organizer.KindCalendar,
	export.SectionContacts:  organizer.KindAddressBook,
}

// addToFiles adds calendars and address books to the exports, and protects them on the file pages.
func addToFiles(file *files.Module, o *organizer.Organizer) {
	for section, kind := range sectionKinds {
		file.Export.SetSection(section, exportLister(o, kind))
	}
	if file.FilePages != nil {
		file.FilePages.ProtectCalendars(filePageGuard{o})
	}
}

// exportLister lists a user's own and shared collections of one kind.
func exportLister(o *organizer.Organizer, kind organizer.CollectionKind) export.Lister {
	return func(ctx context.Context, p export.Person) ([]export.Part, error) {
		own, err := p.OwnFiles()
		if err != nil {
			return nil, err
		}
		list, err := o.ListCollections(ctx, own, kind)
		return collectionParts(o, list, kind), err
	}
}

// ReadBackup is the [export.BackupReader] for calendars and address books.
func ReadBackup(ctx context.Context, _ *i18n.Translator, section export.Section, sp export.BackupSpace) ([]export.Part, error) {
	kind, ok := sectionKinds[section]
	if !ok {
		return nil, nil
	}
	list, err := organizer.OwnCollections(ctx, sp.Files, kind)
	return collectionParts(organizer.New(), list, kind), err
}

// collectionParts returns one file for each collection.
func collectionParts(o *organizer.Organizer, list []organizer.Collection, kind organizer.CollectionKind) (parts []export.Part) {
	for _, c := range list {
		open := func(ctx context.Context) (io.ReadCloser, int64, error) { return openCollection(ctx, o, c) }
		parts = append(parts, export.FilePart(c.Title+kind.FileExtension(), open))
	}
	return parts
}

func openCollection(ctx context.Context, o *organizer.Organizer, c organizer.Collection) (io.ReadCloser, int64, error) {
	if c.IsUnavailable {
		return nil, 0, space.ErrUnreachable
	}
	e, err := o.NewExport(ctx, c)
	if err != nil {
		return nil, 0, err
	}
	return export.OpenStream(ctx, e.Stream)
}

// filePageGuard implements [filesui.Calendars].
type filePageGuard struct{ organizer *organizer.Organizer }

// CheckChange implements [filesui.Calendars].
func (g filePageGuard) CheckChange(ctx context.Context, own *space.FS, path string) error {
	return g.organizer.FileGuard(own).CheckChange(ctx, path)
}

// CheckWriteFrom implements [filesui.Calendars].
func (g filePageGuard) CheckWriteFrom(ctx context.Context, own *space.FS, path string, from *space.FS, fromPath string) error {
	return g.organizer.FileGuard(own).CheckWriteFrom(ctx, path, from, fromPath)
}

// Title implements [filesui.Calendars].
func (filePageGuard) Title(info space.Info) string { return string(info.Props[organizer.TitleProp]) }
