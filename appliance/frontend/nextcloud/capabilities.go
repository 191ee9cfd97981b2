package nextcloud

import (
	"net/http"
	"strconv"

	"redhen/appliance/i18n"
)

// advertisedVersion is the version of Nextcloud that the apps are told. They warn of a server that seems to be
// two years old, and later refuse it: raise it once a year, after reading what they expect of that version.
const advertisedVersion = 31

// maxUploadPartBytes is the largest part that the desktop app is asked to send, in bytes.
const maxUploadPartBytes = 32 << 20

func serverStatus() jsonObject {
	version := strconv.Itoa(advertisedVersion) + ".0.0"
	return jsonObject{
		"installed": true, "maintenance": false, "needsDbUpgrade": false, "extendedSupport": false,
		"version": version + ".0", "versionstring": version, "edition": "", "productname": "redhen",
	}
}

// serveStatus is what every app asks first.
func (q *request) serveStatus() error {
	q.writeJSON(http.StatusOK, serverStatus())
	return nil
}

// capabilities says what is here. Android reads none of it when a key is missing that it expects
// beside another: pollinterval, resharing, bigfilechunking, slogan, and those of version.
func capabilities(origin string, w *i18n.Translator) jsonObject {
	status := serverStatus()
	return jsonObject{
		"version": jsonObject{"major": advertisedVersion, "minor": 0, "micro": 0, "string": status["versionstring"], "edition": "", "extendedSupport": false},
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
			// Without it the losing side of a conflict stays on one laptop, and burns with it.
			"uploadConflictFiles": true,
		},
	}
}
