package redact

import (
	"bytes"
	"path"
	"regexp"
	"slices"
	"strings"

	"redhen/appliance/media/filetype"
)

// IsSidecarName reports whether the name alone shows that a file is a sidecar: a file with metadata
// or a preview that belongs to a photo or video. Examples are "a.xmp", "a.THM" and "a.jpg.json".
func IsSidecarName(name string) bool {
	if match := takeoutSidecarName.FindStringSubmatch(name); match != nil {
		return filetype.KindOf(match[1]).IsPhotoOrVideo()
	}
	return filetype.KindOf(name) == filetype.Sidecar
}

// takeoutSidecarName captures the photo's name. Google Takeout cuts ".supplemental-metadata" short
// in long names, and numbers duplicates.
var takeoutSidecarName = regexp.MustCompile(`(?i)^(.+?)(?:\.su[a-z-]*)?(?:\(\d+\))?\.json$`)

// TextClass says whether a text file may reveal where a photo or video was taken.
type TextClass int

// The results of [ClassifyText].
const (
	OrdinaryText        TextClass = iota
	TextWithCoordinates           // such as a GPS track; it is a sidecar if it is named after a photo or video
	SidecarText                   // metadata of photos or videos
)

// These patterns apply to lower-case text.
var (
	// cameraMetadata matches Google Takeout's JSON, Sony's XML, and Exif positions in JSON, XML or XMP.
	cameraMetadata = regexp.MustCompile(`"(geodataexif|phototakentime)"\s*:|"geodata"\s*:\s*\{\s*"latitude|<nonrealtimemeta|gps(latitude|coordinates|position)["'=:>\s]+[-+]?\d`)
	// coordinateField matches the name of a key, a column or an element, and NMEA sentences.
	coordinateField = regexp.MustCompile(`latitude|breitengrad|coordinates|(\b|_)(lat|gps)(\b|_)|\$g[pn](rmc|gga)`)
	// coordinateValue matches a number that is precise enough for a position.
	coordinateValue = regexp.MustCompile(`\d[.,]\d\d|\d{7}|\d ?(°|deg)`)
	// coordinatePair matches two decimal degrees close together, or degrees, minutes and seconds.
	coordinatePair = regexp.MustCompile(`\d\.\d{4,}[^\d.]{1,24}\d{1,3}\.\d{4}|\d ?(°|deg) ?\d+['′] ?\d`)
	// telemetryField matches a labelled position in the subtitles of a drone or a dashcam.
	telemetryField = regexp.MustCompile(`\b(latitude|lat|gps|rtk|home) ?[:=(][ (:nsew+-]*\d+\.\d\d|\$g[pn](rmc|gga),`)
	subtitleCue    = regexp.MustCompile(`\d --> \d|\ndialogue: `)
	fileExtension  = regexp.MustCompile(`\.[a-z0-9]{2,4}\b`)
)

// ClassifyText judges a file by its name and by head, its first [ScanLen] bytes. Sidecars share their
// extensions with ordinary subtitles, tables and settings, so the content decides. Documents and
// binary files are OrdinaryText.
func ClassifyText(name string, head []byte) TextClass {
	isDataFile := filetype.FormatOf(name).Kind == filetype.Sidecar ||
		isInCommaList(strings.ToLower(path.Ext(name)), ".yaml,.tsv,.gpx,.kml,.geojson,.nmea,.nma,.gps,.log")
	if !isDataFile && filetype.Detect("", head).Category != filetype.Text {
		return OrdinaryText
	}
	text := normalizeText(head)
	switch {
	case (isDataFile || hasAnyPrefix(text, "{", "[", "<")) && containsAny(text, "geodata", "phototakentime", "nonrealtime", "gps") && cameraMetadata.Match(text):
		return SidecarText
	case strings.EqualFold(path.Ext(name), ".srt") || subtitleCue.Match(text[:min(len(text), filetype.SniffLen)]):
		return classifySubtitles(text)
	case !isDataFile || !coordinateField.Match(text) && !coordinatePair.Match(text):
		return OrdinaryText
	case coordinateValue.Match(text) && describesPhotos(text):
		return SidecarText
	}
	return TextWithCoordinates
}

// normalizeText converts text to lower case, and removes a byte order mark and leading space.
// Removing zero bytes turns the ASCII characters of UTF-16 into UTF-8.
func normalizeText(b []byte) []byte {
	b = bytes.ToValidUTF8(bytes.ReplaceAll(b, []byte{0}, nil), nil)
	return bytes.ToLower(bytes.TrimLeft(b, "\ufeff \t\r\n"))
}

// classifySubtitles distinguishes telemetry from dialogue, which rarely mentions coordinates.
func classifySubtitles(text []byte) TextClass {
	const maxCuesPerPosition = 10
	if telemetryField.Match(text) || maxCuesPerPosition*len(coordinatePair.FindAllIndex(text, -1)) > len(subtitleCue.FindAllIndex(text, -1)) {
		return SidecarText
	}
	return OrdinaryText
}

// describesPhotos reports whether text has a capture time, or the name of a photo or video.
func describesPhotos(text []byte) bool {
	return containsAny(text, "takenat", "date_taken", "datetaken", "datetimeoriginal") ||
		slices.ContainsFunc(fileExtension.FindAll(text, -1), func(ext []byte) bool { return filetype.KindOf(string(ext)).IsPhotoOrVideo() })
}
