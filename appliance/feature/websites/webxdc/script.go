package webxdc

import (
	"crypto/rand"
	"embed"
	"io/fs"
	"net/http"
	"strings"

	"redhen/appliance/feature/sitehost/site"
)

// scriptFiles holds the source files of webxdc.js. They are concatenated in name order into the
// body of one function.
//
//go:embed script/*.js
var scriptFiles embed.FS

// scriptConfig is the configuration passed to webxdc.js. It is all that a page learns about its
// visitor.
type scriptConfig struct {
	// SiteStorageKey separates what a browser stores for this site from what it stores for other sites.
	SiteStorageKey string         `json:"site"`
	Base           string         `json:"base"`
	SelfAddr       VisitorAddress `json:"addr"`
	SelfName       string         `json:"name"`
	// PseudonymSecret is a new random value from which an anonymous visitor's pseudonym is derived, if the
	// browser has not stored such a value yet. LoginURL is where a user of the circle can log in.
	PseudonymSecret string `json:"secret,omitempty"`
	LoginURL        string `json:"ask,omitempty"`
	// HomeURL leads a user of the circle back to the circle's web interface.
	HomeURL string `json:"home,omitempty"`

	ResetTime          int64             `json:"begun"`
	SendIntervalMillis int               `json:"interval"`
	MaxUpdateBytes     int               `json:"maxSize"`
	MaxNameLength      int               `json:"maxName"`
	Lang               string            `json:"lang"`
	Messages           map[string]string `json:"words"`
}

// serveScript responds with webxdc.js, configured for this visitor.
func (s *Server) serveScript(w http.ResponseWriter, r *http.Request, v site.Visit) {
	cfg := scriptConfig{
		SiteStorageKey: shortHash("site", v.Site.ID.String()), Base: v.BasePath, SelfAddr: userAddress(v.Site, v.UserID), SelfName: v.DisplayName, HomeURL: v.HomeURL,
		SendIntervalMillis: 1000, MaxUpdateBytes: maxUpdateSizeFor(v), MaxNameLength: maxAuthorNameRunes, Lang: v.Translator.Lang(), Messages: scriptMessages(v),
	}
	if v.UserID == "" {
		cfg.PseudonymSecret, cfg.LoginURL, cfg.SendIntervalMillis = rand.Text(), v.LoginURL, 60_000/maxAnonymousUpdatesPerMinute
		cfg.SelfAddr = anonymousAddress(v.Site, cfg.PseudonymSecret)
	}
	snapshot, _ := s.indexFor(v.Site.ID).snapshot(r.Context(), s.cfg.SiteOpener.ReadOnlyView(v.Site)) // on error, the page learns from its first poll when updates were last removed
	cfg.ResetTime = snapshot.resetTimeMillis
	script := []byte("((setup) => {\n\"use strict\";\nif (window.webxdc) return;\n")
	names, _ := fs.Glob(scriptFiles, "script/*.js") // never fails: the files are embedded
	for _, name := range names {
		b, _ := scriptFiles.ReadFile(name)
		script = append(script, b...)
	}
	script = append(append(append(script, "})("...), encodeJSON(cfg)...), ");\n"...)
	if v.BasePath == "/" { // at a site's own host name, keep the circle's other sites from loading the script with this visitor's cookie
		w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
	}
	writeResponse(w, r, http.StatusOK, "text/javascript", script)
}

// scriptMessages returns the messages that webxdc.js shows, in the visitor's language.
func scriptMessages(v site.Visit) map[string]string {
	messages := map[string]string{"large": tooLargeMessage(v)}
	for _, k := range []string{
		"shared.away", "shared.who", "shared.waits", "shared.waits.open", "shared.refused", "shared.way", "shared.sent", "shared.old",
		"shared.retry", "shared.drop", "shared.close", "shared.guest", "shared.guest.is", "shared.name", "shared.name.ask",
		"shared.name.why", "shared.name.save", "shared.circle", "shared.home",
	} {
		messages[strings.TrimPrefix(k, "shared.")] = v.Translator.Translate(k)
	}
	return messages
}
