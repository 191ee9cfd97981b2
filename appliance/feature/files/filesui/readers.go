package filesui

import (
	"context"
	"path"
	"slices"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/albums/audiencetext"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/photometa"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// grantsTimeout limits how long a page waits for the grants of a space that it has just read.
	grantsTimeout = 2 * time.Second
	// ownGrantsMaxAge is how long the Photos tab reuses the grants of a user's space.
	ownGrantsMaxAge = 5 * time.Second
	// otherSpacesTimeout limits how long a page waits for albums, and for the dates of photos.
	otherSpacesTimeout = 300 * time.Millisecond
)

// sharingLine says who else can see a file or folder. URL is the page that changes that, or "".
type sharingLine struct{ Text, URL string }

// entryReaders knows who can read the entries on one page.
type entryReaders struct {
	text   audiencetext.Describer
	grants *audience.Grants // nil if they could not be loaded
	// copyReaders holds who sees photos in albums. It lacks the albums that were slow to answer.
	copyReaders map[catalog.NodeID]audience.Readers
	isComplete  bool
	takenAt     map[string]time.Time // by path, for the photos that a partner may see
}

// loadReaders looks up who can read some entries of a view. The box must have albums.
func (p *Pages) loadReaders(q *page.Request, view *space.FS, entries []space.Info) entryReaders {
	return p.loadReadersWith(q, p.cfg.Albums.Audience(), audiencetext.New(q, *p.cfg.Albums), view, entries)
}

// loadReadersWith is like loadReaders for a caller that shares its first arguments among many views.
func (p *Pages) loadReadersWith(q *page.Request, service audience.Service, text audiencetext.Describer,
	view *space.FS, entries []space.Info,
) entryReaders {
	r := entryReaders{text: text}
	ctx, cancel := context.WithTimeout(q.R.Context(), grantsTimeout)
	defer cancel()
	grants, err := service.LoadFor(ctx, view, entries...)
	if err != nil {
		return r
	}
	r.grants = grants
	r.isComplete = true
	photos := slices.DeleteFunc(slices.Clone(entries), func(e space.Info) bool {
		return e.IsDir || !photometa.IsPhotoOrVideo(e.Name) || e.IsWithheld()
	})
	if len(photos) == 0 || !grants.IsOwnSpace() {
		return r
	}
	ctx, cancel = context.WithTimeout(ctx, otherSpacesTimeout)
	defer cancel()
	r.copyReaders, err = p.findCopyReaders(ctx, q, photos, album.Album.FollowsDeletionOf)
	r.isComplete = err == nil
	r.takenAt = p.findDatesForPartners(ctx, grants, photos)
	return r
}

// findDatesForPartners returns when photos were taken, if that decides whether a partner sees them.
func (p *Pages) findDatesForPartners(ctx context.Context, grants *audience.Grants, photos []space.Info) map[string]time.Time {
	if p.cfg.PhotoLibrary == nil || !grants.HasPartnerFromDate() {
		return nil
	}
	timeline, err := p.cfg.PhotoLibrary.LoadTimeline(ctx, grants.View())
	if err != nil {
		return nil // the partner is named for all photos
	}
	dates := map[string]time.Time{}
	for _, photo := range photos {
		if i, ok := timeline.IndexOf(photo.Path); ok {
			dates[photo.Path] = timeline.At(i).TakenAt
		}
	}
	return dates
}

// of returns the readers of an entry other than the user.
func (r entryReaders) of(entry space.Info) audience.Readers {
	if r.grants == nil {
		return nil
	}
	readers := r.grants.ReadersOfPhoto(entry, r.takenAt[entry.Path])
	return readers.Union(r.copyReaders[entry.NodeID]).Without(r.grants.View().Account())
}

// DescribeReaders says who else can see one file of a view, or that nobody can. That includes
// the readers of the given copies of the file. It returns "" if the box offers no sharing.
func (p *Pages) DescribeReaders(q *page.Request, view *space.FS, file space.Info, copies ...space.Info) string {
	if p.cfg.Albums == nil {
		return ""
	}
	files := append([]space.Info{file}, copies...)
	readers := p.loadReaders(q, view, files)
	all := readers.of(file)
	for _, c := range copies {
		all = all.Union(readers.of(c))
	}
	switch text := readers.text.EntrySharedWith(all, file); {
	case text != "":
		return text
	case !readers.isComplete:
		return q.Translate("audience.unknown")
	}
	return q.Translate("audience.nobody")
}

// DescribeFolderShare says who else can see a folder share, if a link or a share of a folder above
// it adds readers to its members. It returns "" otherwise, and does not wait for a space that is
// offline.
func (p *Pages) DescribeFolderShare(q *page.Request, a album.Album) string {
	if a.Share == nil || a.Share.IsSuspended {
		return ""
	}
	ctx, cancel := context.WithTimeout(raftnode.WithFailFast(q.R.Context()), otherSpacesTimeout)
	defer cancel()
	root := space.Info{Path: "/", IsDir: true}
	grants, err := p.cfg.Albums.Audience().LoadFor(ctx, p.cfg.Albums.FS(a, q.UserSession.Account), root)
	if err != nil {
		return ""
	}
	readers := grants.Readers(root)
	if !readers.Has(audience.Link) && len(readers.Accounts()) <= len(a.Members) {
		return ""
	}
	return audiencetext.New(q, *p.cfg.Albums).SharedWith(readers, root.Path)
}

// DescribeOthersFiles says whose files, other than the user's, a folder holds.
func (p *Pages) DescribeOthersFiles(q *page.Request, view *space.FS, folder space.Info) []string {
	if p.cfg.Albums == nil {
		return nil
	}
	return audiencetext.New(q, *p.cfg.Albums).ContentNotes(view, folder)
}

// DescribeUploadReaders says who else sees the photos that arrive in the named top-level folders of
// the user's own files.
func (p *Pages) DescribeUploadReaders(q *page.Request, folderNames ...string) []string {
	if p.cfg.Albums == nil {
		return nil
	}
	own, err := p.cfg.SpaceOpener.Space(q.R.Context(), q.UserSession.Account, q.UserSession.LoginName)
	if err != nil {
		return nil // an upload would fail too
	}
	return audiencetext.New(q, *p.cfg.Albums).UploadNotes(own, folderNames...)
}

// DescribePhotosTabReaders is like [Pages.DescribeUploadReaders] for the folder of the Photos tab.
// That page is opened often and must not wait for an offline space, so the answer may be a few
// seconds old, and is empty if it is unknown.
func (p *Pages) DescribePhotosTabReaders(q *page.Request, dir string) string {
	if p.cfg.Albums == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), otherSpacesTimeout)
	defer cancel()
	own, err := p.cfg.SpaceOpener.Space(ctx, q.UserSession.Account, q.UserSession.LoginName)
	if err != nil {
		return "" // an upload would fail too
	}
	grants, err := p.ownGrants.GetOrLoad(ctx, own, p.cfg.Albums.Audience().Load)
	if err != nil {
		return ""
	}
	readers := grants.ReadersBelow(dir)
	if len(readers) == 0 {
		return ""
	}
	return audiencetext.New(q, *p.cfg.Albums).UploadNote(readers)
}

// loadFolderReaders is like loadReaders for the requested folder and some entries.
func (p pathRequest) loadFolderReaders(entries []space.Info) entryReaders {
	newFile := space.Info{Path: path.Join(p.path, "photo.jpg")} // makes the folder one of those above the entries
	return p.loadReaders(p.Request, p.fs, append(slices.Clone(entries), newFile))
}

// describeFolderSharing says who else can see the files in the requested folder. It returns nil if
// nobody can.
func (p pathRequest) describeFolderSharing(r entryReaders) *sharingLine {
	if r.grants == nil {
		return &sharingLine{Text: p.Translate("audience.unknown")}
	}
	readers := r.grants.ReadersOfNewFiles(p.path, p.UserSession.Account).Without(p.UserSession.Account)
	if len(readers) == 0 {
		return nil
	}
	line := &sharingLine{Text: r.text.FolderSharedWith(readers, p.path), URL: p.shareURL(p.path)}
	isOtherGrant := func(reader audience.Reader) bool { return reader.Share != readers[0].Share }
	switch {
	case !p.isPersonalSpace() || slices.ContainsFunc(readers, isOtherGrant):
	case readers[0].Reason == audience.Partner:
		line.URL = "/photos/partner"
	case readers[0].Share != 0:
		line.URL = shareMembersURL(readers[0])
	}
	return line
}

func shareMembersURL(member audience.Reader) string {
	return "/albums/" + circlestate.AlbumSpaceName(member.Share) + "/people"
}

// rowLabeller says on the rows of a listing who else can see their entries.
type rowLabeller struct {
	request  pathRequest
	isFolder bool // the rows are those of the requested folder, whose readers the page names
	byView   map[*pathRequest]entryReaders
	// hasPartner is set if the rows are in the own space of a user who has a partner. partnerErr
	// is set if it is unknown which of the folders among the rows that partner gets.
	hasPartner bool
	partnerErr error
}

// newRowLabeller prepares the labels for the entries of found from the index first on, of which
// count are shown. It returns nil if the box offers no sharing.
func (p pathRequest) newRowLabeller(found listing, first, count int, isFolder bool) *rowLabeller {
	if p.cfg.Albums == nil {
		return nil
	}
	entries := map[*pathRequest][]space.Info{}
	for i := first; i < first+count; i++ {
		in := found.sharedFolderOf(i)
		entries[in] = append(entries[in], found.entries[i])
	}
	l := &rowLabeller{request: p, isFolder: isFolder, byView: map[*pathRequest]entryReaders{nil: p.loadFolderReaders(entries[nil])}}
	l.readPartnerFolders(entries[nil])
	service := p.cfg.Albums.Audience().ForOneRequest()
	for in := range entries {
		if in != nil {
			l.byView[in] = p.loadReadersWith(p.Request, service, l.byView[nil].text, in.fs, entries[in])
		}
	}
	return l
}

// sharedFolderOf returns the shared folder in which entry i lies, or nil for the requested space.
func (l listing) sharedFolderOf(i int) *pathRequest {
	if l.sharedFolderByEntry == nil {
		return nil
	}
	return l.sharedFolderByEntry[i]
}

// label labels the row of entry i of found. A row that has the readers of its folder only says that
// it is shared, because the page names them once.
func (l *rowLabeller) label(row *entryRow, found listing, i int) {
	if l == nil {
		return
	}
	p, entry := l.request, found.entries[i]
	r := l.byView[found.sharedFolderOf(i)]
	if r.grants == nil {
		if !l.isFolder {
			row.SharingText = p.Translate("audience.unknown")
		}
		return
	}
	readers := r.of(entry)
	row.SharingText = r.text.EntrySharedWith(readers, entry)
	if in := found.sharedFolderOf(i); in != nil && row.IsSharedFile { // the row names the owner in place of a folder
		row.SharingText = r.text.SharedWith(readers.Without(in.album.OwnerID), entry.Path)
	}
	own := slices.IndexFunc(readers, func(reader audience.Reader) bool {
		return reader.Reason == audience.Member && reader.Share != 0 && reader.Path == entry.Path
	})
	if own >= 0 && r.grants.IsOwnSpace() {
		row.MembersURL = shareMembersURL(readers[own])
	}
	if l.isFolder {
		row.SharingText = l.abbreviate(r, readers, row.SharingText)
	}
	if entry.IsDir && r.grants.IsOwnSpace() {
		row.SharingText = audiencetext.JoinLabels(row.SharingText, l.describePartners(r, entry, readers), l.describeFileRequest(r, entry))
	}
}

func (l *rowLabeller) abbreviate(r entryReaders, readers audience.Readers, text string) string {
	p, user := l.request, l.request.UserSession.Account
	ofPhotos := r.grants.ReadersOfNewFiles(p.path, user).Without(user)
	ofOthers := ofPhotos.For(audience.Owner, audience.Member, audience.Link, audience.Site)
	switch {
	case len(readers) == 0 && len(ofOthers) > 0:
		return p.Translate("audience.nobody")
	case len(readers) > 0 && (slices.Equal(readers, ofPhotos) || slices.Equal(readers, ofOthers)):
		return p.Translate("files.shared")
	}
	return text
}

// describeFolder returns the line that names the readers of the listed folder. It returns nil if
// there are none, or if the page of an album or of a shared folder already names them all.
func (l *rowLabeller) describeFolder() *sharingLine {
	if l == nil || !l.isFolder {
		return nil
	}
	p, r := l.request, l.byView[nil]
	if p.album != nil && p.album.Share == nil {
		return nil
	}
	if p.album != nil && r.grants != nil {
		readers := r.grants.ReadersOfNewFiles(p.path, p.UserSession.Account)
		if len(readers.Without(p.UserSession.Account).Without(p.album.OwnerID)) == 0 {
			return nil
		}
	}
	return l.addFileRequest(r, p.describeFolderSharing(r))
}

// describeReadersOfOldFiles says who goes on seeing the files that an upload has not replaced. The
// paths lack their leading slash. It returns "" if nobody does.
func (p pathRequest) describeReadersOfOldFiles(paths []string) string {
	if p.cfg.Albums == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(p.R.Context(), grantsTimeout)
	defer cancel()
	var absolute []string
	for _, name := range paths {
		absolute = append(absolute, "/"+name)
	}
	files, err := album.StatAll(ctx, p.fs, absolute)
	if err != nil {
		return p.Translate("audience.unknown")
	}
	grants, err := p.cfg.Albums.Audience().LoadFor(ctx, p.fs, files...)
	if err != nil {
		return p.Translate("audience.unknown")
	}
	var readers audience.Readers
	for _, file := range files {
		readers = readers.Union(grants.Readers(file))
	}
	names := audiencetext.New(p.Request, *p.cfg.Albums).All(readers)
	if names == "" {
		return ""
	}
	return p.Translate("audience.old-files", "n", len(files), "names", names)
}

// describeRestoredReaders says, for each item in the trash, with whom restoring it would share it.
func (p pathRequest) describeRestoredReaders(items []space.TrashItem) []string {
	texts := make([]string, len(items))
	if p.cfg.Albums == nil || len(items) == 0 {
		return texts
	}
	ctx, cancel := context.WithTimeout(p.R.Context(), grantsTimeout)
	defer cancel()
	grants, err := p.cfg.Albums.Audience().Load(ctx, p.fs)
	var changes []audience.Change
	if err == nil {
		changes, err = grants.Restore(ctx, items)
	}
	describer := audiencetext.New(p.Request, *p.cfg.Albums)
	copyReaders := p.findReadersOfDeletedPhotos(ctx, items)
	for i, item := range items {
		if err != nil {
			texts[i] = p.Translate("audience.unknown")
			continue
		}
		readers := changes[i].Gained.Union(copyReaders[item.NodeID]).Without(grants.Owner())
		if len(readers) > 0 {
			texts[i] = p.Translate("audience.restored", "names", describer.All(readers))
		}
	}
	return texts
}

// findReadersOfDeletedPhotos returns who would see deleted photos in albums again.
func (p pathRequest) findReadersOfDeletedPhotos(ctx context.Context, items []space.TrashItem) map[catalog.NodeID]audience.Readers {
	if !p.isPersonalSpace() {
		return nil
	}
	var files []space.Info
	for _, item := range items {
		if !item.IsWithheld() {
			files = append(files, item.Info)
		}
	}
	// The albums that answer are named, and the caller reports an unreadable circle state.
	readers, _ := p.findCopyReaders(ctx, p.Request, files, album.Album.FollowsDeletionOf)
	return readers
}
