package webxdc

import (
	"crypto/rand"
	"embed"
	"io/fs"
	"net/http"
	"strings"

	"redhen/appliance/feature/site"
)

// parts are those of webxdc.js. They share one function, in the order of their names.
//
//go:embed script/*.js
var parts embed.FS

// setup is all that a page learns of its visitor.
type setup struct {
	// Site tells what a browser keeps for this site from what it keeps for another.
	Site string  `json:"site"`
	Base string  `json:"base"`
	Addr Address `json:"addr"`
	Name string  `json:"name"`
	// Secret is for a stranger whose browser has none yet; Ask is where one of the circle shows who they are.
	Secret string `json:"secret,omitempty"`
	Ask    string `json:"ask,omitempty"`

	Begun    int64             `json:"begun"`
	Interval int               `json:"interval"`
	MaxSize  int               `json:"maxSize"`
	MaxName  int               `json:"maxName"`
	Lang     string            `json:"lang"`
	Words    map[string]string `json:"words"`
}

// script answers with webxdc.js, made for this visitor.
func (s *Server) script(w http.ResponseWriter, r *http.Request, v site.Visit) {
	set := setup{
		Site: hash("site", v.Site.ID.String()), Base: v.Base, Addr: personAt(v.Site, v.Who), Name: v.Called,
		Interval: 1000, MaxSize: maxSize(v), MaxName: maxName, Lang: v.Words.Lang(), Words: scriptWords(v),
	}
	if v.Who == "" {
		set.Secret, set.Ask, set.Interval = rand.Text(), v.Ask, 60_000/strangerAMinute
		set.Addr = strangerAt(v.Site, set.Secret)
	}
	now, _ := s.listOf(v.Site.ID).current(r.Context(), s.cfg.Sites.Shown(v.Site)) // else the page hears of it when it asks
	set.Begun = now.begun
	script := []byte("((setup) => {\n\"use strict\";\nif (window.webxdc) return;\n")
	names, _ := fs.Glob(parts, "script/*.js") // they are embedded
	for _, name := range names {
		b, _ := parts.ReadFile(name)
		script = append(script, b...)
	}
	script = append(append(append(script, "})("...), encode(set)...), ");\n"...)
	if v.Base == "/" { // a neighbour's page would get it with this visitor's cookie
		w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
	}
	answer(w, r, http.StatusOK, "text/javascript", script)
}

func scriptWords(v site.Visit) map[string]string {
	said := map[string]string{"large": tooLarge(v)}
	for _, k := range []string{
		"shared.away", "shared.who", "shared.waits", "shared.waits.open", "shared.refused", "shared.way", "shared.sent", "shared.old",
		"shared.retry", "shared.drop", "shared.close", "shared.guest", "shared.guest.is", "shared.name", "shared.name.ask",
		"shared.name.why", "shared.name.save", "shared.circle",
	} {
		said[strings.TrimPrefix(k, "shared.")] = v.Words.Say(k)
	}
	return said
}
