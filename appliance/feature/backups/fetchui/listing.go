package fetchui

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
)

// listingView is the template data of a folder, a search or a file in the backups.
type listingView struct {
	backupapi.BackupFiles
	At          location
	Heading     string
	Breadcrumbs []link
	Days        []dayOptions
	Rows        []rowView // for a file, its versions
	FolderItem  string    // gets the whole folder back; empty if there is none
	EmptyText   string    // replaces the rows

	URL, LiveURL, PickURL, ListURL, NextURL string

	Fetch      fetchView
	ShowsFetch bool
	// CanLeaveOut means that all boxes support leaving a folder out of Photos.
	CanLeaveOut bool
}

type link struct{ URL, Label string }

// dayOptions has the backups of one day, for the choice of a date.
type dayOptions struct {
	Label   string
	Options []backupOption
}

type backupOption struct {
	ID, Label  string
	IsSelected bool
}

// rowView is a file, a folder or a version.
type rowView struct {
	Name, Details, Tag string
	Kind               string // of the icon
	ThumbnailURL       string // always empty; the template "face" needs it
	Item               string
	URL                string
	DownloadURL        string // empty for a folder
}

// listingBuilder turns an answer into a [listingView].
type listingBuilder struct {
	tr   *i18n.Translator
	zone *time.Location
	at   location
}

func (p Pages) listing(q *page.Request, at location) (listingView, error) {
	if !p.HasBackups() {
		return listingView{Heading: q.Translate("backup-files.title"), EmptyText: q.Translate("backup-files.no-backups")}, nil
	}
	files, err := page.Do(q, backupapi.ListBackupFiles, at.request())
	if id := p.lastBackupBeforeRestore(files); err == nil && at.IsBeforeRestore && id != "" {
		at.Backup = id
		at.IsBeforeRestore = false
		files, err = page.Do(q, backupapi.ListBackupFiles, at.request())
	}
	if err != nil {
		return listingView{}, err
	}
	return listingBuilder{q.Translator, p.LocalTime().Location(), at}.build(files), nil
}

// lastBackupBeforeRestore returns "" unless a restore has lost files. Later backups lack them too.
func (p Pages) lastBackupBeforeRestore(files backupapi.BackupFiles) string {
	restore := p.LastRestore()
	i := slices.IndexFunc(files.Backups, func(b backupapi.BackupDate) bool {
		return b.Percent == 100 && !b.Time.After(restore.RestoredAt)
	})
	if i < 0 || !restore.LacksFiles {
		return ""
	}
	return files.Backups[i].ID
}

func (b listingBuilder) build(files backupapi.BackupFiles) listingView {
	v := listingView{BackupFiles: files, At: b.at, Days: b.days(files.Backups), EmptyText: b.emptyText(files)}
	b.addLinks(&v)
	b.addHeading(&v)
	if files.IsFile {
		v.Rows = b.versionRows(files.Entries[0])
		return v
	}
	for _, e := range files.Entries {
		v.Rows = append(v.Rows, b.entryRow(e))
	}
	slices.SortStableFunc(v.Rows, func(a, b rowView) int { return cmp.Compare(min(len(a.DownloadURL), 1), min(len(b.DownloadURL), 1)) })
	if files.Folder != nil && len(v.Rows) > 0 {
		v.FolderItem = formatItem(*files.Folder)
	}
	return v
}

func (b listingBuilder) addLinks(v *listingView) {
	at := b.at
	v.URL = at.url(pagePath)
	v.LiveURL = at.url(liveListPath)
	at.IsPicking = true
	v.PickURL = at.url(pagePath)
	at.IsPicking = false
	v.ListURL = at.url(pagePath)
	if v.Next != "" {
		at.After = v.Next
		v.NextURL = at.url(pagePath)
	}
}

// addHeading names the location, and links to the folders above it.
func (b listingBuilder) addHeading(v *listingView) {
	at := location{Backup: b.at.Backup}
	trail := []link{{at.url(pagePath), b.tr.Translate("backup-files.title")}}
	if b.at.Search != "" {
		trail = append(trail, link{Label: b.tr.Translate("files.found", "q", b.at.Search)})
	}
	if b.at.Space != "" {
		at.Space = b.at.Space
		trail = append(trail, link{at.url(pagePath), cmp.Or(collation.DisplayName(v.SpaceTitle), "…")})
	}
	for name := range strings.FieldsFuncSeq(b.at.Path, func(c rune) bool { return c == '/' }) {
		at.Path += "/" + name
		trail = append(trail, link{at.url(pagePath), collation.DisplayName(name)})
	}
	v.Heading = trail[len(trail)-1].Label
	v.Breadcrumbs = trail[:len(trail)-1]
}

// emptyText says only what is known about the backups that have been read.
func (b listingBuilder) emptyText(files backupapi.BackupFiles) string {
	switch {
	case files.IsRunning, len(files.Backups) == 0 && len(files.Warnings) > 0:
		return ""
	case len(files.Backups) == 0:
		return b.tr.Translate("backup-files.no-backups")
	case files.Read == 0 && files.Damaged == 0 && len(files.Warnings) == 0:
		return b.tr.Translate("backup-files.gone")
	case files.IsFound:
		return b.tr.Translate("backup-files.empty")
	}
	return b.tr.Translate("backup-files.not-found", "n", files.Read)
}

func (b listingBuilder) days(backups []backupapi.BackupDate) (days []dayOptions) {
	for _, backup := range backups {
		day := b.day(backup.Time)
		if len(days) == 0 || days[len(days)-1].Label != day {
			days = append(days, dayOptions{Label: day})
		}
		label := b.dayAndTime(backup.Time)
		if backup.Percent < 100 {
			label = b.tr.Translate("backup-files.incomplete-date", "date", label, "percent", backup.Percent)
		}
		last := &days[len(days)-1]
		last.Options = append(last.Options, backupOption{backup.ID, label, backup.ID == b.at.Backup})
	}
	return days
}

func (b listingBuilder) day(t time.Time) string { return b.tr.FormatDate(t.In(b.zone)) }

func (b listingBuilder) dayAndTime(t time.Time) string {
	return b.day(t) + ", " + t.In(b.zone).Format("15:04")
}

// period says from when to when the backups have something.
func (b listingBuilder) period(first, last time.Time, format func(time.Time) string) string {
	if format(first) == format(last) {
		return b.tr.Translate("backup-files.on", "date", format(last))
	}
	return b.tr.Translate("backup-files.period", "first", format(first), "last", format(last))
}

func (b listingBuilder) row(e backupapi.BackupEntry, v backupapi.BackupVersion) rowView {
	row := rowView{Name: collation.DisplayName(e.Name), Kind: "folder", Item: formatItem(e.Item(v))}
	if !e.IsDir {
		kind, _ := filetype.FromName(e.Name)
		row.Kind = string(kind.Category)
		row.DownloadURL = downloadPath + "?item=" + url.QueryEscape(row.Item)
	}
	if v.IsIncomplete && !e.IsDir {
		row.Tag = b.tr.Translate("backup-files.incomplete")
	}
	return row
}

// entryRow describes the last version of an entry. A file links to its versions in all backups.
func (b listingBuilder) entryRow(e backupapi.BackupEntry) rowView {
	last := e.Versions[0]
	row := b.row(e, last)
	to := location{Space: e.Space, Path: strings.TrimSuffix(e.Path, "/")}
	var details []string
	if dir := path.Join(e.SpaceTitle, path.Dir(e.Path)); b.at.Search != "" && dir != "/" && e.Path != "/" {
		details = append(details, collation.DisplayName(strings.TrimPrefix(dir, "/")))
	}
	if e.IsDir {
		to.Backup = b.at.Backup
	} else {
		details = append(details, b.tr.FormatBytes(last.Size))
	}
	if b.at.Backup == "" {
		details = append(details, b.period(e.First, last.Last, b.day))
	} else if !e.IsDir {
		details = append(details, b.day(last.ModTime))
	}
	if e.VersionCount > 1 && !e.IsDir {
		details = append(details, b.tr.Translate("backup-files.versions", "n", e.VersionCount))
	}
	if e.IsGone {
		row.Tag = b.tr.Translate("backup-files.deleted")
	}
	row.Details = strings.Join(details, " · ")
	row.URL = to.url(pagePath)
	return row
}

func (b listingBuilder) versionRows(e backupapi.BackupEntry) (rows []rowView) {
	for _, v := range e.Versions {
		row := b.row(e, v)
		row.Name = b.tr.Translate("backup-files.modified", "date", b.dayAndTime(v.ModTime))
		row.Details = b.tr.FormatBytes(v.Size) + " · " + b.tr.Translate("backup-files.backed-up", "period", b.period(v.First, v.Last, b.dayAndTime))
		rows = append(rows, row)
	}
	return rows
}
