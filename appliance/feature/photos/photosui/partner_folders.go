package photosui

import (
	"encoding/hex"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n/userinput"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// folderOption is a folder that the user can share with a partner, with its subfolders. The root
// stands only for the files that are in no folder.
type folderOption struct {
	audience.PhotoFolder
	chain audience.FolderChain
}

// folderOptions returns the top-level folders that have photos or receive uploads, the root if it has
// photos, and the folders that current names wherever they are now. current may be nil.
func folderOptions(own *photolib.Timeline, current *circlestate.LibraryFolders) (options []folderOption) {
	folders := own.Folders()
	hasPhotos := map[catalog.NodeID]bool{}
	for _, f := range folders {
		if f.OwnCount > 0 {
			hasPhotos[topFolder(f.Chain).NodeID] = true
		}
	}
	for _, f := range folders {
		folder := f.Chain.Folder()
		isNamed := current != nil && slices.Contains(current.IDs, [16]byte(folder.NodeID))
		if isNamed || hasPhotos[folder.NodeID] || folder.HasName(audience.CameraFolderNames()) {
			options = append(options, folderOption{folder, f.Chain})
		}
	}
	return options
}

func topFolder(chain audience.FolderChain) audience.PhotoFolder {
	return chain[:min(len(chain), 1)].Folder()
}

// isTicked reports whether a limited choice names this very folder.
func (o folderOption) isTicked(choice *circlestate.LibraryFolders) bool {
	return slices.Contains(choice.IDs, [16]byte(o.NodeID)) || o.HasName(choice.Names)
}

// chooseFolders returns the choice of the options for which isTicked returns true. If includesLater is
// true, it also chooses the folders for uploads that do not exist yet.
func chooseFolders(options []folderOption, isTicked func(folderOption) bool, includesLater bool) *circlestate.LibraryFolders {
	choice := &circlestate.LibraryFolders{}
	if includesLater {
		choice.Names = audience.CameraFolderNames()
	}
	for _, o := range options {
		if isTicked(o) {
			choice.IDs = append(choice.IDs, o.NodeID)
		} else {
			choice.Names = slices.DeleteFunc(choice.Names, func(name string) bool { return o.HasName([]string{name}) })
		}
	}
	return choice
}

func defaultFolders(options []folderOption) *circlestate.LibraryFolders {
	return chooseFolders(options, func(o folderOption) bool { return o.HasName(audience.CameraFolderNames()) }, true)
}

// requestedFolders returns the folders that a form chooses for a partner, and those that it can
// offer. A form without the field "folders" keeps an existing partner's choice, also from before a
// pause, and gives a new partner the default.
// The choice is nil if it cannot be stored yet.
func (v *request) requestedFolders(f *page.Form, own *photolib.Timeline, who ident.AccountID) (*circlestate.LibraryFolders, []folderOption, error) {
	if !v.Albums.CanChooseLibraryFolders() {
		if f.Get("folders") == "chosen" {
			return nil, nil, space.ErrBoxOutdated
		}
		return nil, nil, nil
	}
	outgoing, err := v.Albums.LibrariesFrom(v.UserSession.Account)
	if err != nil {
		return nil, nil, err
	}
	var current *circlestate.LibraryFolders
	existing := slices.IndexFunc(outgoing, func(l album.Library) bool { return l.RecipientID == who })
	if existing >= 0 {
		current = outgoing[existing].Folders.Resumed()
	}
	options := folderOptions(own, current)
	switch mode := f.Get("folders"); {
	case mode == "all":
		return &circlestate.LibraryFolders{IsAll: true}, options, nil
	case mode != "":
		isTicked := func(o folderOption) bool { return slices.Contains(v.R.Form["folder"], o.NodeID.String()) }
		choice := chooseFolders(options, isTicked, f.Get("later") != "")
		if len(choice.IDs) > circlestate.MaxLibraryFolders {
			f.Error = v.Translate("partner.folders.many", "most", circlestate.MaxLibraryFolders)
		}
		return choice, options, nil
	case existing >= 0:
		return current, options, nil
	}
	return defaultFolders(options), options, nil
}

// folderChooser is the template data of the choice of a partner's folders.
type folderChooser struct {
	IsAll, IncludesLater bool
	Rows                 []folderRow
}

type folderRow struct {
	ID, Name, CountText, GridURL string
	IsTicked                     bool
}

// newFolderChooser returns the chooser for choice. Each row counts the photos in its folder.
func (v *request) newFolderChooser(own *photolib.Timeline, since time.Time, choice *circlestate.LibraryFolders, options []folderOption) *folderChooser {
	c := &folderChooser{IsAll: !choice.IsLimited()}
	if c.IsAll {
		choice = defaultFolders(options)
	}
	c.IncludesLater = len(choice.Names) > 0
	counts := countByFolder(own.ShareAs(timeline.Source{Since: since}).OwnerView())
	for _, o := range options {
		row := folderRow{
			ID:        o.NodeID.String(),
			Name:      v.displayPath(o.Path),
			CountText: v.Translate("places.count", "n", counts[o.Path]),
			GridURL:   v.previewURL(since, o.NodeID.String()),
			IsTicked:  o.isTicked(choice),
		}
		if o.Path == "/" {
			row.Name = v.Translate("partner.folders.root")
		}
		if o.chain.IsLeftOut() {
			row.CountText = v.Translate("leftout.title")
			row.GridURL = leftOutPath
		}
		c.Rows = append(c.Rows, row)
	}
	return c
}

// countByFolder returns the number of photos that have a file in or below each folder. The root counts
// only the photos that are in no folder.
func countByFolder(o *photolib.Timeline) map[string]int {
	counts, counted := map[string]int{}, map[string]int{} // counted holds the last photo of each folder, from 1
	add := func(dir string, photo int) {
		if counted[dir] != photo {
			counted[dir] = photo
			counts[dir]++
		}
	}
	for i := range o.Len() {
		for _, file := range o.ItemPaths(o.At(i).Path) {
			dir, _ := space.Split(file)
			add(dir, i+1)
			for ; dir != "/"; dir, _ = space.Split(dir) {
				add(dir, i+1)
			}
		}
	}
	return counts
}

// noFolders is the value of the scope parameter "folders" that chooses no folder.
const noFolders = "none"

// formatFolderScope returns the scope parameter "folders" for a choice: the IDs of the existing folders
// that it names, separated by dots. It is empty for all folders.
func formatFolderScope(choice *circlestate.LibraryFolders, options []folderOption) string {
	if !choice.IsLimited() {
		return ""
	}
	var ids []string
	for _, o := range options {
		if o.isTicked(choice) {
			ids = append(ids, o.NodeID.String())
		}
	}
	if len(ids) == 0 {
		return noFolders
	}
	return strings.Join(ids, ".")
}

// parseFolderScope is the inverse of formatFolderScope. It skips what is no ID.
func parseFolderScope(text string) *circlestate.LibraryFolders {
	if text == "" {
		return nil
	}
	choice := &circlestate.LibraryFolders{}
	for word := range strings.SplitSeq(text, ".") {
		id, err := hex.DecodeString(word)
		if err == nil && len(id) == len(catalog.NodeID{}) && len(choice.IDs) < circlestate.MaxLibraryFolders {
			choice.IDs = append(choice.IDs, [16]byte(id))
		}
	}
	return choice
}

// previewedSource returns what the request's scope shares with an imagined partner.
func (v *request) previewedSource() (timeline.Source, error) {
	since, _ := userinput.Date(v.scope.Get("since"))
	source := timeline.Source{Since: since, Folders: parseFolderScope(v.scope.Get("folders"))}
	if !v.scope.Has("partner") || v.Albums == nil {
		return source, nil
	}
	outgoing, err := v.Albums.LibrariesFrom(v.UserSession.Account)
	for _, l := range outgoing {
		if string(l.RecipientID) == v.scope.Get("partner") {
			return timeline.Source{Since: l.Since, Folders: l.Folders}, nil
		}
	}
	if err == nil {
		err = space.ErrNotFound
	}
	return source, err
}

// partnerReview is the template data of the question whether partners should keep all folders.
type partnerReview struct{ Text, URL string }

// unreviewedLibraries returns the user's library shares from before folders could be chosen.
func (v *request) unreviewedLibraries() ([]album.Library, error) {
	if v.Albums == nil || !v.Albums.CanChooseLibraryFolders() {
		return nil, nil
	}
	outgoing, err := v.Albums.LibrariesFrom(v.UserSession.Account)
	return slices.DeleteFunc(outgoing, func(l album.Library) bool { return l.Folders != nil }), err
}

// pendingReview returns the question for the first such share, or nil if there is none.
func (v *request) pendingReview() *partnerReview {
	list, _ := v.unreviewedLibraries() // after an error, a later page asks
	if len(list) == 0 {
		return nil
	}
	users, _ := v.Albums.Users()
	var names []string
	for _, l := range list {
		names = append(names, users.DisplayNames[l.RecipientID])
	}
	return &partnerReview{
		Text: v.Translate("partner.review", "names", v.Translator.JoinList(names)),
		URL:  changePartnerURL(string(list[0].RecipientID), list[0].Since),
	}
}

func changePartnerURL(id string, since time.Time) string {
	return partnerPath + "/preview?" + url.Values{"who": {id}, "since": {formatDay(since)}}.Encode()
}

// keepAllFolders answers the review: the partners keep what they have.
func (v *request) keepAllFolders() error {
	list, err := v.unreviewedLibraries()
	if err != nil {
		return err
	}
	defer v.dropCachedHomePage(v.UserSession.Account)
	for _, l := range list {
		all := &circlestate.LibraryFolders{IsAll: true}
		if err := v.Albums.ShareLibraryFolders(v.R.Context(), l.OwnerID, l.RecipientID, l.Since, all); err != nil {
			return err
		}
	}
	return v.RedirectWithMessage("/photos", v.Translate("partner.review.kept"))
}
