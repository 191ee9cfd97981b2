package page

import (
	"encoding/json"
)

// ground is the colour behind all pages in the light; redhen.css has the same.
const ground = "#faf5ec"

type icon struct {
	Source  string `json:"src"`
	Sizes   string `json:"sizes"`
	Type    string `json:"type"`
	Purpose string `json:"purpose"`
}

// Manifest tells phones how the circle stands on their home screen: with a hen, and its name
// (W3C Web Application Manifest). Over plain http it is a bookmark there, with the same hen.
func (q *Request) Manifest() error {
	name := q.Say("brand")
	if r := q.Circle.Roster(); r != nil {
		name = r.Name()
	}
	var icons []icon
	for _, size := range []string{"192", "512"} {
		for _, purpose := range []string{"any", "maskable"} { // the hen stands inside of every phone's mask
			icons = append(icons, icon{q.asset("hen-" + size + ".png"), size + "x" + size, "image/png", purpose})
		}
	}
	q.W.Header().Set("Content-Type", "application/manifest+json")
	return json.NewEncoder(q.W).Encode(map[string]any{
		"id": "/", "name": name, "short_name": name, "lang": q.Words.Lang(), "start_url": "/", "scope": "/",
		"display": "minimal-ui", "theme_color": ground, "background_color": ground, "icons": icons,
	})
}

// asset is the address of a file that is served for ever.
func (s *Site) asset(name string) string { return "/static/" + s.hash + "/" + name }
