//go:build e2e && night

package upgrade

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/raftnode/fsm/datakind"
)

// sharingSamples lists further samples of the kinds that decide who sees what. They need format level 5,
// and the samples of createSamples.
func (o *sampleOwner) sharingSamples() []sampleRecipe {
	return []sampleRecipe{
		{datakind.PhotoDetails, o.hidePhoto},
		{datakind.PhotoDetails, o.archivePhoto},
		{datakind.PhotoDetails, o.leaveOutFolder},
		{datakind.PhotoDetails, o.editPhoto},
		{datakind.Albums, o.withdrawAlbumPhotos},
		{datakind.Albums, o.contributeToAlbum},
		{datakind.FolderShares, o.shareFile},
		{datakind.Calendars, o.shareCalendar},
		{datakind.FileLinks, o.createPasswordLink},
	}
}

// lacks returns a function that checks that a page has the text control, but not the text secret.
func (v visitor) lacks(target, secret, control string) verifyFunc {
	return func(box int) error {
		r := v.get(box, target)
		if strings.Contains(r.body, secret) {
			return fmt.Errorf("%s shows %s", target, secret)
		}
		return r.want(control)
	}
}

// isRefused returns a function that checks that the reply to a GET request has status 404.
func (v visitor) isRefused(target string) verifyFunc {
	return func(box int) error {
		if r := v.get(box, target); r.err == nil || !strings.Contains(r.err.Error(), "404 Not Found") {
			return fmt.Errorf("%s is not refused: %v", target, r.err)
		}
		return nil
	}
}

func verifyAll(checks ...verifyFunc) verifyFunc {
	return func(box int) (err error) {
		for _, check := range checks {
			err = errors.Join(err, check(box))
		}
		return err
	}
}

// putPhoto stores a photo that differs from all others, and returns its content.
func (o *sampleOwner) putPhoto(name string) string {
	o.t.Helper()
	o.photoCount++
	photo := numberedPhoto(o.photoCount + 1)
	o.put(o.app, o.davPath(name), photo)
	o.expectInBackup("Files/"+name, photo)
	return photo
}

// changePhoto submits a form of the photo viewer.
func (o *sampleOwner) changePhoto(name string, fields ...string) {
	o.t.Helper()
	o.retry(func() reply { return o.browser.post(o.box, "/photo/"+o.login+"/"+name, fields...) })
}

// partnerLacks returns a function that checks that the owner's partner does not see a photo.
func (o *sampleOwner) partnerLacks(name string) verifyFunc {
	return o.logInFriend().lacks(o.libraryPage, name, "photo.jpg")
}

// hidePhoto hides a photo in the shared folder.
func (o *sampleOwner) hidePhoto() verifyFunc {
	const name = "private.jpg"
	path, member := o.name+"-recipes/"+name, o.circle.newApp(o.friend, password)
	o.putPhoto(path)
	o.retry(func() reply { return member.get(o.box, o.sharedFolderPath+name) })
	o.changePhoto(path, "what", "hide")
	return verifyAll(
		o.browser.finds("/photos/hidden", name),
		o.browser.lacks("/photos", name, "photo.jpg"),
		member.isRefused(o.sharedFolderPath+name),
		o.partnerLacks(name),
	)
}

func (o *sampleOwner) archivePhoto() verifyFunc {
	const name = "receipt.jpg"
	o.putPhoto(name)
	o.changePhoto(name, "what", "archive")
	return verifyBoth(o.browser.finds("/photos/archive", name), o.browser.lacks("/photos", name, "photo.jpg"))
}

// createLeftOutFolder creates a folder with a photo, and turns off "Show in Photos" for it.
func (o *sampleOwner) createLeftOutFolder(folder, photo string) {
	o.t.Helper()
	o.must(o.app.send(o.box, "MKCOL", o.davPath(folder), ""))
	o.must(o.browser.post(o.box, "/photos/left-out", "path", "/"+folder, "show", "no"))
	o.put(o.app, o.davPath(folder+"/"+photo), numberedPhoto(28))
}

func (o *sampleOwner) leaveOutFolder() verifyFunc {
	const folder, name = "Scans", "passport.jpg"
	o.createLeftOutFolder(folder, name)
	o.expectInBackup("Files/"+folder+"/"+name, numberedPhoto(28))
	return verifyAll(o.browser.finds("/photos/left-out", folder), o.browser.lacks("/photos", name, "photo.jpg"), o.partnerLacks(name))
}

// deleteLeftOutFolder returns a function that uploads the deleted folder again, as a sync app does, and
// checks that the partner does not get its photo.
func (o *sampleOwner) deleteLeftOutFolder() (checkUploadAgain func()) {
	const folder, name = "Medical", "x-ray.jpg"
	o.createLeftOutFolder(folder, name)
	o.must(o.app.send(o.box, "DELETE", o.davPath(folder), ""))
	return func() {
		o.must(o.app.send(o.box, "MKCOL", o.davPath(folder), ""))
		o.put(o.app, o.davPath(folder+"/"+name), numberedPhoto(28))
		if err := verifyBoth(o.browser.finds("/photos/left-out", folder), o.partnerLacks(name))(o.box); err != nil {
			o.t.Errorf("a folder that was deleted before the update: %v", err)
		}
	}
}

// editPhoto gives a photo a heart, a date and a place.
func (o *sampleOwner) editPhoto() verifyFunc {
	const name = "fjord.jpg"
	o.putPhoto(name)
	o.changePhoto(name, "what", "like", "on", "yes")
	o.changePhoto(name, "what", "date", "day", "1961-05-20", "time", "10:00")
	o.changePhoto(name, "what", "place", "place", "Oslo")
	return verifyBoth(o.browser.finds("/photos/favourites", name), o.browser.finds("/photo/"+o.login+"/"+name, "1961-05-20", "Oslo, Norway"))
}

// withdrawAlbumPhotos adds two photos to the album, and then hides one original and deletes the other.
func (o *sampleOwner) withdrawAlbumPhotos() verifyFunc {
	const hidden, deleted = "regretted.jpg", "blurred.jpg"
	member, grid := o.logInFriend(), "/albums/"+o.albumSpace
	o.putPhoto(hidden)
	o.put(o.app, o.davPath(deleted), numberedPhoto(27))
	o.must(o.browser.post(o.box, grid+"/mine?photos", "pick", "/"+hidden, "pick", "/"+deleted))
	o.circle.retryUntilOK(func() error { return member.get(o.box, grid).want(hidden, deleted) })
	o.changePhoto(hidden, "what", "hide")
	o.must(o.app.send(o.box, "DELETE", o.davPath(deleted), ""))
	var checks []verifyFunc
	for _, name := range []string{hidden, deleted} {
		checks = append(checks, member.lacks(grid, name, "photo.jpg"), member.isRefused("/get/"+o.albumSpace+"/"+name))
	}
	isWithdrawn := verifyAll(checks...)
	o.circle.retryUntilOK(func() error { return isWithdrawn(o.box) }) // the copies follow in the background
	return isWithdrawn
}

// contributeToAlbum has a member add a photo to the album, and comment on one of the owner's.
func (o *sampleOwner) contributeToAlbum() verifyFunc {
	const name = "from-a-friend.jpg"
	member, photo, viewer := o.logInFriend(), numberedPhoto(26), "/photo/"+o.albumSpace+"/photo.jpg"
	permissions := []string{"what", "people"}
	for field := range slices.Chunk(o.otherUserFields(), 2) {
		permissions = append(permissions, "who", field[1], "may-"+field[1], "add", "was", field[1]+" look")
	}
	o.must(o.browser.post(o.box, "/albums/"+o.albumSpace+"/people", permissions...))
	o.put(o.circle.newApp(o.friend, password), "/dav/"+o.friend+"/"+name, photo)
	o.must(member.post(o.box, "/albums/"+o.albumSpace+"/mine?photos", "pick", "/"+name))
	o.must(member.post(o.box, viewer, "what", "say", "comment", o.text))
	o.expectInBackup("Albums/"+o.name+" album/"+name, photo)
	return verifyBoth(o.browser.finds("/get/"+o.albumSpace+"/"+name, photo), o.browser.finds(viewer+"?talk=", o.text))
}

// shareFile shares a single file in place.
func (o *sampleOwner) shareFile() verifyFunc {
	name, member := o.name+"-shopping.txt", o.circle.newApp(o.friend, password)
	o.put(o.app, o.davPath(name), "before it was shared")
	fields := []string{"space", o.login, "pick", "/" + name, "key", o.text, "do", "send"}
	o.must(o.browser.post(o.box, "/share", append(fields, o.otherUserFields()...)...))
	o.put(o.app, o.davPath(name), o.text) // a copy would not follow this edit
	o.expectInBackup("Files/"+name, o.text)
	path := o.find(member.send(o.box, "PROPFIND", "/remote.php/dav/files/"+o.friend+"/", "", "Depth", "1"), `href>([^<]+-shopping[^<]*)<`)
	if strings.HasSuffix(path, "/") {
		path += name
	}
	return member.finds(path, o.text)
}

// shareCalendar shares a calendar with all other users, and through a subscription link.
func (o *sampleOwner) shareCalendar() verifyFunc {
	calendar, settings := "/remote.php/dav/calendars/"+o.login+"/family/", "/calendar/settings?in=family"
	o.must(o.app.send(o.box, "MKCALENDAR", calendar, ""))
	o.put(o.app, calendar+"1.ics", eventText(o.text), "Content-Type", "text/calendar")
	o.expectInBackup("Calendars/family*.ics", o.text)
	link := o.find(o.browser.post(o.box, settings, append(o.otherUserFields(), "what", "link")...), `(/s/[\w-]+/calendar\.ics)`)
	return verifyBoth(o.circle.newVisitor().finds(link, o.text), o.logInFriend().finds("/calendar?day=2026-01-01", o.text))
}

// createPasswordLink creates a link that needs a password.
func (o *sampleOwner) createPasswordLink() verifyFunc {
	const name = "contract.txt"
	o.put(o.app, o.davPath(name), o.text)
	page := o.browser.post(o.box, "/links/new", "space", o.login, "path", name, "look", "on", "end", "30", "password", password)
	link := o.find(page, `(/s/[\w-]+)`)
	return func(box int) error {
		guest := o.circle.newVisitor()
		refusal := wantRefusal(guest.get(box, link), link+"/password")
		return errors.Join(refusal, guest.post(box, link+"/password", "password", password).want("/get/"))
	}
}

// damageFolder overwrites, renames and deletes the files of a new folder. It returns a function that
// undoes these changes from the space's history.
func (o *sampleOwner) damageFolder() (checkRewinds func()) {
	const folder = "Thesis"
	var intact []verifyFunc
	o.must(o.app.send(o.box, "MKCOL", o.davPath(folder), ""))
	for _, name := range []string{"/overwritten", "/renamed", "/deleted"} {
		intact = append(intact, o.put(o.app, o.davPath(folder+name), "first"+name))
	}
	before := time.Now().Add(time.Second)
	time.Sleep(2 * time.Second) // the boxes' times of the writes must lie on either side
	o.put(o.app, o.davPath(folder+"/overwritten"), "garbage")
	o.must(o.app.send(o.box, "MOVE", o.davPath(folder+"/renamed"), "", "Destination", publicOrigin+o.davPath(folder+"/renamed.locked")))
	o.must(o.app.send(o.box, "DELETE", o.davPath(folder+"/deleted"), ""))
	return func() {
		o.circle.mustRun(o.box, "rewind", o.login, before.Format(time.RFC3339Nano), "--path", "/"+folder, "--yes")
		if err := verifyAll(intact...)(o.box); err != nil {
			o.t.Errorf("after going back to a time before the update: %v", err)
		}
	}
}
