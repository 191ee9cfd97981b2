package render

import (
	"path"
	"strings"

	"redhen/appliance/media/filetype"
)

const (
	mediaTypeHTML = "text/html"
	mediaTypeCSS  = "text/css"
	mediaTypeAtom = "application/atom+xml"
)

// mediaTypeByName returns the media type that browsers expect for a file name. It reports false if
// the name does not determine a type. It does not consult the MIME tables of the system, so that
// every house responds alike.
func mediaTypeByName(name string) (string, bool) {
	switch ext := strings.ToLower(path.Ext(name)); ext {
	case ".html", ".htm":
		return mediaTypeHTML, true
	case ".css":
		return mediaTypeCSS, true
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
		return "application/" + ext[1:], true
	case ".xhtml", ".atom", ".rss", ".xslt", ".gpx":
		return "application/" + ext[1:] + "+xml", true
	case ".xsl":
		return "text/xsl", true
	case ".woff", ".woff2", ".ttf", ".otf":
		return "font/" + ext[1:], true
	case ".svg":
		return "image/svg+xml", true
	case ".ico":
		return "image/x-icon", true
	case ".avif", ".apng", ".jxl":
		return "image/" + ext[1:], true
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
	k, ok := filetype.FromName(path.Base(name))
	return k.MediaType, ok
}

// isCompressible reports whether gzip makes files of a media type smaller.
func isCompressible(media string) bool {
	switch media {
	case "application/wasm", "font/ttf", "font/otf", "image/x-icon":
		return true
	}
	return strings.HasPrefix(media, "text/") || strings.HasSuffix(media, "xml") || strings.HasSuffix(media, "json")
}
