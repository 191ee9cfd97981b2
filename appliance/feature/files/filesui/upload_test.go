package filesui

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// TestUpload_KeepsAllFilesWithSameName checks that four different photos with the same name are
// stored as four files, and that the page does not blame another user for the name conflict.
func TestUpload_KeepsAllFilesWithSameName(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	res := b.Upload("/files/ada?do=upload", "files", "photo.jpg", "1", "photo.jpg", "2", "photo.jpg", "3", "photo.jpg", "4")
	res.WantHTML("@upload.done|n=4", "photo.jpg", "photo (2).jpg", "photo (3).jpg", "photo (4).jpg")
	res.WantNo("@file-action.meanwhile~omeone else", "@upload.replace", "@upload.beside")
	b.Upload("/files/ada?do=upload", "files", "photo.jpg", "3").WantHTML("@upload.same.one|name=photo (3).jpg").WantNo("photo (5).jpg")
}

func TestUpload_OffersReplaceAgain(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	const upload = "/files/ada?do=upload"
	b.Upload(upload, "files", "list.txt", "old")
	b.Upload(upload, "files", "list.txt", "new")
	b.Upload(upload, "files", "list.txt", "old").WantNo("@upload.replace.one")
	b.Upload(upload, "files", "list.txt", "old", "list.txt", "new").WantNo("@upload.replace.one")
	b.Upload(upload, "files", "list.txt", "new").Submit("@upload.replace.one")
	if got := b.Fetch("/get/ada/list.txt").Body; got != "new" {
		t.Errorf("list.txt contains %q after it was replaced", got)
	}
}

// TestUpload_CreatesFolderTree checks that a folder is uploaded with its subfolders, one file at a
// time, even if a file already has the folder's name.
func TestUpload_CreatesFolderTree(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.Upload("/files/ada?do=upload", "files", "Holiday", "a text without an ending")
	a, code := sendUploadRequest(b, "POST", "/upload/ada/Holiday/Sea?folder=1", "")
	if code != http.StatusOK || a.FolderUploadURL != "/upload/ada/Holiday%20%282%29/Sea" {
		t.Fatalf("%d %+v", code, a)
	}
	name := strings.Repeat("%E5%A4%8F", 100) + ".jpg" // 100 characters but 300 bytes, a name length that other systems allow
	for i, name := range []string{"b.txt", "Icon%0D", name} {
		f, code := sendUploadRequest(b, "POST", fmt.Sprintf("%s/%s?size=1&key=%d", a.FolderUploadURL, name, i), "")
		if code != http.StatusOK {
			t.Fatalf("%s: %d %+v", name, code, f)
		}
		if p, _ := sendUploadRequest(b, "PUT", "/uploads/"+f.ID+"?at=0", "b"); !p.Done {
			t.Errorf("%s: %+v", name, p)
		}
	}
	if a, code := sendUploadRequest(b, "POST", "/upload/ada/nothing/b.txt?size=1", ""); code != http.StatusConflict || a.ErrorText == "" {
		t.Errorf("into no folder: %d %+v", code, a)
	}
}

func TestVersions_ShowWhenTheyWereSaved(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	f, _ := sendUploadRequest(b, "POST", "/upload/ada/a.txt?size=1&modified=1000000000000", "")
	sendUploadRequest(b, "PUT", "/uploads/"+f.ID+"?at=0", "a")
	res := b.Get("/files/ada/a.txt").WantText("2001", "@file.now")
	if _, history, _ := strings.Cut(res.Body, `id="versions"`); strings.Contains(history, " 2001") {
		t.Errorf("the version history shows the modification time: %s", history)
	}
}
