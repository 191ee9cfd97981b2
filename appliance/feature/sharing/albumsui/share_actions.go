package albumsui

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// shareWithRecipients gives the selected users access to the subject. They become members of an album, or
// of an album that holds copies of the selected items.
func (pr *pageRequest) shareWithRecipients(s *shareSubject) error {
	people, names := pr.selectedRecipients()
	if len(people) == 0 {
		s.form.Error = pr.Translate("share.people.none")
		return pr.renderShareSheet(s)
	}
	if s.IsSharedInPlace {
		return pr.shareFoldersInPlace(s, people, page.Flash{Text: pr.Translate("share.sent", "names", pr.Translator.JoinList(names))})
	}
	a, err := pr.albumForPeople(s, people)
	if err == nil {
		err = pr.addMembers(a, people)
	}
	if err != nil {
		if err = pr.recordAlbumError(s.form, err); err != nil {
			return err
		}
		return pr.renderShareSheet(s)
	}
	albumURL := filesui.NewAlbumLink(a).URL
	next, done := pr.backURL(s.fileSelection, albumURL), page.Flash{Text: pr.Translate("share.sent", "names", pr.Translator.JoinList(names))}
	if s.IsWholeAlbum {
		pr.RedirectFlash(next, done)
		return nil
	}
	if next != albumURL {
		done.Link, done.LinkText = albumURL, pr.Translate(stringIf(a.IsSharedFolder, "album.kept.look", "links.album"))
	}
	return pr.copySubject(s, a, next, done)
}

// selectedRecipients returns the other users who are selected on the Share sheet, and their names.
func (pr *pageRequest) selectedRecipients() (people []circlestate.SpaceMember, names []string) {
	users, _ := pr.albums.Users() // if users cannot be read, the membership change cannot be committed either
	for _, id := range users.ActiveIDs {
		if id != pr.UserSession.Account && slices.Contains(pr.R.PostForm["who"], string(id)) {
			people, names = append(people, parseLevel(pr.R.PostForm.Get("may"), defaultLevel).grantTo(id)), append(names, users.DisplayNames[id])
		}
	}
	return people, names
}

// addMembers makes people members of an album. The permission of an existing member changes only if
// the user chose another permission than the default.
func (pr *pageRequest) addMembers(a album.Album, people []circlestate.SpaceMember) error {
	for _, m := range people {
		if m.Account == a.OwnerID || hasMember(a.Members, m.Account) && m == defaultLevel.grantTo(m.Account) {
			continue
		}
		if err := pr.albums.SetMemberPermission(pr.R.Context(), pr.UserSession.Account, a.SpaceName, m); err != nil {
			return err
		}
	}
	return nil
}

// albumForPeople returns the album through which the selected items s are shared with people. It
// reuses an album from an earlier share of the same items if that album has exactly these members,
// or has exactly these files and no likes or comments. New members thus see nothing else, and
// earlier members get no files and no title that were meant for someone else. It never reuses an
// album that has a share link, because anyone with the link would see what is added.
func (pr *pageRequest) albumForPeople(s *shareSubject, people []circlestate.SpaceMember) (album.Album, error) {
	if s.IsWholeAlbum {
		return *s.Album, nil
	}
	var candidates []album.Album
	for _, a := range s.earlierShareAlbums {
		if hasLinks, err := pr.albums.HasShareLinks(a); err != nil {
			return a, err
		} else if hasLinks || a.SourceSelection.IsForLink {
			continue
		}
		hasNewMember := slices.ContainsFunc(people, func(m circlestate.SpaceMember) bool { return !hasMember(a.Members, m.Account) })
		if !hasNewMember && len(a.Members) == len(people)+1 {
			return pr.applyTypedTitle(s, a)
		}
		if hasReactions, err := pr.albums.HasReactions(pr.R.Context(), a); err != nil {
			return a, err
		} else if !(hasNewMember && hasReactions) && s.form.Get("title") == "" {
			candidates = append(candidates, a)
		}
	}
	return pr.findOrCreateShareAlbum(s, candidates, album.CopyComplete, album.CreateOptions{Members: people, Selection: &circlestate.Selection{SourceFilesDigest: s.itemsDigest}})
}

// albumForLink returns an album for copies of the selected items s, so that one share link can lead
// to all of them. It adds missing files to the album of an earlier share only if no folder is
// selected. Otherwise people with the earlier link would get the files that were added to the
// folder since then.
func (pr *pageRequest) albumForLink(s *shareSubject) (album.Album, error) {
	minState := album.CopyIncomplete
	if slices.ContainsFunc(s.items, func(info space.Info) bool { return info.IsDir }) {
		minState = album.CopyComplete
	}
	copies := slices.DeleteFunc(slices.Clone(s.earlierShareAlbums), func(a album.Album) bool { return !a.SourceSelection.IsForLink })
	return pr.findOrCreateShareAlbum(s, copies, minState, album.CreateOptions{Selection: &circlestate.Selection{SourceFilesDigest: s.itemsDigest, IsForLink: true}})
}

// findOrCreateShareAlbum returns the first of candidates whose files match the subject at least as well as
// minState. If there is none, it creates an empty album with the members and selection in opts.
func (pr *pageRequest) findOrCreateShareAlbum(s *shareSubject, candidates []album.Album, minState album.CopyComparison, opts album.CreateOptions) (album.Album, error) {
	ctx, user := pr.R.Context(), pr.UserSession.Account
	for _, a := range candidates {
		fs, err := pr.albums.UserFS(user, a.SpaceName)
		if err != nil {
			return a, err
		}
		if state, err := album.CompareCopy(ctx, fs, s.fs, s.pathsToCopy); err != nil {
			return a, err
		} else if state >= minState {
			return pr.applyTypedTitle(s, a)
		}
	}
	opts.Title, opts.IsSharedFolder = cmp.Or(s.form.Get("title"), s.DefaultTitle), !s.IsOnlyPhotos
	if key := s.form.Get("key"); key != "" {
		opts.IdempotencyKey = fmt.Sprint(key, *opts.Selection, opts.Members)
	}
	a, err := pr.albums.CreateAlbum(ctx, user, opts)
	if errors.Is(err, space.ErrNotFound) { // this form has created an album before, which was deleted since
		opts.IdempotencyKey = ""
		return pr.albums.CreateAlbum(ctx, user, opts)
	}
	return a, err
}

// applyTypedTitle renames the album a, which is being reused from an earlier share, if the user
// entered a title.
func (pr *pageRequest) applyTypedTitle(s *shareSubject, a album.Album) (album.Album, error) {
	if title := s.form.Get("title"); title != "" {
		a.Title = sharedspace.TruncateTitle(title)
		return a, pr.albums.Rename(pr.R.Context(), pr.UserSession.Account, a.SpaceName, title)
	}
	return a, nil
}

// createLink shows a link to the subject, and creates that link unless it exists.
func (pr *pageRequest) createLink(s *shareSubject) error {
	var copyAlbum album.Album
	target, isDirect := s.linkTarget()
	result, err := pr.ShareLinkPages.FindOrCreate(pr.Request, s.form, func() (_ linksui.Target, err error) {
		if isDirect {
			return target, nil
		}
		if copyAlbum, err = pr.albumForLink(s); err != nil {
			err = pr.recordAlbumError(s.form, err)
		}
		return wholeAlbumTarget(copyAlbum), err
	})
	switch {
	case err != nil:
		return err
	case s.form.Failed():
		return pr.renderShareSheet(s)
	}
	next := result.PageURL + "?back=" + url.QueryEscape(pr.backURL(s.fileSelection, s.subjectPageURL()))
	if isDirect {
		pr.RedirectFlash(next, result.Flash)
		return nil
	}
	return pr.copySubject(s, copyAlbum, next, result.Flash)
}

// copySubject copies the selected items into an album, and then redirects to next with the message
// done.
func (pr *pageRequest) copySubject(s *shareSubject, a album.Album, next string, done page.Flash) error {
	to, err := pr.openAlbum(a.SpaceName)
	if err != nil {
		return err
	}
	return pr.runCopyJob(to.Album, pr.newCopyJobFunc(to.fs, s.fs, s.pathsToCopy), next, func(album.CopyResult) page.Flash { return done })
}
