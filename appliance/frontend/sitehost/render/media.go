package render

import (
	"path"
	"strings"

	"redhen/appliance/media/filetype"
)

const (
	mediaHTML = "text/html"
	mediaCSS  = "text/css"
	mediaAtom = "application/atom+xml"
)

// mediaOfName returns the media type that browsers want for a name, false when it says nothing. The
// tables of the machine are not asked: every house answers alike.
func mediaOfName(name string) (string, bool) {
	switch ending := strings.ToLower(path.Ext(name)); ending {
	case ".html", ".htm":
		return mediaHTML, true
	case ".css":
		return mediaCSS, true
	case ".js", ".mjs", ".cjs":
		return "text/javascript", true
	case ".json", ".map":
		return "application/json", true
	case ".webmanifest":
		return "application/manifest+json", true
	case ".jsonld":
		return "application/ld+json", true
	case ".geojson":
		return "application/geo+json", true
	case ".gltf":
		return "model/gltf+json", true
	case ".glb":
		return "model/gltf-binary", true
	case ".wasm", ".xml":
		return "application/" + ending[1:], true
	case ".xhtml", ".atom", ".rss", ".xslt", ".gpx":
		return "application/" + ending[1:] + "+xml", true
	case ".xsl":
		return "text/xsl", true
	case ".woff", ".woff2", ".ttf", ".otf":
		return "font/" + ending[1:], true
	case ".svg":
		return "image/svg+xml", true
	case ".ico":
		return "image/x-icon", true
	case ".avif", ".apng", ".jxl":
		return "image/" + ending[1:], true
	case ".vtt":
		return "text/vtt", true
	case ".ics":
		return "text/calendar", true
	case ".vcf":
		return "text/vcard", true
	case ".m3u8":
		return "application/vnd.apple.mpegurl", true
	case ".xdc":
		return "application/webxdc+zip", true
	}
	if path.Base(name) == "apple-app-site-association" {
		return "application/json", true
	}
	k, ok := filetype.OfName(path.Base(name))
	return k.Media, ok
}

// packs reports whether gzip makes files of a media type smaller.
func packs(media string) bool {
	switch media {
	case "application/wasm", "font/ttf", "font/otf", "image/x-icon":
		return true
	}
	return strings.HasPrefix(media, "text/") || strings.HasSuffix(media, "xml") || strings.HasSuffix(media, "json")
}
