package appliancetest_test

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/bucketstest"
	"redhen/appliance/feature/imports/importer"
	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/sourcefs"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/i18n"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// comparingPath is a part of redhen that compares contents instead of storing them.
type comparingPath struct {
	name string
	// store stores the photo before its content goes missing. Nil writes it to Robin's files.
	store func(p *missingPhoto)
	// use uses the path while the content is missing.
	use func(p *missingPhoto)
	// repairs means that use sends the same bytes again.
	repairs bool
	// needsOldBoxes leaves the path out after a restore, which forgets what store has set up.
	needsOldBoxes bool
	isSlow        bool
}

// comparingPaths lists every comparingPath. "Delete from phone" is first, because other uploads affect it.
var comparingPaths = []comparingPath{
	{name: "delete from phone", needsOldBoxes: true, store: func(p *missingPhoto) {
		p.phone = appliancetest.ConnectPhoneOnPage(p.t, p.browser())
		p.phone.Send(http.MethodPut, p.path, p.data).WantStatus(http.StatusCreated)
		p.phone.WantDate(p.browser(), "1995-07-09")
	}, use: func(p *missingPhoto) {
		p.phone.WantDate(p.browser(), "")
	}},
	{name: "duplicates", needsOldBoxes: true, store: func(p *missingPhoto) {
		p.box.MustWrite("robin", p.path, p.data)
		p.box.MustWrite("robin", "/twin.jpg", p.data)
		for _, b := range p.boxes {
			b.LoggedInBrowser("robin").WaitForText("/photos/duplicates", "twin.jpg")
		}
	}, use: func(p *missingPhoto) {
		p.browser().WaitForText("/photos/duplicates", "twin.jpg")
		p.browser().PostForm("/photos/several", "what", "extra", "pick", "/twin.jpg", "back", "/photos/duplicates").WantText("@duplicates.spared")
		if _, err := p.files().Stat(p.t.Context(), "/twin.jpg"); err != nil {
			p.t.Errorf("the duplicate is gone: %v", err)
		}
	}},
	{name: "import", repairs: true, store: func(p *missingPhoto) {
		p.path = "/Photos/1995/07/import.jpg"
		p.importCard()
	}, use: func(p *missingPhoto) {
		before, after := p.importCard()
		pagetest.Want(p.t, strings.Join(before.PreviewMessages(i18n.English()), " "), "@import.will-repair.one")
		pagetest.WantNo(p.t, strings.Join(before.PreviewMessages(i18n.English()), " "), "@import.here.one")
		pagetest.Want(p.t, strings.Join(after.ResultMessages(i18n.English()), " "), "@import.repaired.one")
		if again, _ := p.importCard(); again.HasWork() || after.HasWork() || after.RepairPendingCount != 0 {
			p.t.Errorf("after the repair, the import has %+v, and the next one finds %+v", after, again)
		}
	}},
	{name: "import of a sidecar", repairs: true, store: func(p *missingPhoto) {
		p.path = "/Photos/1995/07/sidecar.srt"
		p.data = bytes.Repeat([]byte("a subtitle\n"), 10_000)
		p.importCard()
	}, use: func(p *missingPhoto) {
		p.importCard()
	}},
	{name: "ZIP file of an import", needsOldBoxes: true, store: func(p *missingPhoto) {
		p.path = "/Photos/1995/07/zipped.jpg"
		p.box.MustWrite("robin", "/export.zip", importertest.Zip(map[string][]byte{"zipped.jpg": p.data}))
		robin := p.browser()
		robin.PostForm("/photos/bring/look", "from", "/export.zip")
		robin.WaitForText("/photos/bring", "@import.asking").Submit("@import.yes")
		robin.WaitForText("/photos/bring", "@import.zips.button")
	}, use: func(p *missingPhoto) {
		robin := p.boxes[0].LoggedInBrowser("robin") // only this box knows the import
		robin.Get("/photos/bring").WantNo("@import.zips.button")
		robin.PostForm("/photos/bring/zips")
		if _, err := p.files().Stat(p.t.Context(), "/export.zip"); err != nil {
			p.t.Errorf("the ZIP file is gone: %v", err)
		}
	}},
	{name: "upload page", repairs: true, use: func(p *missingPhoto) {
		p.browser().Upload("/files/robin?do=upload", "files", p.path[1:], string(p.data)).WantText("@upload.same.one|name=" + p.path[1:])
	}},
	{name: "upload to an album", repairs: true, store: (*missingPhoto).storeInAlbum, use: func(p *missingPhoto) {
		testkit.Value(p.files().AddUnique(p.t.Context(), p.path, testkit.Value(p.files().Stage(p.t.Context(), bytes.NewReader(p.data))), time.Time{}))
	}},
	{name: "guest upload", repairs: true, needsOldBoxes: true, store: func(p *missingPhoto) {
		p.spaceName = p.createAlbum()
		options := sharelink.CreateOptions{Space: p.spaceName, Path: "/", Settings: sharelink.Settings{AllowUpload: true}}
		link := testkit.Value(shareLinksOf(p.box).Create(p.t.Context(), appliancetest.MustAccountID(p.t, p.box, "robin"), options))
		p.linkKey, _ = shareLinksOf(p.box).URLKey(link)
		p.uploadAsGuest()
		p.path = "/Mia" + p.path
	}, use: (*missingPhoto).uploadAsGuest},
	{name: "repeated upload", repairs: true, use: func(p *missingPhoto) {
		options := space.PutOptions{AcceptsRepeat: true, IfNoneMatch: []string{"*"}}
		testkit.Value(p.files().Put(p.t.Context(), p.path, bytes.NewReader(p.data), options))
	}},
	{name: "video with a hash list", repairs: true, isSlow: true, store: func(p *missingPhoto) {
		p.box.MustWrite("robin", p.path, p.asLongVideo())
	}, use: func(p *missingPhoto) {
		wasMissing := p.files().IsContentMissing(p.t.Context(), p.path)
		testkit.Value(p.files().Put(p.t.Context(), p.path, bytes.NewReader(p.asLongVideo()), space.PutOptions{AcceptsRepeat: true}))
		if !wasMissing || p.files().IsContentMissing(p.t.Context(), p.path) {
			p.t.Errorf("the video was missing: %v, or still is", wasMissing)
		}
	}},
	{name: "WebDAV upload", repairs: true, use: func(p *missingPhoto) {
		p.sendDAV(http.MethodPut, string(p.data)).WantStatus(http.StatusNoContent)
	}},
	{name: "Android app", repairs: true, use: func(p *missingPhoto) {
		phone := appliancetest.ConnectPhone(p.t, p.box, "Pixel")
		phone.Send("PROPFIND", p.path, nil, "Depth", "0").WantStatus(http.StatusMultiStatus) // a 404 would delete the app's copy
		phone.Send(http.MethodHead, p.path, nil).WantStatus(http.StatusNotFound)
		phone.Send(http.MethodPut, p.path, p.data).WantStatus(http.StatusNoContent)
		phone.Send(http.MethodHead, p.path, nil).WantStatus(http.StatusOK)
	}},
	{name: "iPhone app", repairs: true, use: func(p *missingPhoto) {
		phone := appliancetest.ConnectPhone(p.t, p.box, "iPhone")
		ask := func(props string) pagetest.Response {
			body := `<d:propfind xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns"><d:prop>` + props + `</d:prop></d:propfind>`
			return phone.SendAsIPhone("PROPFIND", p.path, []byte(body), "Depth", "0")
		}
		const nameCheck = "<d:getetag/><oc:fileid/><oc:id/>" // getRequestBodyFileExists in nextcloud/NextcloudKit at 6d21f12
		ask(nameCheck + "<d:getcontentlength/>").WantStatus(http.StatusMultiStatus)
		ask(nameCheck).WantStatus(http.StatusNotFound)
		phone.SendAsIPhone(http.MethodPut, p.path, p.data, "If-None-Match", "*").WantStatus(http.StatusNoContent)
		ask(nameCheck).WantStatus(http.StatusMultiStatus)
	}},
	{name: "other photo from a phone", use: func(p *missingPhoto) {
		p.uploadOtherPhoto(appliancetest.ConnectPhone(p.t, p.box, "Fairphone"))
	}},
	{name: "other photo after the content has arrived", repairs: true, use: func(p *missingPhoto) {
		phone := appliancetest.ConnectPhone(p.t, p.box, "Galaxy")
		phone.Send(http.MethodHead, p.path, nil).WantStatus(http.StatusNotFound)
		p.box.MustWrite("robin", p.path, p.data)
		p.uploadOtherPhoto(phone)
	}},
	{name: "WebDAV copy", use: func(p *missingPhoto) {
		p.box.MustWrite("robin", "/intact.txt", []byte("intact"))
		if r := p.sendDAV("COPY", "", "Destination", "/dav/robin/intact.txt", "Overwrite", "T"); r.StatusCode < http.StatusBadRequest {
			p.t.Errorf("the copy has status %d", r.StatusCode)
		}
		p.box.MustHaveFile("robin", "/intact.txt", []byte("intact"))
	}},
	{name: "old version", store: func(p *missingPhoto) {
		p.box.MustWrite("robin", p.path, p.data)
		p.box.MustWrite("robin", p.path, []byte("intact"))
	}, use: func(p *missingPhoto) {
		versions := testkit.Value(p.files().Versions(p.t.Context(), p.path))
		old := versions[len(versions)-1].VersionID
		if _, err := p.files().RestoreVersion(p.t.Context(), p.path, old, space.WriteOptions{}); !errors.Is(err, space.ErrContentUnavailable) {
			p.t.Errorf("restoring a version without content returned %v", err)
		}
	}},
	{name: "WebDAV date", use: func(p *missingPhoto) {
		date := appliancetest.JulyOf(1998)
		testkit.Value(p.files().SetPropsAndModTime(p.t.Context(), p.path, nil, date, space.WriteOptions{}))
		for _, b := range p.boxes {
			files := testkit.Value(b.OpenUserSpace(p.t.Context(), "robin"))
			p.env.WaitUntil(b.Name+" has the date", time.Minute, func() bool {
				return testkit.Value(files.Stat(p.t.Context(), p.path)).ModTime.Equal(date)
			})
		}
	}},
	{name: "copy to an album", store: (*missingPhoto).storeInAlbum, use: func(p *missingPhoto) {
		target := testkit.Value(albumsOf(p.box).UserFS(p.files().Account(), p.createAlbum()))
		if _, err := album.CopyFiles(p.t.Context(), target, "/", p.files(), p.path); err == nil {
			p.t.Error("a photo without content was added to an album")
		}
	}},
	{name: "S3 copy", repairs: true, store: func(p *missingPhoto) {
		testkit.Value(bucketsOf(p.box).Create(p.t.Context(), p.files().Account(), "eggs", false))
		p.spaceName = "eggs"
		p.isObject = true
		p.s3().Expect("200", "PUT /eggs/a", string(p.data))
	}, use: func(p *missingPhoto) {
		client := p.s3()
		client.Expect(`\d+ ServiceUnavailable (backup|data)`, "PUT /eggs/b", "", "X-Amz-Copy-Source", "/eggs/a")
		client.Expect("404", "HEAD /eggs/b", "")
		client.Expect("200", "PUT /eggs/a", string(p.data))
		client.Expect("200 CopyObjectResult", "PUT /eggs/b", "", "X-Amz-Copy-Source", "/eggs/a")
	}},
}

func (p *missingPhoto) sendDAV(method, body string, header ...string) pagetest.Response {
	return appliancetest.SendAsSyncClient(p.browser(), method, "/dav/robin"+p.path, body, header...)
}

// asLongVideo returns a file that ends with the photo's chunk, and has too many chunks to list them directly.
func (p *missingPhoto) asLongVideo() []byte {
	return append(make([]byte, manifest.MaxHashesInContent*chunk.MaxSize), p.data...)
}

// importCard imports a folder that has the file, and returns the counters before and after the copying.
func (p *missingPhoto) importCard() (before, after importer.Stats) {
	card := p.t.TempDir()
	name := filepath.Join(card, path.Base(p.path))
	testkit.Must(p.t, os.WriteFile(name, p.data, 0o600))
	if stem, isSidecar := strings.CutSuffix(name, ".srt"); isSidecar {
		testkit.Must(p.t, os.WriteFile(stem+".jpg", appliancetest.PhotoTaken(99, appliancetest.JulyOf(1995)), 0o600))
	}
	cfg := importer.Config{Source: sourcefs.LocalDir(card), DestinationStore: importer.NewSpaceStore(p.files())}
	plan := testkit.Value(importer.Scan(p.t.Context(), cfg))
	before = plan.Stats
	testkit.Must(p.t, plan.Copy(p.t.Context(), cfg))
	return before, plan.Stats
}

func (p *missingPhoto) createAlbum() (spaceName string) {
	robin := appliancetest.MustAccountID(p.t, p.box, "robin")
	return testkit.Value(albumsOf(p.box).CreateAlbum(p.t.Context(), robin, album.CreateOptions{Title: p.path[1:] + " at " + p.box.Name + p.spaceName})).SpaceName
}

func (p *missingPhoto) storeInAlbum() {
	p.spaceName = p.createAlbum()
	testkit.Value(p.files().Put(p.t.Context(), p.path, bytes.NewReader(p.data), space.PutOptions{}))
}

func (p *missingPhoto) uploadAsGuest() {
	visit := testkit.Value(shareLinksOf(p.box).Open(p.t.Context(), p.linkKey))
	testkit.Must(p.t, visit.LoadTarget(p.t.Context()))
	visit.Guest = sharelink.Guest{ID: "secret", Name: "Mia"}
	testkit.Must(p.t, visit.UploadStream(p.t.Context(), path.Base(p.path), bytes.NewReader(p.data)))
}

// uploadOtherPhoto uploads a different photo under the same name, and checks that it is stored as well.
func (p *missingPhoto) uploadOtherPhoto(phone appliancetest.Phone) {
	other := appliancetest.PhonePhoto(len(p.path))
	phone.Send(http.MethodPut, p.path, other)
	isOther := func(i space.Info) bool {
		return i.Path != p.path && strings.HasPrefix(i.Path, strings.TrimSuffix(p.path, ".jpg")) && i.Size == int64(len(other))
	}
	if !slices.ContainsFunc(testkit.Value(p.files().List(p.t.Context(), "/")), isOther) {
		p.t.Errorf("the other photo is not stored next to %s", p.path)
	}
}

func (p *missingPhoto) s3() bucketstest.Client {
	key := bucket.Key{Account: appliancetest.MustAccountID(p.t, p.box, "robin")}
	return bucketstest.Client{T: p.t, Box: p.box, Key: key, From: "127.0.0.1"}.WithKey(bucket.KeyOptions{Bucket: "eggs"})
}
