//go:build e2e && night

package upgrade

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/buckets/s3/s3test"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/tunnel"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/publicname"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/datakind"
)

// secretText is in the names and contents of the samples, and must be on no disk in the clear.
const secretText = "bantamsecret"

// verifyFunc returns an error unless a sample is intact and works at a box.
type verifyFunc func(box int) error

// sample is one item of a kind of data.
type sample struct {
	kind     *datakind.Kind
	owner    string
	verifyAt verifyFunc
}

// sampleRecipe says how to create a sample.
type sampleRecipe struct {
	kind   *datakind.Kind
	create func() verifyFunc
}

// sampleOwner is a keeper who creates samples at one box, with its pages, protocols and commands.
type sampleOwner struct {
	circle       *encryptedCircle
	t            *testing.T // the subtest of the sample that is being created
	box          int
	login        string
	friend       string  // the login name of another keeper
	name         string  // of the owner's site, and the prefix of other names
	text         string  // the content of the sample that is being created
	browser, app visitor // both are logged in as the owner

	photo, albumSpace, linkPage, linkKey string // from earlier samples
	deletedText                          string
	sharedFolderPath, libraryPage        string // as the friend finds them
	photoCount                           int
	mail                                 *mailServer
}

// createSamples has a keeper create a sample of every kind that a user can own, at the given box.
func (c *encryptedCircle) createSamples(keeper, box int) *sampleOwner {
	login := keeperLogin(keeper)
	o := &sampleOwner{circle: c, box: box, login: login, name: fmt.Sprint(secretText, keeper), browser: c.newVisitor(), app: c.newApp(login, password)}
	o.friend = keeperLogin((keeper + 1) % len(c.boxes))
	o.createEach([]sampleRecipe{
		{datakind.Sessions, o.createSessions},
		{datakind.Files, o.createFile},
		{datakind.PhotoDetails, o.createCaption},
		{datakind.Versions, o.createVersions},
		{datakind.Trash, o.createDeletedFile},
		{datakind.Calendars, o.createEvent},
		{datakind.Contacts, o.createContact},
		{datakind.Albums, o.createAlbum},
		{datakind.FolderShares, o.shareFolder},
		{datakind.LibraryShares, o.shareLibrary},
		{datakind.AlbumLinks, o.createAlbumLink},
		{datakind.FileLinks, o.createFileLink},
		{datakind.CircleSecret, o.readSealedLinkKey},
		{datakind.Sites, o.createSite},
		{datakind.Domains, o.createDomain},
		{datakind.Buckets, o.createBucket},
		{datakind.BucketHistory, o.createBucketHistory},
		{datakind.AccessKeys, o.createReadOnlyKey},
		{datakind.PublicBuckets, o.publishBucket},
		{datakind.Services, o.createService},
		{datakind.ClientSecrets, o.createClientSecret},
		{datakind.RunnerTokens, o.createRunnerToken},
		{datakind.Accounts, o.createAccount},
		{datakind.Passwords, o.changePassword},
		{datakind.ActivityLog, o.readLogEntry},
		{datakind.LoginLinks, o.createResetLink},
		{datakind.Invitations, o.createInvitation},
		{datakind.Passkeys, o.createPasskey},
		{datakind.AppPasswords, o.createAppPassword},
		{datakind.MetricsPasswords, o.createMetricsPassword},
		{datakind.AlertSettings, o.createEmailAddress},
	})
	return o
}

// circleSamples lists the kinds of which a circle has only one item, and those that need such an item.
func (o *sampleOwner) circleSamples() []sampleRecipe {
	return []sampleRecipe{
		{datakind.SigningKey, o.readSigningKey},
		{datakind.Certificates, o.readCertificate},
		{datakind.PublicName, o.readPublicName},
		{datakind.MailServer, o.createMailServer},
		{datakind.ServiceEmails, o.createServiceEmail},
		{datakind.RecoveryCode, o.readRecoveryCode},
	}
}

func (o *sampleOwner) createEach(recipes []sampleRecipe) {
	c := o.circle
	for _, r := range recipes {
		c.t.Run(o.login+"/"+r.kind.Name, func(t *testing.T) {
			o.t, o.text = t, secretText+"-"+strings.ToLower(rand.Text())
			exportCount := len(c.exports)
			c.samples = append(c.samples, sample{r.kind, o.login, r.create()})
			if r.kind.Export == datakind.Exported && len(c.exports) == exportCount {
				t.Error("the sample does not say where a backup has it")
			}
		})
	}
	o.t = c.t
}

// must returns the body of a reply, and fails the test if the request has failed.
func (o *sampleOwner) must(r reply) string {
	o.t.Helper()
	must(o.t, r.err)
	return r.body
}

// retry repeats a request until it succeeds, because a new space needs a moment to start.
func (o *sampleOwner) retry(send func() reply) (r reply) {
	o.t.Helper()
	testkit.Eventually(o.t, waitTimeout, pollInterval, func() error { r = send(); return r.err })
	return r
}

// run runs a command at the owner's box in the name of the owner.
func (o *sampleOwner) run(args ...string) string {
	o.t.Helper()
	return o.must(o.circle.run(o.box, append(args, "--as", o.login)...))
}

func (o *sampleOwner) find(r reply, pattern string) string {
	o.t.Helper()
	return findText(o.t, o.must(r), pattern)
}

// expectInBackup records that a file in the owner's folder of an extracted backup must contain text.
func (o *sampleOwner) expectInBackup(pattern, text string) {
	o.circle.exports[o.login+"/"+pattern] = text
}

// put stores content at a path, and returns a function that reads it back.
func (o *sampleOwner) put(v visitor, path, content string, header ...string) verifyFunc {
	o.t.Helper()
	o.retry(func() reply { return v.send(o.box, "PUT", path, content, header...) })
	return v.finds(path, content)
}

// finds returns a function that checks that the reply to a GET request contains the texts.
func (v visitor) finds(target string, texts ...string) verifyFunc {
	return func(box int) error { return v.get(box, target).want(texts...) }
}

// prints returns a function that checks that the output of a command contains text.
func (o *sampleOwner) prints(text string, args ...string) verifyFunc {
	return func(box int) error { return o.circle.run(box, args...).want(text) }
}

func verifyBoth(first, second verifyFunc) verifyFunc {
	return func(box int) error { return errors.Join(first(box), second(box)) }
}

func (o *sampleOwner) davPath(name string) string { return "/dav/" + o.login + "/" + name }

// createSessions logs in the browser that all later samples use. It also ends another session, whose
// cookies must stay invalid.
func (o *sampleOwner) createSessions() verifyFunc {
	ended, copied := o.circle.newVisitor(), o.circle.newVisitor()
	for _, v := range []visitor{o.browser, ended} {
		o.must(v.post(o.box, "/login", "login", o.login, "password", password))
	}
	site := &url.URL{Scheme: "https", Host: publicname.CircleDomain}
	cookies := ended.jar.Cookies(site)
	copied.jar, copied.authorize = nil, func(r *http.Request) {
		for _, c := range cookies {
			r.AddCookie(c)
		}
	}
	must(o.t, copied.get(o.box, "/me").want(`action="/logout"`))
	o.must(ended.post(o.box, "/logout"))
	return verifyBoth(o.browser.finds("/me", `action="/logout"`), copied.finds("/me", `action="/login`))
}

func (o *sampleOwner) createFile() verifyFunc {
	var content strings.Builder
	for i := range 100_000 { // several chunks
		fmt.Fprintln(&content, o.text, i)
	}
	o.expectInBackup("Files/"+o.name+".txt", content.String())
	return o.put(o.app, o.davPath(o.name+".txt"), content.String())
}

func (o *sampleOwner) createCaption() verifyFunc {
	var photo bytes.Buffer
	must(o.t, jpeg.Encode(&photo, image.NewGray(image.Rect(0, 0, 64, 48+len(o.circle.samples))), nil))
	o.photo = photo.String()
	hasPhoto, page := o.put(o.app, o.davPath("photo.jpg"), o.photo), "/photo/"+o.login+"/photo.jpg"
	o.retry(func() reply { return o.browser.post(o.box, page, "what", "caption", "caption", o.text) })
	o.expectInBackup("Files/photo.jpg.xmp", o.text)
	return verifyBoth(hasPhoto, o.browser.finds(page, o.text))
}

func (o *sampleOwner) createVersions() verifyFunc {
	o.put(o.app, o.davPath("edited.txt"), o.text)
	hasNew, oldText := o.put(o.app, o.davPath("edited.txt"), "new text"), o.text
	return verifyBoth(hasNew, func(box int) error {
		page := o.browser.get(box, "/files/"+o.login+"/edited.txt")
		for _, link := range regexp.MustCompile(`/get/[^"]+\?version=[^"]+`).FindAllString(page.body, -1) {
			if o.browser.get(box, link).body == oldText {
				return nil
			}
		}
		return fmt.Errorf("the old version is missing: %v %s", page.err, page.summary())
	})
}

func (o *sampleOwner) createDeletedFile() verifyFunc {
	o.deletedText = o.text
	o.put(o.app, o.davPath(o.text), o.text)
	o.must(o.app.send(o.box, "DELETE", o.davPath(o.text), ""))
	return o.browser.finds("/removed/"+o.login, o.text)
}

// checkRestoresDeletedFile takes the sample out of the trash, and reads it.
func (o *sampleOwner) checkRestoresDeletedFile() {
	trashbin := "/remote.php/dav/trashbin/" + o.login
	item := o.find(o.app.send(o.box, "PROPFIND", trashbin+"/trash", "", "Depth", "1"), `href>([^<]+/`+o.deletedText+`[^<]+)`)
	o.must(o.app.send(o.box, "MOVE", item, "", "Destination", publicOrigin+trashbin+"/restore/"+path.Base(item)))
	o.circle.retryUntilOK(func() error { return o.app.get(0, o.davPath(o.deletedText)).want(o.deletedText) })
}

func (o *sampleOwner) createEvent() verifyFunc {
	calendar := "/remote.php/dav/calendars/" + o.login + "/farm/"
	o.must(o.app.send(o.box, "MKCALENDAR", calendar, ""))
	o.expectInBackup("Calendars/*.ics", o.text)
	return o.put(o.app, calendar+"1.ics", "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:1\r\nDTSTAMP:20260101T000000Z\r\n"+
		"DTSTART:20260101T000000Z\r\nSUMMARY:"+o.text+"\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n", "Content-Type", "text/calendar")
}

func (o *sampleOwner) createContact() verifyFunc {
	book := "/remote.php/dav/addressbooks/users/" + o.login + "/farm/"
	o.must(o.app.send(o.box, "MKCOL", book, `<mkcol xmlns="DAV:"><set><prop><resourcetype><collection/>`+
		`<addressbook xmlns="urn:ietf:params:xml:ns:carddav"/></resourcetype></prop></set></mkcol>`, "Content-Type", "application/xml"))
	o.expectInBackup("Contacts/*.vcf", o.text)
	return o.put(o.app, book+"1.vcf", "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:1\r\nFN:"+o.text+"\r\nEND:VCARD\r\n", "Content-Type", "text/vcard")
}

// createAlbum shares an album with all other users, one of whom reads it.
func (o *sampleOwner) createAlbum() verifyFunc {
	fields := []string{"title", o.name + " album", "space", o.login, "pick", "photo.jpg"}
	created := o.browser.post(o.box, "/albums/show", append(fields, o.otherUserFields()...)...)
	o.must(created)
	o.albumSpace = path.Base(created.path)
	o.expectInBackup("Albums/"+o.name+" album/photo.jpg", o.photo)
	member := o.logInFriend()
	return verifyBoth(member.finds("/albums", o.name+" album"), member.finds("/get/"+o.albumSpace+"/photo.jpg", o.photo))
}

// otherUserFields returns the form fields that select all other users, as names and values.
func (o *sampleOwner) otherUserFields() (fields []string) {
	form := o.must(o.browser.get(o.box, "/albums/show"))
	for _, m := range regexp.MustCompile(`name="who" value="(\w+)"`).FindAllStringSubmatch(form, -1) {
		fields = append(fields, "who", m[1])
	}
	return fields
}

func (o *sampleOwner) logInFriend() visitor {
	friend := o.circle.newVisitor()
	o.must(friend.post(o.box, "/login", "login", o.friend, "password", password))
	return friend
}

// shareFolder shares a folder in place with all other users, one of whom reads a file in it.
func (o *sampleOwner) shareFolder() verifyFunc {
	folder := o.name + "-recipes"
	o.must(o.app.send(o.box, "MKCOL", o.davPath(folder), ""))
	o.put(o.app, o.davPath(folder+"/soup.txt"), o.text)
	o.expectInBackup("Files/"+folder+"/soup.txt", o.text)
	fields := []string{"space", o.login, "pick", "/" + folder, "key", rand.Text(), "may", "add", "do", "send"}
	o.must(o.browser.post(o.box, "/share", append(fields, o.otherUserFields()...)...))
	member := o.circle.newApp(o.friend, password)
	listing := member.send(o.box, "PROPFIND", "/remote.php/dav/files/"+o.friend+"/", "", "Depth", "1")
	o.sharedFolderPath = o.find(listing, `href>([^<]+/`+folder+`[^<]*/)<`)
	return member.finds(o.sharedFolderPath+"soup.txt", o.text)
}

// shareLibrary makes every other user a partner, one of whom finds the owner's photo.
func (o *sampleOwner) shareLibrary() verifyFunc {
	partner := o.logInFriend()
	before := o.must(partner.get(o.box, "/photos/partner"))
	others := o.otherUserFields()
	share := func(box int) (err error) {
		for field := range slices.Chunk(others, 2) {
			err = errors.Join(err, o.browser.post(box, "/photos/partner", "what", "share", "folders", "all", field[0], field[1]).err)
		}
		return err
	}
	must(o.t, share(o.box))
	resumeAfterRestore := func(box int) error {
		if !o.circle.isRestored {
			return nil
		}
		return share(box) // a restore pauses the share
	}
	after := o.must(partner.get(o.box, "/photos/partner"))
	for _, link := range regexp.MustCompile(`/photos\?with=[^"&]+`).FindAllString(after, -1) {
		if !strings.Contains(before, link) {
			o.libraryPage = link
			return verifyBoth(resumeAfterRestore, partner.finds(link, "photo.jpg"))
		}
	}
	o.t.Fatalf("the partner has no link to a new library: %s", reply{body: after}.summary())
	return nil
}

// createLink creates a share link, and returns its path.
func (o *sampleOwner) createLink(space, file string) string {
	page := o.browser.post(o.box, "/links/new", "space", space, "path", file, "look", "on", "end", "never")
	o.linkPage, o.linkKey = page.path, o.find(page, `/s/([\w-]+)`)
	return "/s/" + o.linkKey
}

func (o *sampleOwner) createAlbumLink() verifyFunc {
	return o.circle.newVisitor().finds(o.createLink(o.albumSpace, ""), o.name+" album")
}

func (o *sampleOwner) createFileLink() verifyFunc {
	o.put(o.app, o.davPath("linked.txt"), o.text)
	guest, link := o.circle.newVisitor(), o.createLink(o.login, "linked.txt")
	return guest.finds(o.find(guest.get(o.box, link), `"(/s/[^"]+/get/[^"]+)`), o.text)
}

// readSealedLinkKey reads the key of a link, which a box can decrypt only with the circle's secret.
func (o *sampleOwner) readSealedLinkKey() verifyFunc { return o.browser.finds(o.linkPage, o.linkKey) }

func (o *sampleOwner) createSite() verifyFunc {
	dir := o.t.TempDir()
	must(o.t, os.WriteFile(filepath.Join(dir, "index.html"), []byte("<p>"+o.text), 0o600))
	o.run("site", o.name, "--from", dir, "--for", "everybody")
	o.expectInBackup("Websites/*/*/index.html", o.text)
	return o.circle.newVisitor().finds("https://"+o.name+"."+publicname.CircleDomain+"/", o.text)
}

func (o *sampleOwner) createDomain() verifyFunc {
	page, domain := "/site/"+o.name+"/more", "www."+o.name+"."+publicname.DNSZone
	o.must(o.browser.post(o.box, page, "what", "domain", "domain", domain))
	return o.browser.finds(page, domain)
}

// newS3Client creates an access key for a bucket, and returns a client that signs with it.
func (o *sampleOwner) newS3Client(bucket string, flags ...string) visitor {
	key, v := o.run(append([]string{"bucket", "key", bucket}, flags...)...), o.circle.newVisitor()
	id, secret := findText(o.t, key, `"access_key_id": "([^"]+)`), findText(o.t, key, `"secret_access_key": "([^"]+)`)
	v.authorize = func(r *http.Request) { s3test.Sign(r, id, secret) }
	return v
}

func (o *sampleOwner) createBucket() verifyFunc {
	bucket := o.name + "-plain"
	o.run("bucket", "create", bucket, "--unprotected")
	o.expectInBackup("Buckets/"+bucket+"/key", o.text)
	return o.put(o.newS3Client(bucket), "/"+bucket+"/key", o.text)
}

// createBucketHistory stores two versions of an object. The check rolls the bucket back to each.
func (o *sampleOwner) createBucketHistory() verifyFunc {
	bucket := o.name + "-protected"
	o.run("bucket", "create", bucket)
	client := o.newS3Client(bucket)
	putVersion := func(content string) verifyFunc {
		hasContent := o.put(client, "/"+bucket+"/key", content)
		between := time.Now().Add(2 * time.Second).Truncate(time.Second) // a rollback takes whole seconds
		time.Sleep(time.Until(between) + time.Second)
		return verifyBoth(o.prints(`"changed"`, "bucket", "rollback", bucket, between.Format(time.RFC3339), "--as", o.login), hasContent)
	}
	return verifyBoth(putVersion("first "+o.text), putVersion("second "+o.text))
}

func (o *sampleOwner) createReadOnlyKey() verifyFunc {
	reader, object := o.newS3Client(o.name+"-plain", "--read-only"), "/"+o.name+"-plain/key"
	return verifyBoth(reader.finds(object, secretText), func(box int) error {
		return wantRefusal(reader.send(box, "DELETE", object, ""), "AccessDenied")
	})
}

// publishBucket lets anybody read the object of an earlier sample.
func (o *sampleOwner) publishBucket() verifyFunc {
	bucket := o.name + "-plain"
	o.run("bucket", "public", bucket, "on")
	return o.circle.newVisitor().finds("/"+bucket+"/key", secretText)
}

// wantRefusal returns an error unless a request was refused with the given code.
func wantRefusal(r reply, code string) error {
	if r.err == nil || !strings.Contains(r.body, code) {
		return fmt.Errorf("want %s, got %v %s", code, r.err, r.summary())
	}
	return nil
}

func (o *sampleOwner) serviceName() string { return o.name + "-wiki" }

func (o *sampleOwner) createService() verifyFunc {
	name, callback := o.serviceName(), "https://wiki.test/"+o.text
	o.run("service", "create", name, "--redirect", callback)
	o.expectInBackup("Services/"+name+"/key", o.text)
	return verifyBoth(o.prints(callback, "service", "list"), o.put(o.newS3Client(name), "/"+name+"/key", o.text))
}

func (o *sampleOwner) createClientSecret() verifyFunc {
	client := o.circle.newApp(o.serviceName(), findText(o.t, o.run("service", "secret", o.serviceName()), `"client_secret": "([^"]+)`))
	return func(box int) error { // a wrong secret would be refused with invalid_client
		return wantRefusal(client.post(box, "/oidc/token", "grant_type", "authorization_code", "code", "none", "redirect_uri", "https://wiki.test/"), "invalid_grant")
	}
}

// createRunnerToken creates a token that all boxes list. Only the box that issued it accepts it.
func (o *sampleOwner) createRunnerToken() verifyFunc {
	token := findText(o.t, o.run("service", "token", o.serviceName(), "--label", o.text), `"token": "([^"]+)`)
	issuer, err := service.TokenBox(token)
	must(o.t, err)
	return verifyBoth(o.prints(o.text, "service", "list"), func(int) error {
		box, want := o.box, error(nil)
		if o.circle.isRestored {
			box, want = 0, tunnel.ErrWrongBox
		}
		conn, err := tunnel.Dial(o.circle.t.Context(), new(http.Transport), o.circle.boxes[box].URL(), issuer, tunnel.Credentials{Service: o.serviceName(), Token: token})
		if err == nil {
			conn.Close()
		}
		if !errors.Is(err, want) {
			return fmt.Errorf("a runner gets the error %v, want %v", err, want)
		}
		return nil
	})
}

// userName is the login name of the account without a box that the next four samples concern.
func (o *sampleOwner) userName() string { return o.name + "user" }

func (o *sampleOwner) createAccount() verifyFunc {
	o.must(o.circle.run(o.box, "account", "add", o.userName(), "--name", o.userName()+" Brown"))
	return o.prints(o.userName()+" Brown", "account", "list")
}

func (o *sampleOwner) changePassword() verifyFunc {
	b := o.circle.boxes[o.box]
	_, err := boxproc.RunCommand(o.t.Context(), b.BinaryPath, b.StateDir, password+"\n"+o.text+"\n", "account", "password", o.userName())
	must(o.t, err)
	app := o.circle.newApp(o.userName(), o.text)
	return func(box int) error { return app.send(box, "PROPFIND", "/dav/"+o.userName()+"/", "", "Depth", "0").err }
}

func (o *sampleOwner) readLogEntry() verifyFunc {
	return o.prints(o.userName()+" Brown", "log", "--limit", "500")
}

// createResetLink creates a link to reset a password, which ends with the box that has issued it.
func (o *sampleOwner) createResetLink() verifyFunc {
	link := o.find(o.browser.post(o.box, "/circle/help", "who", o.userName(), "password", password), `(/reset/[\w-]+)`)
	return func(box int) error {
		r := o.circle.newVisitor().get(box, link)
		if !o.circle.isRestored {
			return r.want(`action="` + link)
		}
		if r.body == "" || strings.Contains(r.body, `action="`+link) {
			return fmt.Errorf("the link of a lost box is not refused: %v %s", r.err, r.summary())
		}
		return nil
	}
}

func (o *sampleOwner) createInvitation() verifyFunc {
	invitation, err := boxapi.InviteUser.Call(o.t.Context(), o.circle.boxes[o.box].Client, boxapi.InviteUserRequest{Login: o.name + "guest", FullName: o.text})
	must(o.t, err)
	return o.circle.newVisitor().finds("/welcome/"+invitation.Code, "Welcome to Hens")
}

func (o *sampleOwner) createPasskey() verifyFunc {
	var key passkey
	must(o.t, key.register(o.browser, o.box))
	return func(box int) error {
		v := o.circle.newVisitor()
		return errors.Join(key.logIn(v, box), v.get(box, "/me").want(`action="/logout"`, o.login))
	}
}

func (o *sampleOwner) createAppPassword() verifyFunc {
	secret := o.find(o.circle.run(o.box, "account", "device", "add", o.login, o.text), `"(hen-[^"]+)`)
	return o.circle.newApp(o.login, secret).finds(o.davPath("edited.txt"), "new text")
}

// createDeviceSettings connects a phone that deletes what it uploads.
func (o *sampleOwner) createDeviceSettings() verifyFunc {
	added := o.circle.run(o.box, "account", "device", "add", o.login, o.text, "--wait-for-copies")
	return o.browser.finds("/devices/"+o.find(added, `"id": "([^"]+)`), `name="deletes" checked`)
}

// createMetricsPassword creates a password that works as long as its owner keeps a box.
func (o *sampleOwner) createMetricsPassword() verifyFunc {
	secret := o.find(o.browser.post(o.box, "/me/tell/figures", "password", password), `id="key">([^<]+)`)
	monitor := o.circle.newApp(o.login, secret)
	return func(box int) error {
		r := monitor.get(box, "/metrics")
		if o.circle.isRestored && o.login != keeperLogin(0) {
			return wantRefusal(r, "Enter your username and password")
		}
		return r.want("redhen_")
	}
}

func (o *sampleOwner) createEmailAddress() verifyFunc {
	address := o.text + "@mail.test"
	o.must(o.browser.post(o.box, "/me/tell", "mail", address, "password", password))
	return o.browser.finds("/me/tell", address)
}

func (o *sampleOwner) readSigningKey() verifyFunc {
	v := o.circle.newVisitor()
	keys := o.retry(func() reply {
		r := v.get(o.box, "/oidc/keys")
		r.err = r.want(`"n":`)
		return r
	})
	return v.finds("/oidc/keys", o.find(keys, `"n":\s*"([^"]+)`))
}

// readCertificate reads the circle's certificate, which an update must not replace.
func (o *sampleOwner) readCertificate() verifyFunc {
	v := o.circle.newVisitor()
	first := o.retry(func() reply { return v.get(o.box, "/login") }).tls.PeerCertificates[0]
	return func(box int) error {
		r := v.get(box, "/login")
		if r.err == nil && !r.tls.PeerCertificates[0].Equal(first) {
			return fmt.Errorf("the certificate for %q was replaced by one for %q", first.DNSNames, r.tls.PeerCertificates[0].DNSNames)
		}
		return r.err
	}
}

func (o *sampleOwner) readPublicName() verifyFunc {
	return func(box int) error {
		return o.circle.run(box, "name").want(`"domain": "`+publicname.CircleDomain, `"keyName": "`+publicname.TSIGKeyName, publicname.ACMEDirectoryURL)
	}
}

func (o *sampleOwner) createMailServer() verifyFunc {
	s := startMailServer(o.circle.t)
	o.mail = s
	o.must(o.browser.post(o.box, "/me/tell/server", "mail-server", s.address, "mail-from", "box@mail.test", "mail-password", secretText, "mail-roots", s.rootsPEM))
	return func(box int) error {
		before := len(s.messages())
		if r := o.browser.post(box, "/me/tell/try"); len(s.messages()) == before {
			// Repeated attempts reach the limit on test emails, which would hide the first reason.
			err := fmt.Errorf("no message arrived: %v %s", r.err, r.summary())
			o.circle.t.Logf("%s: box %d: %v", time.Now().Format(time.TimeOnly), box, err)
			return err
		}
		return nil
	}
}

// createServiceEmail gives the service of an earlier sample an address, and opens the link that
// verifies it.
func (o *sampleOwner) createServiceEmail() verifyFunc {
	address := o.text + "@mail.test"
	o.must(o.browser.post(o.box, "/me/services", "service", o.serviceName(), "mail", address))
	link := findText(o.t, strings.Join(o.mail.messages(), "\n"), `(/me/services/verify\?\S+)`)
	o.must(o.browser.get(o.box, link))
	return o.browser.finds("/me/services", address)
}

func (o *sampleOwner) readRecoveryCode() verifyFunc {
	return o.prints(o.circle.recoveryCode, "lock", "code", "--keeper", keeperLogin(0))
}
