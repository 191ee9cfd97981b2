package calendarui

import (
	"cmp"
	"errors"
	"io"
	"mime/multipart"
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/csvimport"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// maxCollectionNameLen is the maximum length, in bytes, of the name of a calendar or address book
// in the import form.
const maxCollectionNameLen = 1024

// importFormBody is the template data of the import form. The destinations are the calendars and
// address books that the user may edit.
type importFormBody struct {
	importOrigin
	Calendars, AddressBooks []collectionOption
	RecentImports           []recentImport
}

// importOrigin says whether the import pages were opened from Calendar or from Contacts. Both accept
// the same files.
type importOrigin struct {
	FormURL        string
	IsFromContacts bool
}

func (or *organizerRequest) importOrigin() importOrigin {
	if strings.HasPrefix(or.R.URL.Path, "/contacts/") {
		return importOrigin{FormURL: "/contacts/import", IsFromContacts: true}
	}
	return importOrigin{FormURL: "/import"}
}

type collectionOption struct{ Name, Title string }

// recentImport is an import that can be undone.
type recentImport struct{ ID, When, Description string }

func (or *organizerRequest) handleImportPage() error {
	f := or.NewForm()
	f.Values["calendar"], f.Values["book"] = or.query.Get("calendar"), or.query.Get("book")
	return or.renderImportForm(f)
}

func (or *organizerRequest) recentImports() (list []recentImport, err error) {
	all, err := or.Organizer.RecentImports(or.R.Context(), or.userFiles, or.Now())
	for _, p := range all {
		at := p.Time.In(or.userTimeZone())
		list = append(list, recentImport{p.ID, or.Translator.FormatDate(at) + ", " + at.Format("15:04"),
			or.Translate("calendar-import.recent.items", "n", p.ItemCount, "names", or.quotedTitles(p.CollectionTitles))})
	}
	return list, err
}

func (or *organizerRequest) renderImportForm(f *page.Form) (err error) {
	b := importFormBody{importOrigin: or.importOrigin()}
	if b.Calendars, err = or.collectionOptions(organizer.KindCalendar); err != nil {
		return err
	}
	if b.AddressBooks, err = or.collectionOptions(organizer.KindAddressBook); err != nil {
		return err
	}
	if b.RecentImports, err = or.recentImports(); err != nil {
		return err
	}
	return or.Render("import", page.Page{Title: or.Translate("calendar-import.title"), ActiveTab: "more", ExtraStylesheet: stylesheet, Form: f, Body: b})
}

func (or *organizerRequest) collectionOptions(kind organizer.CollectionKind) (list []collectionOption, err error) {
	all, err := or.listCollections(kind)
	for _, c := range slices.DeleteFunc(all, func(c organizer.Collection) bool { return !c.CanEdit() }) {
		title := or.displayTitle(c.Title)
		if !c.IsOwn() {
			title += " (" + c.Owner.Name + ")"
		}
		list = append(list, collectionOption{c.Name, title})
	}
	return list, err
}

// readImportForm reads the form up to the file, which is its last field. The returned file is nil
// if the user chose none.
func (or *organizerRequest) readImportForm() (file *multipart.Part, f *page.Form, err error) {
	f = or.NewForm()
	parts, err := or.R.MultipartReader()
	if err != nil {
		return nil, f, nil
	}
	for range 4 {
		part, err := parts.NextPart()
		switch {
		case errors.Is(err, io.EOF):
			return nil, f, nil
		case err != nil:
			return nil, f, errors.Join(space.ErrUploadTruncated, err)
		case part.FileName() != "":
			return part, f, nil
		}
		value, _ := io.ReadAll(io.LimitReader(part, maxCollectionNameLen)) // a read error shows up at the next part
		f.Values[part.FormName()] = string(value)
	}
	return nil, f, nil
}

func (or *organizerRequest) handleImport() error {
	file, f, err := or.readImportForm()
	if err != nil {
		return err
	}
	if file == nil {
		f.AddError("export", "required.export")
		return or.renderImportForm(f)
	}
	r, err := or.Organizer.Import(or.R.Context(), or.userFiles, file, or.importTarget(f))
	if cause, ok := errors.AsType[organizer.RejectReason](err); ok && r.ID == "" {
		f.FieldErrors["export"] = or.describeImportError(cause) + " " + or.describeRemedy(cause)
		return or.renderImportForm(f)
	}
	if err != nil && r.ID == "" {
		return err
	}
	summary := or.summarizeImport(r)
	if err != nil {
		summary.ErrorText = or.ErrorMessage(err)
	}
	or.redirectToImportSummary(summary)
	return nil
}

// importTarget returns the choices in the form. The times of a CSV file are in the user's zone.
// They are floating if that zone is unknown.
func (or *organizerRequest) importTarget(f *page.Form) organizer.ImportTarget {
	target := organizer.ImportTarget{Calendar: f.Values["calendar"], AddressBook: f.Values["book"], DateOrder: csvimport.DateOrder(f.Values["dates"]), Now: or.Now()}
	if zone := or.userTimeZone(); !isUTC(zone) && zone.String() != "Local" {
		target.Zone = zone
	}
	return target
}

// describeRemedy says what the user can do about a rejected file.
func (or *organizerRequest) describeRemedy(c organizer.RejectReason) string {
	switch c {
	case organizer.ReasonTooLarge:
		return or.Translate("calendar-import.smaller", "most", or.Translator.FormatBytes(organizer.MaxImportBytes), "csv", or.Translator.FormatBytes(organizer.MaxCSVBytes))
	case organizer.ReasonTooManyEntries, organizer.ReasonTooManyCollections, organizer.ReasonTooManyZones:
		return or.Translate("calendar-import.in-parts")
	case organizer.ReasonCrowdedZip, organizer.ReasonLargeZip:
		return or.Translate("calendar-import.unpack")
	case organizer.ReasonUnknownColumns:
		return or.Translate("calendar-import.headings")
	}
	return or.Translate("calendar-import.instead")
}

// describeImportError says what is wrong with a file or with one of its entries.
func (or *organizerRequest) describeImportError(c organizer.RejectReason) string {
	switch c {
	case organizer.ReasonTooManyEntries:
		return or.Translate("calendar-import.why.entries", "most", organizer.MaxImportEntries)
	case organizer.ReasonTooManyCollections:
		return or.Translate("calendar-import.why.collections", "most", organizer.MaxImportedCollections)
	case organizer.ReasonTooManyZones:
		return or.Translate("calendar-import.why.zones", "most", or.Translator.FormatBytes(organizer.MaxImportZoneBytes))
	case organizer.ReasonCrowdedZip:
		return or.Translate("calendar-import.why.crowded-zip", "most", or.Translator.FormatBytes(organizer.MaxZipDirectoryBytes))
	case organizer.ReasonLargeZip:
		return or.Translate("calendar-import.why.large-zip", "most", or.Translator.FormatBytes(organizer.MaxUnpackedBytes))
	}
	return or.Translate(cmp.Or(map[organizer.RejectReason]string{
		organizer.ReasonEmpty:          "calendar-import.why.empty",
		organizer.ReasonSpreadsheet:    "calendar-import.why.table",
		organizer.ReasonCorruptZip:     "calendar-import.why.damaged",
		organizer.ReasonTooLarge:       "calendar-import.why.large",
		organizer.ReasonTruncated:      "calendar-import.why.cut",
		organizer.ReasonBadDate:        "calendar-import.why.date",
		organizer.ReasonUnknownColumns: "calendar-import.why.columns",
		organizer.ReasonBadRow:         "calendar-import.why.row",
		organizer.ReasonNoEvent:        "calendar-import.why.no-event",
		organizer.ReasonProposal:       "calendar-import.why.proposal",
	}[c], "calendar-import.why.other"))
}
