package filesui

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/frontend/web/webtest"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/phototest"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
)

func TestFileGroup_KeepsOnlyTheLargestOfAMillion(t *testing.T) {
	const count = 1_000_000
	group := newStorageScan().all
	for i := range int64(count) {
		size := i * 7919 % count // each size once, in scattered order
		group.add(&tableFolder{}, &tableFile{size: size, node: catalog.NodeID{byte(count - 1 - size)}})
	}
	group.trim()
	if group.count != count || group.bytes != count*(count-1)/2 || cap(group.top) > 4*maxLargestFiles {
		t.Errorf("counted %d files of %d bytes, and holds %d", group.count, group.bytes, cap(group.top))
	}
	for rank, node := range group.largestNodes() {
		if int(node[0]) != rank {
			t.Fatalf("the file of rank %d is at position %d", node[0], rank)
		}
	}
	if smallest := group.top[maxLargestFiles-1].value; smallest != count-maxLargestFiles {
		t.Errorf("the smallest file that is kept has %d bytes", smallest)
	}
}

// newStorageEnv returns Ada's files with a photo library, and her browser.
func newStorageEnv(t *testing.T, files ...string) (*space.FS, *pagetest.Browser) {
	w, b := newEnvWithBrowser(t)
	w.pages.cfg.PhotoLibrary = photolib.New(photolib.Config{PersonalSpaceOwner: func(space.Identity) (ident.AccountID, error) { return webtest.AccountID("ada"), nil }})
	b.Upload("/files/ada?do=upload", "files", files...)
	fs, err := w.Space(t.Context(), webtest.AccountID("ada"), "ada")
	testkit.Must(t, err)
	return fs, b
}

func colouredJPEG(seed int) string { return string(phototest.Photo{ColourSeed: seed}.JPEG()) }

func TestStorageList_DeletesSelectionAndUndoes(t *testing.T) {
	_, b := newStorageEnv(t, "small.txt", "x", "film.mp4", strings.Repeat("f", 3000), "large.zip", strings.Repeat("z", 5000))
	wantNames := func(p pagetest.Response, want ...string) {
		t.Helper()
		if diff := cmp.Diff(want, p.Matches(`class="name"><bdi>([^<]*)`)); diff != "" {
			t.Error(diff)
		}
	}
	wantNames(b.Get("/storage/videos"), "film.mp4")
	list := b.Get("/storage/largest").WantNo(" checked")
	wantNames(list, "large.zip", "film.mp4", "small.txt")
	list.Submit("@files.remove").WantText("@selection.none")

	nodes := list.Matches(`name="node" value="(\w+)"`)
	b.PostForm("/files/ada/large.zip?do=rename", "name", "old.zip")
	b.Upload("/files/ada?do=upload", "files", "large.zip", "new")
	deleted := b.PostForm("/storage/largest", "node", nodes[0], "node", nodes[1]).WantText("@selection.removed|n=2", "@storage.not-freed")
	wantNames(deleted, "large.zip", "small.txt")
	wantNames(deleted.Submit("@undo").WantText("@storage.largest"), "old.zip", "film.mp4", "large.zip", "small.txt")
	b.Get("/storage/nothing").WantStatus(http.StatusNotFound)
}

func TestStorageList_FindsScreenshotsAndOmitsHiddenPhotos(t *testing.T) {
	var files []string
	shown := []string{"Bildschirmfoto 1.jpg", "IMG_0001.PNG", "Screenshot_archived.jpg"}
	for i, name := range slices.Concat(shown, []string{"IMG_0002.JPG"}) {
		files = append(files, name, colouredJPEG(i+1))
	}
	fs, b := newStorageEnv(t, append(files, "Screenshot_secret.jpg", colouredJPEG(9), "secret copy.jpg", colouredJPEG(9))...)
	secret, err := fs.Stat(t.Context(), "/Screenshot_secret.jpg")
	testkit.Must(t, err)
	b.Get("/storage/screenshots").WantHTML(secret.Name)
	for path, visibility := range map[string]string{secret.Path: "hidden", "/Screenshot_archived.jpg": "archived"} {
		_, err := fs.SetProps(t.Context(), path, map[string][]byte{photometa.VisibilityProp: []byte(visibility)}, space.WriteOptions{})
		testkit.Must(t, err)
	}
	b.Get("/storage/screenshots").WantHTML(shown...).WantNo("secret", "IMG_0002")
	b.Get("/storage/largest").WantHTML("IMG_0002").WantNo("secret")
	b.PostForm("/storage/largest", "node", secret.NodeID.String()).WantText("@selection.none").WantNo("secret")
}

func TestStorageList_FindsScreenshotsInLeftOutFolders(t *testing.T) {
	fs, b := newStorageEnv(t, "Screenshot_1.jpg", colouredJPEG(1))
	testkit.Value(fs.EnsureFolder(t.Context(), "/Clutter"))
	b.Upload("/files/ada/Clutter?do=upload", "files", ".nomedia", "", "Screenshot_2.jpg", colouredJPEG(2),
		"Screenshot_secret.jpg", colouredJPEG(3), "receipt.jpg", colouredJPEG(4))
	hidden := map[string][]byte{photometa.VisibilityProp: []byte("hidden")}
	testkit.Value(fs.SetProps(t.Context(), "/Clutter/Screenshot_secret.jpg", hidden, space.WriteOptions{}))
	b.Get("/storage/screenshots").WantHTML("Screenshot_1.jpg", "Screenshot_2.jpg").WantNo("secret", "receipt.jpg")
}

func TestListKinds_FillsTheBar(t *testing.T) {
	w, _ := newEnvWithBrowser(t)
	r := &pageRequest{w.pages, w.Renderer.NewRequest(nil, pagetest.NewRequest(t, "GET", "/storage", nil))}
	scan := storageScan{all: fileGroup{bytes: 600}, videos: fileGroup{bytes: 200}, photoBytes: 400}
	for used, want := range map[int64]string{
		1000: "photos 0+40 videos 40+20 deleted 60+20 other 80+20 ",
		500:  "photos 0+50 videos 50+25 deleted 75+25 ", // some files are identical
	} {
		got := ""
		for _, kind := range r.listKinds(scan, used, catalog.RetainedUsage{ListedBytes: 150, HiddenBytes: 50}) {
			got += fmt.Sprintf("%s %v+%v ", kind.Class, kind.Start, kind.Width)
		}
		if got != want {
			t.Errorf("with %d bytes used, got %q, want %q", used, got, want)
		}
	}
}
