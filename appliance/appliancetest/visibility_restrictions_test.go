//go:build long

package appliancetest_test

import (
	"bytes"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
	"redhen/provision/testtier/testkit"
)

// This file has the actions of TestVisibility_RandomStory that could undo an owner's decision: a deleted
// folder is created again, a phone uploads a deleted photo, and Photos deletes a filed document. Each
// action on a page compares the page's warning with what then happens.

// playRestrictions is the part of the opening that takes each of those actions. A partner gets the folder
// photos, shared has members and a link, and filed is no folder in which photos arrive.
func (s *visibilityStory) playRestrictions(photos, shared, filed *modelItem) {
	owner := photos.owner
	switchedOff := s.createFolder(photos)
	marked := s.createFolder(photos)
	synced := s.createFolder(photos)
	s.toggleShowInPhotos(switchedOff)
	s.createNoMediaFile(owner, marked)
	s.toggleShowInPhotos(synced)
	for _, folder := range []*modelItem{switchedOff, marked, s.createFolder(photos)} {
		scan := s.upload(owner, s.createFolder(folder), ".jpg")
		s.remove(owner, scan)
		s.remove(owner, folder)
		s.restoreOnPage(scan)
	}
	s.remove(owner, synced)
	s.recreateFolder(synced)

	s.reupload(shared)
	s.keepReupload(s.reupload(photos))
	s.deleteInPhotos(s.upload(owner, filed, ".jpg"))
}

// isInOwnSpace reports whether an item is in the user's personal space, and in no replaced folder.
func isInOwnSpace(login string, it *modelItem) bool {
	return it.owner == login && !it.root().isAlbum && it.marker != "" && !it.isInReplacedFolder()
}

// isInReplacedFolder reports whether a new folder has taken the place of the item or of a folder above it.
// The story leaves such an item in the trash, because the model cannot hold two items with one path.
func (it *modelItem) isInReplacedFolder() bool {
	return slices.ContainsFunc(it.ancestry(), func(a *modelItem) bool { return a.isReplaced })
}

func (s *visibilityStory) hasAlbumCopy(it *modelItem) bool {
	return s.model.contains(func(o *modelItem) bool { return o.original == it })
}

func (s *visibilityStory) possibleRecreations(login string, it *modelItem) []func() {
	switch {
	case !isInOwnSpace(login, it), it.deletedBy == "":
		return nil
	case it.isFolder && it.parent.isLive():
		return []func(){func() { s.recreateFolder(it) }}
	case it.isFolder, s.hasAlbumCopy(it):
		return nil
	case it.hasDeletedTwin: // the page would restore the twin with it
		return nil
	}
	return []func(){func() { s.restoreOnPage(it) }}
}

func (s *visibilityStory) possibleReuploads(login string, it *modelItem) []func() {
	switch {
	case it.owner != login, it.root().isAlbum, !it.isLive():
		return nil
	case it.isFolder:
		return []func(){func() { s.reupload(it) }}
	case it.isReuploaded && !it.isHidden:
		return slices.Repeat([]func(){func() { s.keepReupload(it) }}, 5)
	}
	return nil
}

func (s *visibilityStory) possibleTidying(login string, it *modelItem) []func() {
	isLeftOut := slices.ContainsFunc(it.ancestry(), (*modelItem).isLeftOut)
	if !isOwnPhoto(login, it) || it.isHidden || isLeftOut || s.hasAlbumCopy(it) {
		return nil
	}
	return []func(){func() { s.deleteInPhotos(it) }}
}

// readersOf returns the people other than its owner who can read an item, not counting its copies.
func (s *visibilityStory) readersOf(it *modelItem) (logins []string) {
	for _, p := range s.people {
		if p.login != it.owner && (it.isOpenTo(p.login) || it.reachesPartner(p.login)) {
			logins = append(logins, p.login)
		}
	}
	return logins
}

// checkWarning requires that a warning names exactly the people whom an action has affected.
func (s *visibilityStory) checkWarning(it *modelItem, warning string, affected []string) {
	s.t.Helper()
	for _, p := range s.people {
		name := "link"
		if p.login != guestLogin {
			name = appliancetest.UserFor(p.login).FullName
		}
		isAffected := slices.Contains(affected, p.login)
		if strings.Contains(warning, name) != isAffected {
			s.t.Errorf("the action on %s affects %s: %t; but the warning is %q", it, p.login, isAffected, warning)
		}
	}
}

// replaceFolder records that a new folder in parent takes the place of a deleted one. It is left out of
// Photos if that one was, and has none of its shares.
func (s *visibilityStory) replaceFolder(old, parent *modelItem) *modelItem {
	marker := old.noMediaFile
	hasMarker := marker != nil && marker.deletedBy == "" && marker.author == old.owner
	old.isReplaced = true
	s.rewindLimits[old.owner] = time.Now() // a rewind would bring back the old folder
	return s.model.add(&modelItem{
		name:          old.name,
		marker:        old.marker,
		parent:        parent,
		owner:         old.owner,
		author:        old.owner,
		isFolder:      true,
		isSwitchedOff: old.isSwitchedOff || hasMarker,
	})
}

// recreateFolder lets a sync app create a deleted folder again, and upload a photo into it.
func (s *visibilityStory) recreateFolder(old *modelItem) {
	s.logf("a sync app of %s creates %s again", old.owner, old)
	s.sendAsApp(old.owner, "Mozilla/5.0 (Linux) mirall/3.16.0", "MKCOL", old, nil)
	folder := s.replaceFolder(old, old.parent)
	s.readNode(old.owner, folder)
	s.upload(old.owner, folder, ".jpg")
	s.rewindLimits[old.owner] = time.Now()
}

func (s *visibilityStory) sendAsApp(login, userAgent, method string, it *modelItem, body []byte) {
	target := path.Join("/remote.php/dav/files", login, it.pathFrom(it.root()))
	auth := appliancetest.BasicAuth(login, s.person(login).appPassword)
	s.browserOf(login).Do(method, target, bytes.NewReader(body), "Authorization", auth, "User-Agent", userAgent).WantStatus(http.StatusCreated)
}

// restoreOnPage lets the owner restore a file in "Recently deleted". Its folder may be deleted too.
func (s *visibilityStory) restoreOnPage(it *modelItem) {
	s.logf("%s restores %s on the page", it.owner, it)
	browser := s.browserOf(it.owner)
	warning := s.warningInTrash(browser.Get("/removed").Body, it)
	browser.PostForm("/removed/"+it.owner+"/restore", "node", it.node.String()).WantText("@selection.undone.one")
	parent := it.root()
	for _, folder := range slices.Backward(it.parent.ancestry()) {
		if folder.isLive() {
			parent = folder
			continue
		}
		parent = s.replaceFolder(folder, parent)
		s.readNode(it.owner, parent)
	}
	it.parent = parent
	it.deletedBy = ""
	s.checkWarning(it, warning, s.readersOf(it))
}

var restoreWarning = regexp.MustCompile(`Restoring shares it with [^<]*`)

// warningInTrash returns what the page of the trash says about restoring a file: above the file's grid
// of photos, or in its row.
func (s *visibilityStory) warningInTrash(body string, it *modelItem) string {
	before, _, isListed := strings.Cut(body, `name="node" value="`+it.node.String())
	if !isListed {
		s.t.Fatalf("the trash does not list %s", it)
	}
	start := strings.LastIndex(before, "<li>")
	if strings.HasSuffix(before, `type="checkbox" `) {
		start = max(strings.LastIndex(before, "</section>"), strings.LastIndex(before, `class="listhead"`))
	}
	return restoreWarning.FindString(before[start:])
}

// reupload lets the owner delete a photo, which their phone then uploads into a folder. The deleted file
// is not a part of the model.
func (s *visibilityStory) reupload(folder *modelItem) *modelItem {
	it := s.newItem(folder, folder.owner, ".jpg")
	s.logf("the phone of %s uploads a deleted photo as %s", it.owner, it)
	content := s.newContent(it, it.owner)
	own := s.openEntrance(it.owner, it.root())
	twin := fmt.Sprintf("/IMG_%d.jpg", s.markerCount)
	testkit.Value(own.Put(s.t.Context(), twin, bytes.NewReader(content), space.PutOptions{}))
	testkit.Value(own.Remove(s.t.Context(), twin, space.WriteOptions{}))
	s.sendAsApp(it.owner, "Mozilla/5.0 (Android) Nextcloud-android/3.33.0", http.MethodPut, it, content)
	it.isReuploaded = true
	it.hasDeletedTwin = true
	s.readNode(it.owner, it)
	return it
}

// keepReupload lets the owner keep such a photo, on a page that must first name everybody who gets it.
func (s *visibilityStory) keepReupload(it *modelItem) {
	s.logf("%s keeps %s", it.owner, it)
	page := s.browserOf(it.owner).PostForm("/devices/deleted", "do", "keep", "pick", it.pathFrom(it.root()), "ask", "yes")
	warning := questionText(page.Body)
	if warning != "" {
		page = page.Submit("@reuploads.ask.keep.do")
	}
	page.WantText("@reuploads.kept.one")
	it.isReuploaded = false
	s.checkWarning(it, warning, s.readersOf(it))
}

var questionPattern = regexp.MustCompile(`(?s)<section class="confirm">(.*?)<form`)

// questionText returns the HTML of the question that a page asks, or "" if it asks none.
func questionText(body string) string {
	if match := questionPattern.FindStringSubmatch(body); match != nil {
		return match[1]
	}
	return ""
}

// deleteInPhotos lets the owner delete a photo in the timeline. The page must first name everybody who
// loses it, and its folder unless photos arrive there.
func (s *visibilityStory) deleteInPhotos(it *modelItem) {
	s.logf("%s deletes %s in Photos", it.owner, it)
	file := it.pathFrom(it.root())
	browser := s.browserOf(it.owner)
	browser.WaitForText("/photo/"+it.owner+file, "@viewer.info")
	page := browser.PostForm("/photos/several", "what", "remove", "pick", file, "back", "/photos", "ask", "yes")
	warning := questionText(page.Body)
	if warning != "" {
		page = page.Submit("@files.remove")
	}
	page.WantText("@photos.removed.one")
	s.checkWarning(it, warning, s.readersOf(it))
	it.deletedBy = it.owner
	isFiled := !strings.HasPrefix(file, "/Photos/") && !strings.HasPrefix(file, "/Album uploads")
	withoutOwnLink := strings.ReplaceAll(warning, "the link to “"+it.name+"”", "")
	if namesFile := strings.Contains(withoutOwnLink, it.name); namesFile != isFiled {
		s.t.Errorf("%s is filed: %t; but the warning is %q", it, isFiled, warning)
	}
	if isFiled && !strings.Contains(warning, path.Dir(file)[1:]) {
		s.t.Errorf("the warning does not name the folder of %s: %q", it, warning)
	}
}
