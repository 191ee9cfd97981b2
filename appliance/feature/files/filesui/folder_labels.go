package filesui

import (
	"context"
	"slices"

	"redhen/appliance/feature/albums/audiencetext"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
)

// readPartnerFolders finds out in which of the folders among entries a partner sees the photos.
func (l *rowLabeller) readPartnerFolders(entries []space.Info) {
	grants := l.byView[nil].grants
	l.hasPartner = grants != nil && grants.IsOwnSpace() && grants.HasPartner()
	if !l.hasPartner {
		return
	}
	ctx, cancel := context.WithTimeout(l.request.R.Context(), grantsTimeout)
	defer cancel()
	l.partnerErr = grants.ReadFolders(ctx, entries)
}

// describePartners names the partners who see the photos in a folder, other than its readers.
func (l *rowLabeller) describePartners(r entryReaders, folder space.Info, readers audience.Readers) string {
	if !l.hasPartner {
		return ""
	}
	if l.partnerErr != nil {
		return l.request.Translate("audience.unknown")
	}
	partners := r.grants.ReadersOfNewFiles(folder.Path, l.request.UserSession.Account).For(audience.Partner)
	partners = slices.DeleteFunc(partners, func(partner audience.Reader) bool { return readers.Includes(partner.Account) })
	return r.text.FolderSharedWith(partners, folder.Path)
}

// describeFileRequest returns the label of a folder to which guests can upload, and otherwise "".
func (l *rowLabeller) describeFileRequest(r entryReaders, folder space.Info) string {
	if !slices.Contains(r.grants.FileRequests(folder.Path), folder.Path) {
		return ""
	}
	return l.request.Translate("audience.request")
}

// addFileRequest adds the label of a file request to the line about the listed folder. The line is nil
// if the folder has no readers.
func (l *rowLabeller) addFileRequest(r entryReaders, line *sharingLine) *sharingLine {
	if r.grants == nil || !r.grants.IsOwnSpace() {
		return line
	}
	label := l.describeFileRequest(r, space.Info{Path: l.request.path})
	if label == "" {
		return line
	}
	if line == nil {
		return &sharingLine{Text: label, URL: "/links"}
	}
	return &sharingLine{Text: audiencetext.JoinLabels(line.Text, label), URL: line.URL}
}
