package page

import (
	"encoding/json"
)

// backgroundColour is the colour behind all pages in the light; redhen.css has the same.
const backgroundColour = "#faf5ec"

type manifestIcon struct {
	Source  string `json:"src"`
	Sizes   string `json:"sizes"`
	Type    string `json:"type"`
	Purpose string `json:"purpose"`
}

// ServeWebAppManifest tells phones how the circle stands on their home screen: with a hen, and its name
// (W3C Web Application Manifest). Over plain http it is a bookmark there, with the same hen.
func (q *Request) ServeWebAppManifest() error {
	name := q.Translate("brand")
	if r := q.Circle.Roster(); r != nil {
		name = r.Name()
	}
	var icons []manifestIcon
	for _, size := range []string{"192", "512"} {
		for _, purpose := range []string{"any", "maskable"} { // the hen stands inside of every phone's mask
			icons = append(icons, manifestIcon{q.assetURL("hen-" + size + ".png"), size + "x" + size, "image/png", purpose})
		}
	}
	q.W.Header().Set("Content-Type", "application/manifest+json")
	return json.NewEncoder(q.W).Encode(map[string]any{
		"id": "/", "name": name, "short_name": name, "lang": q.Translator.Lang(), "start_url": "/", "scope": "/",
		"display": "minimal-ui", "theme_color": backgroundColour, "background_color": backgroundColour, "icons": icons,
	})
}

// assetURL is the address of a file that is served for ever.
func (s *Renderer) assetURL(name string) string { return "/static/" + s.assetHash + "/" + name }
