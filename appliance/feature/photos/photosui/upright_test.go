package photosui

import (
	"archive/zip"
	"html"
	"io/fs"
	"strings"
	"testing"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/frontend/web/webtest"
	"redhen/appliance/media/photometa"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// untaggedJPEG returns a photo without Exif data, so that a rotation makes its download longer.
func untaggedJPEG(seed int) string {
	photo := string(testJPEG(seed, "2024-07-14"))
	return photo[:2] + photo[strings.Index(photo, "\xff\xdb"):]
}

func wantOrientation(t *testing.T, photo string, want int) {
	t.Helper()
	if got := photometa.ReadMetadata("", strings.NewReader(photo), int64(len(photo))).Orientation; got != want {
		t.Errorf("the orientation is %d, want %d", got, want)
	}
}

func fileInZip(r pagetest.Response, name string) string {
	archive := testkit.Value(zip.NewReader(strings.NewReader(r.Body), int64(len(r.Body))))
	return string(testkit.Value(fs.ReadFile(archive, name)))
}

// downloadSelection presses the download button as a browser does, which is redirected.
func downloadSelection(t *testing.T, b *pagetest.Browser, picks ...string) pagetest.Response {
	form := strings.NewReader("what=zip&pick=" + strings.Join(picks, "&pick="))
	request := pagetest.NewRequest(t, "POST", "/photos/several", form, "Content-Type", "application/x-www-form-urlencoded", "Accept", "text/html")
	return b.Fetch(b.Send(request).WantStatus(303).Header.Get("Location"))
}

func TestDownload_ButtonsSendARotatedPhotoUpright(t *testing.T) {
	w, b := newTestEnv(t)
	original := untaggedJPEG(1)
	w.writeFile("/a.jpg", []byte(original))
	w.writeFile("/b.jpg", testJPEG(2, "2024-07-13"))
	viewer := b.PostForm("/photo/ada/a.jpg", "what", "rotate", "turns", "1")
	viewer.WantNo("@photo.download")
	button := func(p pagetest.Response, pattern string) string { return html.UnescapeString(p.Matches(pattern)[0]) }
	const fileButton = `href="(/get/ada/a.jpg\?save[^"]*)"`
	upright := b.Fetch(button(viewer, fileButton))
	wantOrientation(t, upright.Body, 6)
	folder := b.Get(button(b.Get("/files/ada"), `href="(/zip/[^"]*)"`))
	for name, got := range map[string]string{
		"a file's page":  b.Fetch(button(b.Get("/files/ada/a.jpg"), fileButton)).Body,
		"a file's row":   b.Fetch(button(b.Get("/files/ada"), fileButton)).Body,
		"one selected":   downloadSelection(t, b, "/a.jpg").Body,
		"two selected":   fileInZip(downloadSelection(t, b, "/a.jpg", "/b.jpg"), "a.jpg"),
		"a whole folder": fileInZip(folder, "a.jpg"),
	} {
		if got != upright.Body {
			t.Errorf("%s: the download differs from the viewer's", name)
		}
	}
	if a := photometa.ReadAnnotations(strings.NewReader(fileInZip(folder, "a.jpg.xmp"))); a.QuarterTurns != 0 {
		t.Error("an import would rotate the photo again")
	}

	stored, archive := b.Fetch("/get/ada/a.jpg?save"), b.Fetch("/zip/ada/")
	if stored.Body != original || fileInZip(archive, "a.jpg") != original {
		t.Error("a URL without the parameter has other bytes")
	}
	if a := photometa.ReadAnnotations(strings.NewReader(fileInZip(archive, "a.jpg.xmp"))); a.QuarterTurns != 1 {
		t.Error("the sidecar of the stored file lacks the rotation")
	}
}

func TestDownload_ResumesUntilThePhotoIsRotatedAgain(t *testing.T) {
	w, b := newTestEnv(t)
	w.writeFile("/a.jpg", []byte(untaggedJPEG(1)))
	for _, address := range []string{"/get/ada/a.jpg?save&upright", "/zip/ada/?upright"} {
		b.PostForm("/photo/ada/a.jpg", "what", "rotate", "turns", "1")
		whole := b.Fetch(address).WantHeader("Last-Modified", "")
		resume := func() pagetest.Response {
			return b.Fetch(address, "Range", "bytes=20-", "If-Range", whole.Header.Get("ETag"))
		}
		if resume().WantStatus(206).Body != whole.Body[20:] {
			t.Errorf("%s: the rest differs", address)
		}
		b.PostForm("/photo/ada/a.jpg", "what", "rotate", "turns", "2")
		resume().WantStatus(200)
	}
}

func TestDownload_SendsAPartnersPhotoUpright(t *testing.T) {
	w, ada := newTestEnv(t)
	benFS, ben := w.addPartner(circlestate.ShareMinFormatLevel), w.NewBrowser("ben")
	putFile(t, benFS, "/a.jpg", []byte(untaggedJPEG(1)))
	putFile(t, benFS, "/b.jpg", testJPEG(2, "2024-07-13"))
	ben.PostForm("/photo/ben/a.jpg", "what", "rotate", "turns", "3")
	ben.Get("/photos/partner/preview?who=" + string(webtest.AccountID("ada"))).Submit("@partner.share|name=ADA")
	picks := ada.Get("/photos/partner").Click("@partner.view").Matches(`href="/photo/ada([^"?]*)`)
	wantOrientation(t, fileInZip(downloadSelection(t, ada, picks...), "a.jpg"), 8)
	wantOrientation(t, downloadSelection(t, ada, picks[0]).Body, 8)
}
