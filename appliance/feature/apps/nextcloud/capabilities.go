package nextcloud

import (
	"net/http"
	"strconv"

	"redhen/appliance/i18n"
)

// advertisedNextcloudMajorVersion is the major version of Nextcloud that the server reports. The
// apps choose their behaviour by this version, so read their sources before changing it.
//
//   - Android (commit 36277a1022, August 2026) calls version 30 and older "end of life", and that
//     limit keeps rising. The flag extendedSupport turns the warning off for every version
//     (CapabilityUtils.checkOutdatedWarning). The app's minimum version is 20.
//   - For versions 30 and 31, Android applies Windows' rules to the names of uploads. From version
//     32 it does so only at the server's request (OCCapability.checkWCFRestrictions).
//   - The iPhone app relies on the server to create folders from version 33, and offers uploads
//     through iOS from version 35. DESIGN.md has the details.
//   - The desktop app 33.0 supports version 20 and later (VERSION.cmake).
const advertisedNextcloudMajorVersion = 35

// maxUploadPartBytes is the size in bytes of the largest upload part that the desktop app is asked
// to send.
const maxUploadPartBytes = 32 << 20

// serverStatus returns the body of /status.php.
func serverStatus() jsonObject {
	version := strconv.Itoa(advertisedNextcloudMajorVersion) + ".0.0"
	return jsonObject{
		"installed": true, "maintenance": false, "needsDbUpgrade": false, "extendedSupport": true,
		"version": version + ".0", "versionstring": version, "edition": "", "productname": "redhen",
	}
}

// serveStatus serves /status.php, which is the first request of every app.
func (q *request) serveStatus() error {
	q.writeJSON(http.StatusOK, serverStatus())
	return nil
}

// capabilities returns the features that the server supports. The Android app ignores all
// capabilities if a section lacks a key that the app expects in it. These keys are pollinterval,
// resharing, bigfilechunking, slogan, and the keys of version.
func capabilities(origin string, w *i18n.Translator) jsonObject {
	status := serverStatus()
	return jsonObject{
		"version": jsonObject{"major": advertisedNextcloudMajorVersion, "minor": 0, "micro": 0, "string": status["versionstring"], "edition": "", "extendedSupport": status["extendedSupport"]},
		"capabilities": jsonObject{
			"core":          jsonObject{"pollinterval": 60, "webdav-root": legacyFilesRoot[1:], "status": status},
			"dav":           jsonObject{"chunking": "1.0"},
			"files":         jsonObject{"bigfilechunking": true, "chunked_upload": jsonObject{"max_size": maxUploadPartBytes, "max_parallel_count": 1}, "undelete": true, "versioning": false, "comments": false},
			"files_sharing": jsonObject{"api_enabled": false, "resharing": false},
			"notifications": jsonObject{"ocs-endpoints": []any{"list", "delete", "delete-all", "icons"}},
			"theming": jsonObject{
				"name": w.Translate("brand"), "slogan": w.Translate("foot.fresh"), "url": origin,
				"color": "#b0432a", "color-text": "#ffffff", "color-element": "#b0432a", "background": "#b0432a", "background-plain": true,
			},
			// This setting makes the desktop app upload its conflict copies. Without it, the
			// version of a file that loses a sync conflict exists on only one computer and is lost
			// with that computer.
			"uploadConflictFiles": true,
		},
	}
}
