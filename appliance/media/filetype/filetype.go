// Package filetype tells what a file is: by the ending of its name, and by its first bytes
// where the name says nothing, or says what is not so. All doors go by it.
package filetype

import (
	"bytes"
	"cmp"
	"path"
	"strings"
	"sync"
	"unicode"

	"github.com/gabriel-vasile/mimetype"
)

// Category is what people call a file. Icons go by it.
type Category string

// The classes.
const (
	Image      Category = "picture"
	Video      Category = "film"
	Audio      Category = "sound"
	Text       Category = "text"
	Executable Category = "program" // it does something when it is opened
	Other      Category = "other"
)

// Type is what a file is.
type Type struct {
	// MediaType is its media type, without parameters.
	MediaType string
	Category  Category
	// Extension is what the names of such files end in: ".jpg".
	Extension string
}

// SniffLen is how many first bytes Of looks at.
const SniffLen = 3072

// unknownType is a file of which nothing is known.
func unknownType() Type { return Type{MediaType: "application/octet-stream", Category: Other} }

// FromName goes by the name alone: a list must not fetch bytes to look into them. It is
// false when the name says nothing.
func FromName(name string) (Type, bool) {
	ext := strings.ToLower(path.Ext(name))
	mediaType := mediaTypesByExtension()[ext]
	if mediaType == "" && !executableExtensions()[ext] {
		return unknownType(), false
	}
	return Type{cmp.Or(mediaType, unknownType().MediaType), categoryOf(mediaType, ext), ext}, true
}

// Detect goes by the name, and by the first bytes where the name says nothing or something else
// than they do. An old document may look like many things: then the name is believed.
func Detect(name string, head []byte) Type {
	byName, known := FromName(name)
	if len(head) == 0 {
		return byName
	}
	sniffed, sure := sniffContent(head)
	switch {
	case !known:
		return sniffed
	case !sure || sniffed.Category == Text || byName.Category == sniffed.Category && byName.Category != Image:
		return byName
	case sniffed.Category == Image, sniffed.isAudioOrVideo() && !byName.isAudioOrVideo():
		return sniffed
	}
	return byName
}

// isAudioOrVideo reports whether it is a film or a sound: the same boxes hold both.
func (k Type) isAudioOrVideo() bool { return k.Category == Video || k.Category == Audio }

// CanDisplayInline reports whether a browser may show it, and can: nothing that could hold a script.
func (k Type) CanDisplayInline() bool {
	switch k.MediaType {
	case "image/jpeg", "image/png", "image/gif", "image/webp", "image/avif", "image/bmp",
		"video/mp4", "video/quicktime", "video/webm", "audio/mpeg", "audio/mp4", "audio/aac", "audio/ogg", "audio/wav", "audio/flac":
		return true
	}
	return k.Category == Text
}

// CanThumbnail reports whether a small picture may be made of it; package preview has the last word.
func (k Type) CanThumbnail() bool {
	switch k.MediaType {
	case "image/jpeg", "image/png", "image/gif", "image/webp", "image/heic", "image/heif", "video/mp4", "video/quicktime":
		return true
	}
	return false
}

// sniffContent tells what the first bytes are; not sure when they could be anything.
func sniffContent(head []byte) (k Type, sure bool) {
	sniffed := mimetype.Detect(head[:min(len(head), SniffLen)])
	for m := sniffed; m != nil; m = m.Parent() {
		if m.Is("text/plain") {
			return Type{"text/plain", Text, ".txt"}, true // whatever it says that it is: it is read, not run
		}
	}
	if k, ok := FromName("x" + sniffed.Extension()); ok {
		return k, true
	}
	if looksLikeText(head) {
		return Type{"text/plain", Text, ".txt"}, true
	}
	return unknownType(), false
}

// looksLikeText tells a text in an old coding, which has bytes that UTF-8 has not, from
// what no person wrote: that has other control characters than ends of lines.
func looksLikeText(head []byte) bool {
	return !bytes.ContainsFunc(head, func(r rune) bool {
		return r < ' ' && r != '\t' && r != '\n' && r != '\r' && r != '\f' && r != 0x1a && r != 0x1b || r == 0x7f
	})
}

func categoryOf(mediaType, ext string) Category {
	if executableExtensions()[ext] {
		return Executable
	}
	group, _, _ := strings.Cut(mediaType, "/")
	switch {
	case mediaType == "image/svg+xml", mediaType == "text/html", mediaType == "text/javascript", mediaType == "text/css", mediaType == "text/xml":
		return Other // a browser would run or follow what is in it
	case group == "image":
		return Image
	case group == "video":
		return Video
	case group == "audio":
		return Audio
	case group == "text":
		return Text
	}
	return Other
}

// PreserveExtension returns the name that somebody means who gives a file another one: without an
// ending it keeps that it had, so that programs go on knowing it. Who types an ending, or
// takes only the old one away, gets what was typed.
func PreserveExtension(old, typed string) string {
	ext := path.Ext(old)
	if !hasExtension(old) || ext == old || intendsExtension(old, typed) || strings.EqualFold(typed+ext, old) {
		return typed
	}
	return strings.TrimRight(typed, ". ") + ext
}

// intendsExtension reports whether what stands behind the last dot of a new name is meant as its
// ending. Texts have endings without number; a photo that is called "oma.see" is still a photo.
func intendsExtension(old, typed string) bool {
	oldType, known := FromName(old)
	if !known || oldType.Category == Text || oldType.Category == Executable || strings.HasPrefix(oldType.MediaType, "text/") {
		return hasExtension(typed)
	}
	ext := path.Ext(typed)
	stem := strings.ToLower(strings.TrimSuffix(typed, ext))
	isBackupName := strings.HasSuffix(stem, oldType.Extension) || strings.EqualFold(stem+oldType.Extension, old) // a.jpg.old, a.bak
	return mediaTypesByExtension()[strings.ToLower(ext)] != "" || isBackupName && hasExtension(typed)
}

// NameWithExtension returns the name under which other computers know what the file is: with an ending,
// if its own has none, or that of something else. Texts are known without.
func (k Type) NameWithExtension(name string) string {
	byName, known := FromName(name)
	switch {
	case k.Extension == "", k.Category == Text, known && (byName.Category == k.Category || !k.CanDisplayInline()), !known && hasExtension(name):
		return name
	}
	return name + k.Extension
}

// hasExtension reports whether a name ends in what looks like an ending: one that is known, or
// a few letters of one size behind a dot. "Mr.Brown" and "12.8" have none.
func hasExtension(name string) bool {
	ext := path.Ext(name)
	if _, known := FromName(name); known {
		return true
	}
	rest := strings.TrimPrefix(ext, ".")
	letters := strings.ContainsFunc(rest, unicode.IsLetter)
	plain := !strings.ContainsFunc(rest, func(r rune) bool {
		return r >= 0x80 || !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' && r != '~'
	})
	return letters && plain && len(rest) <= 10 && (rest == strings.ToLower(rest) || rest == strings.ToUpper(rest))
}

// executableExtensions are the endings of what a computer runs when it is opened.
var executableExtensions = sync.OnceValue(func() map[string]bool {
	list := map[string]bool{}
	for _, e := range strings.Fields(".exe .com .scr .pif .bat .cmd .msi .msp .ps1 .vbs .vbe .js .jse .wsf .wsh .hta .cpl .jar .lnk .reg .gadget .application .appref-ms .apk .ipa .dmg .pkg .app .command .workflow .deb .rpm .appimage .desktop .sh") {
		list[e] = true
	}
	return list
})

// mediaTypesByExtension is what people keep, by ending. A box has no table of the operating system.
var mediaTypesByExtension = sync.OnceValue(func() map[string]string {
	const office = "application/vnd.openxmlformats-officedocument."
	const open = "application/vnd.oasis.opendocument."
	return map[string]string{
		".txt": "text/plain", ".log": "text/plain", ".md": "text/markdown", ".csv": "text/csv", ".ics": "text/calendar", ".vcf": "text/vcard", ".srt": "text/plain", ".ini": "text/plain", ".nfo": "text/plain",
		".jpg": "image/jpeg", ".jpeg": "image/jpeg", ".jpe": "image/jpeg", ".jfif": "image/jpeg", ".png": "image/png", ".gif": "image/gif", ".webp": "image/webp", ".avif": "image/avif", ".svg": "image/svg+xml",
		".heic": "image/heic", ".heif": "image/heif", ".bmp": "image/bmp", ".tif": "image/tiff", ".tiff": "image/tiff", ".ico": "image/x-icon", ".jxl": "image/jxl", ".psd": "image/vnd.adobe.photoshop",
		".dng": "image/x-adobe-dng", ".cr2": "image/x-canon-cr2", ".nef": "image/x-nikon-nef", ".arw": "image/x-sony-arw",
		".mp4": "video/mp4", ".m4v": "video/mp4", ".mov": "video/quicktime", ".webm": "video/webm", ".mkv": "video/x-matroska", ".avi": "video/x-msvideo", ".3gp": "video/3gpp", ".mpg": "video/mpeg", ".mpeg": "video/mpeg", ".mts": "video/mp2t", ".wmv": "video/x-ms-wmv",
		".mp3": "audio/mpeg", ".m4a": "audio/mp4", ".aac": "audio/aac", ".ogg": "audio/ogg", ".oga": "audio/ogg", ".opus": "audio/ogg", ".flac": "audio/flac", ".wav": "audio/wav", ".amr": "audio/amr", ".wma": "audio/x-ms-wma", ".mid": "audio/midi",
		".zip": "application/zip", ".gz": "application/gzip", ".tar": "application/x-tar", ".7z": "application/x-7z-compressed", ".rar": "application/vnd.rar",
		".pdf": "application/pdf", ".epub": "application/epub+zip", ".doc": "application/msword", ".xls": "application/vnd.ms-excel", ".ppt": "application/vnd.ms-powerpoint", ".rtf": "application/rtf",
		".docx": office + "wordprocessingml.document", ".xlsx": office + "spreadsheetml.sheet", ".pptx": office + "presentationml.presentation",
		".odt": open + "text", ".ods": open + "spreadsheet", ".odp": open + "presentation",
		".woff2": "font/woff2", ".woff": "font/woff", ".ttf": "font/ttf",
		".exe": "application/vnd.microsoft.portable-executable", ".apk": "application/vnd.android.package-archive", ".js": "text/javascript", ".html": "text/html", ".htm": "text/html", ".xhtml": "application/xhtml+xml", ".mjs": "text/javascript", ".css": "text/css", ".xml": "text/xml", ".json": "application/json", ".wasm": "application/wasm",
	}
})

// IsKnownFormat reports whether the first bytes of a file are those of a known format, or text.
func IsKnownFormat(head []byte) bool { return mimetype.Detect(head).Parent() != nil }

// IsImageOrVideo reports whether they are those of any picture or video format, also one that no
// page shows.
func IsImageOrVideo(head []byte) bool {
	mediaType := mimetype.Detect(head).String()
	return strings.HasPrefix(mediaType, "video/") || strings.HasPrefix(mediaType, "image/") && !strings.HasPrefix(mediaType, "image/svg") && !strings.HasPrefix(mediaType, "image/vnd.d")
}
