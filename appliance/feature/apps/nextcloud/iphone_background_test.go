package nextcloud_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"redhen/appliance/frontend/page/pagetest"
)

// The tests in this file replay what the iPhone app sends to a server of version 33 or later.

// backgroundUploadHeaders returns the headers of an upload that iOS sends for the app. Source:
// https://github.com/nextcloud/ios/blob/200c25c87c9005baef1f97d0617237f5a03c5188/BackgroundUploadExtension/BackgroundUploadExtension+Destination.swift
func backgroundUploadHeaders() []string {
	return []string{
		"Content-Type", "application/octet-stream",
		"X-NC-WebDAV-Auto-Mkcol", "1",
		"X-NC-PhotoKit-Upload", "1",
		"X-OC-CTime", "1720884611.5",
		"X-OC-MTime", "1720884612.417",
	}
}

// The app's settings page (NCAutoUploadView.swift) shows the rule that a server needs: status 501
// for an OPTIONS request with the header X-NC-PhotoKit-Upload.
func TestIPhone_BackgroundUploadLearnsThatItCannotResume(t *testing.T) {
	phone := newTestEnv(t).newClient(iPhoneAgent)
	const photo = userFilesPath + "/Photos/2024/07/IMG_1.HEIC"
	phone.expectStatus(501, "OPTIONS", photo, "", backgroundUploadHeaders()...)
	phone.withPassword("").expectStatus(501, "OPTIONS", photo, "", "X-NC-PhotoKit-Upload", "1")
	phone.expectStatus(200, "OPTIONS", photo, "")
}

// The app starts up to 20 uploads at once, and takes the header OC-FileId as the only sign of
// success. Source:
// https://github.com/nextcloud/ios/blob/273eefd0bb20c4e5c7fc695a76cd8549468479fc/BackgroundUploadExtension/README.md
func TestIPhone_BackgroundUploadsCreateTheirFolder(t *testing.T) {
	phone := newTestEnv(t).newClient(iPhoneAgent)
	const month = userFilesPath + "/Photos/2024/07/"
	responses := make([]pagetest.Response, 20)
	var uploads sync.WaitGroup
	for i := range responses {
		uploads.Go(func() {
			responses[i] = phone.send("PUT", fmt.Sprintf("%sIMG_%d.HEIC", month, i), strings.NewReader("photo"), backgroundUploadHeaders()...)
		})
	}
	uploads.Wait()
	for i, got := range responses {
		if got.StatusCode != 201 || got.Header.Get("OC-FileId") == "" || got.Header.Get("OC-ETag") == "" {
			t.Errorf("upload %d: %d %q", i, got.StatusCode, got.Header)
		}
	}
	if rows := parseRows(t, phone.expectStatus(207, "PROPFIND", month, iPhonePropfindBody, "Depth", "1")); len(rows) != 21 {
		t.Errorf("the folder has %d files, want 20", len(rows)-1)
	}

	repeated := phone.expectStatus(204, "PUT", month+"IMG_0.HEIC", "photo", backgroundUploadHeaders()...)
	repeated.WantHeader("OC-FileId", responses[0].Header.Get("OC-FileId"))
}

// The iPhone's background upload takes a file ID as success whatever the status, so no error may
// have one. The test uses the desktop app, whose upload a partitioned box stores and then refuses.
func TestUpload_ErrorHasNoFileID(t *testing.T) {
	env := newTestEnv(t)
	desktop := env.newClient(desktopAgent)
	env.partitioned, env.hasUncommitted, env.store.DurableCopies = true, true, 1
	refused := desktop.expectStatus(503, "PUT", userFilesPath+"/letter.txt", "text")
	desktop.assertFileContent("/letter.txt", "text")
	if id := refused.Header.Get("OC-FileId"); id != "" {
		t.Errorf("the error has the file ID %s", id)
	}
}

// From version 33, the app creates no folder for an automatic upload, although its chunked uploads
// lack the header X-NC-WebDAV-Auto-Mkcol. Source: uploadChunkAsync in
// https://github.com/nextcloud/NextcloudKit/blob/6d21f1258d1fb67b510c3b66129e73d86114fe14/Sources/NextcloudKit/NextcloudKit+Upload.swift
func TestIPhone_ChunkedUploadCreatesItsFolder(t *testing.T) {
	for agent, want := range map[string]int{iPhoneAgent: 201, desktopAgent: 409} {
		client := newTestEnv(t).newClient(agent)
		const folder = "/remote.php/dav/uploads/mia/6F9619FF-8B86-D011-B42D-00C04FC964FF"
		headers := []string{"Destination", "https://hens.example" + userFilesPath + "/Photos/2024/08/IMG_2.MOV", "OC-Total-Length", "6"}
		client.expectStatus(201, "MKCOL", folder, "", headers...)
		client.expectStatus(201, "PUT", folder+"/1", "a film", headers...)
		client.expectStatus(want, "MOVE", folder+"/.file", "", append(headers, "Overwrite", "T")...)
		if want == 201 {
			client.assertFileContent("/Photos/2024/08/IMG_2.MOV", "a film")
		}
	}
}
