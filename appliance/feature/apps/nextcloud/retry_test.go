package nextcloud_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/feature/apps/nextcloud"
)

// retryingApp describes after which statuses an app repeats an upload without its user.
type retryingApp struct {
	agent   string
	retries func(status int) bool
}

func retryingApps() map[string]retryingApp {
	return map[string]retryingApp{
		// RemoteOperationResult.java of nextcloud/android-library at 5a9da0c5 maps 503 to
		// MAINTENANCE_MODE and 404 to FILE_NOT_FOUND. In nextcloud/android at 36277a1, UploadResult.java
		// and UploadResultExtensions.kt count 403, 409, 412, 507 and every unlisted status, such as 400,
		// 423, 429, 500 and 502, as final. AutoUploadWorker.kt then marks the file as handled.
		"Nextcloud for Android": {androidAgent, func(status int) bool { return status == 503 || status == 404 }},
		// NKMonitor.swift, NKCommon.swift and NKInterceptor.swift of nextcloud/NextcloudKit at 6d21f12
		// block all requests of an account after a 401 or 503. In nextcloud/ios at 4d19a87, uploadError
		// in NCNetworking+Upload.swift asks the user after a 403, and otherwise marks the upload as
		// failed. NCNetworkingProcess.swift queues a failed upload again after five minutes.
		"Nextcloud for iOS": {iPhoneAgent, func(status int) bool { return status != 401 && status != 403 && status != 503 }},
		// classifyError in owncloudpropagator_p.h of nextcloud/desktop fails only the one file, which a
		// later sync repeats. It ends the whole sync for a 503 with SabreDAV's name for maintenance.
		"Nextcloud for computers": {desktopAgent, func(status int) bool { return status != 401 }},
		// The ownCloud app for Android is absent: UploadFileFromContentUriWorker.kt of owncloud/android
		// at 73316e6 repeats no upload by itself, whatever the status.
	}
}

// temporaryFailures returns ways to make an upload fail for a reason that passes. Each returns the
// body of the upload.
func temporaryFailures() map[string]func(*testEnv) io.Reader {
	failLogin := func(err error) func(*testEnv) io.Reader {
		return func(w *testEnv) io.Reader {
			w.authErr = err
			return strings.NewReader("photo")
		}
	}
	return map[string]func(*testEnv) io.Reader{
		"rate limit":         failLogin(&account.ThrottledError{Wait: time.Minute}),
		"unchecked password": failLogin(errors.New("no records here")),
		"interrupted body":   func(*testEnv) io.Reader { return iotest.ErrReader(io.ErrUnexpectedEOF) },
		"locked file": func(w *testEnv) io.Reader {
			const lock = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`
			w.newClient("").expectStatus(http.StatusCreated, "LOCK", userFilesPath+"/a.jpg", lock)
			return strings.NewReader("photo")
		},
	}
}

func TestUpload_TemporaryFailureGetsAStatusThatTheAppRetries(t *testing.T) {
	for appName, app := range retryingApps() {
		for failure, provoke := range temporaryFailures() {
			w := newTestEnv(t)
			w.handler = nextcloud.WithoutMaintenanceStatus(w.handler)
			body := provoke(w)
			got := w.newClient(app.agent).send(http.MethodPut, userFilesPath+"/a.jpg", body)
			if got.StatusCode < 400 || !app.retries(got.StatusCode) || strings.Contains(got.Body, `Exception\ServiceUnavailable`) {
				t.Errorf("%s, %s: status %d: %s", appName, failure, got.StatusCode, got.Body)
			}
		}
	}
}

func TestUpload_AndroidRetriesMissingPartsButNotAMissingFolder(t *testing.T) {
	phone := newTestEnv(t).newClient(androidAgent)
	phone.expectStatus(http.StatusCreated, "MKCOL", uploadFolder, "")
	phone.expectStatus(http.StatusServiceUnavailable, http.MethodPut, uploadFolder+"/000007", "frames")
	phone.expectStatus(http.StatusConflict, http.MethodPut, userFilesPath+"/Missing/a.jpg", "photo")
}
