package nextcloud

import (
	"net/http"
	"strconv"

	"redhen/appliance/i18n"
)

// announced is the version of Nextcloud that the apps are told. They warn of a server that seems to be
// two years old, and later refuse it: raise it once a year, after reading what they expect of that version.
const announced = 31

// partSize is the largest part that the desktop app is asked to send, in bytes.
const partSize = 32 << 20

func serverStatus() object {
	version := strconv.Itoa(announced) + ".0.0"
	return object{
		"installed": true, "maintenance": false, "needsDbUpgrade": false, "extendedSupport": false,
		"version": version + ".0", "versionstring": version, "edition": "", "productname": "redhen",
	}
}

// status is what every app asks first.
func (q *request) status() error {
	q.json(http.StatusOK, serverStatus())
	return nil
}

// capabilities says what is here. Android reads none of it when a key is missing that it expects
// beside another: pollinterval, resharing, bigfilechunking, slogan, and those of version.
func capabilities(origin string, w *i18n.Words) object {
	status := serverStatus()
	return object{
		"version": object{"major": announced, "minor": 0, "micro": 0, "string": status["versionstring"], "edition": "", "extendedSupport": false},
		"capabilities": object{
			"core":          object{"pollinterval": 60, "webdav-root": oldRoot[1:], "status": status},
			"dav":           object{"chunking": "1.0"},
			"files":         object{"bigfilechunking": true, "chunked_upload": object{"max_size": partSize, "max_parallel_count": 1}, "undelete": true, "versioning": false, "comments": false},
			"files_sharing": object{"api_enabled": false, "resharing": false},
			"notifications": object{"ocs-endpoints": []any{"list", "delete", "delete-all", "icons"}},
			"theming": object{
				"name": w.Say("brand"), "slogan": w.Say("foot.fresh"), "url": origin,
				"color": "#b0432a", "color-text": "#ffffff", "color-element": "#b0432a", "background": "#b0432a", "background-plain": true,
			},
			// Without it the losing side of a conflict stays on one laptop, and burns with it.
			"uploadConflictFiles": true,
		},
	}
}
