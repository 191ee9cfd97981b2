// Package filetype determines the type of a file from its name extension. It uses the first bytes
// of the file if the extension is unknown or contradicts the content. All frontends use this
// package. It also holds the table of photo and video formats ([FormatOf]) and the table of folders
// that are not part of a photo library ([SkipFolder]).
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

// Category is a broad, user-facing category of files. It determines the icon.
type Category string

// The file categories.
const (
	Image      Category = "picture"
	Video      Category = "film"
	Audio      Category = "sound"
	Text       Category = "text"
	Executable Category = "program" // runs code when it is opened
	Other      Category = "other"
)

// Type describes the type of a file.
type Type struct {
	// MediaType is the media type, without parameters.
	MediaType string
	Category  Category
	// Extension is the file name extension of the type, such as ".jpg".
	Extension string
}

// SniffLen is the number of leading bytes that [Detect] examines.
const SniffLen = 3072

// unknownType returns the type of a file about which nothing is known.
func unknownType() Type { return Type{MediaType: "application/octet-stream", Category: Other} }

// FromName determines the type from the file name alone, because a directory listing must not fetch
// file content. It returns false if the extension is unknown.
func FromName(name string) (Type, bool) {
	if FormatOf(name).Kind.IsPhotoOrVideo() && KindOf(name) == NotMedia {
		return unknownType(), false // the extension is ambiguous
	}
	return fromExtension(extensionOf(name))
}

func fromExtension(ext string) (Type, bool) {
	ext = strings.ToLower(ext)
	mediaType := mediaTypesByExtension()[ext]
	if mediaType == "" && !executableExtensions()[ext] {
		return unknownType(), false
	}
	return Type{cmp.Or(mediaType, unknownType().MediaType), categoryOf(mediaType, ext), ext}, true
}

// Detect determines the type of a file from its name. It uses head, the first bytes of the file, if
// the extension is unknown or if head shows an image, audio or video format that contradicts the
// extension. In other conflicts the name wins, because the first bytes of an old document can
// resemble many formats.
func Detect(name string, head []byte) Type {
	byName, known := FromName(name)
	if len(head) == 0 {
		return byName
	}
	if f := FormatOf(name); f.Ambiguous && f.Kind.IsPhotoOrVideo() {
		byName, _ = fromExtension(extensionOf(name))
		known = f.matchesContent(head)
	}
	sniffed, sure := sniffContent(head)
	switch {
	case !known:
		return sniffed
	case byName.IsRaw() && (sniffed.MediaType == "image/tiff" || sniffed.Category != Image):
		return byName // raw formats use the containers of TIFF and MP4
	case !sure || sniffed.Category == Text || byName.Category == sniffed.Category && byName.Category != Image:
		return byName
	case sniffed.Category == Image, sniffed.isAudioOrVideo() && !byName.isAudioOrVideo():
		return sniffed
	}
	return byName
}

// isAudioOrVideo reports whether the type is video or audio. The two use the same container
// formats.
func (t Type) isAudioOrVideo() bool { return t.Category == Video || t.Category == Audio }

// CanDisplayInline reports whether a browser can display the type and may safely do so. That
// excludes every type that could contain a script.
func (t Type) CanDisplayInline() bool {
	switch t.MediaType {
	case "image/jpeg", "image/png", "image/gif", "image/webp", "image/avif", "image/bmp",
		"video/mp4", "video/quicktime", "video/webm", "audio/mpeg", "audio/mp4", "audio/aac", "audio/ogg", "audio/wav", "audio/flac":
		return true
	}
	return t.Category == Text
}

// CanThumbnail reports whether a thumbnail may be possible for the type. Package thumbnail makes
// the final decision.
func (t Type) CanThumbnail() bool {
	switch t.MediaType {
	case "image/jpeg", "image/png", "image/gif", "image/webp", "image/heic", "image/heif",
		"image/tiff", "image/bmp", "image/vnd.adobe.photoshop", "video/mp4", "video/quicktime":
		return true
	}
	return t.IsRaw()
}

// sniffContent determines the type of a file from its leading bytes. The result sure is false if
// they match no known format and do not look like text.
func sniffContent(head []byte) (k Type, sure bool) {
	sniffed := mimetype.Detect(head[:min(len(head), SniffLen)])
	for m := sniffed; m != nil; m = m.Parent() {
		if m.Is("text/plain") {
			return Type{"text/plain", Text, ".txt"}, true // treat all text, even HTML or a script, as plain text so that it is never run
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

// looksLikeText reports whether head looks like text, including text in a legacy encoding that is
// not valid UTF-8. Binary data is recognized by control characters that text does not contain.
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
		return Other // not shown as text or an image: a browser would run its scripts or follow its links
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

// PreserveExtension returns the name that a user means when renaming the file old to typed. A new
// name without an extension keeps the old extension, so that applications still recognize the file.
// A user who types an extension, or only removes the old one, gets exactly what was typed.
func PreserveExtension(old, typed string) string {
	ext := path.Ext(old)
	if !hasExtension(old) || ext == old || typedNameHasExtension(old, typed) || strings.EqualFold(typed+ext, old) {
		return typed
	}
	return strings.TrimRight(typed, ". ") + ext
}

// typedNameHasExtension reports whether the part after the last dot of typed, the new name that a user
// entered for the file old, is meant as an extension. For text files, which have countless
// extensions, anything that looks like one counts. For other known types it must be a known
// extension or a backup suffix, so that a photo renamed to "oma.see" is still a photo.
func typedNameHasExtension(old, typed string) bool {
	oldType, known := FromName(old)
	if !known || oldType.Category == Text || oldType.Category == Executable || strings.HasPrefix(oldType.MediaType, "text/") {
		return hasExtension(typed)
	}
	ext := path.Ext(typed)
	stem := strings.ToLower(strings.TrimSuffix(typed, ext))
	isBackupName := strings.HasSuffix(stem, oldType.Extension) || strings.EqualFold(stem+oldType.Extension, old) // such as a.jpg.old or a.bak
	return mediaTypesByExtension()[strings.ToLower(ext)] != "" || isBackupName && hasExtension(typed)
}

// NameWithExtension returns a file name from which other computers can recognize the type. It
// appends the type's extension if name has none or has that of a different kind of file. Text files
// need no extension.
func (t Type) NameWithExtension(name string) string {
	byName, known := FromName(name)
	switch {
	case t.Extension == "", t.Category == Text, known && (byName.Category == t.Category || !t.CanDisplayInline()), !known && hasExtension(name):
		return name
	}
	return name + t.Extension
}

// hasExtension reports whether a name ends in a known extension or in something that looks like
// one: a dot and a few letters of the same case. "Mr.Brown" and "12.8" have no extension.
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

// executableExtensions returns the set of extensions of files that a computer runs when they are
// opened.
var executableExtensions = sync.OnceValue(func() map[string]bool {
	list := map[string]bool{}
	for _, e := range strings.Fields(".exe .com .scr .pif .bat .cmd .msi .msp .ps1 .vbs .vbe .js .jse .wsf .wsh .hta .cpl .jar .lnk .reg .gadget .application .appref-ms .apk .ipa .dmg .pkg .app .command .workflow .deb .rpm .appimage .desktop .sh") {
		list[e] = true
	}
	return list
})

// mediaTypesByExtension returns the media types of common files by extension. The table is built in
// because the operating system of a box has none.
var mediaTypesByExtension = sync.OnceValue(func() map[string]string {
	const office = "application/vnd.openxmlformats-officedocument."
	const open = "application/vnd.oasis.opendocument."
	types := map[string]string{
		".txt": "text/plain", ".log": "text/plain", ".md": "text/markdown", ".csv": "text/csv", ".ics": "text/calendar", ".vcf": "text/vcard", ".srt": "text/plain", ".ini": "text/plain", ".nfo": "text/plain",
		".svg": "image/svg+xml", ".ico": "image/x-icon",
		".mp3": "audio/mpeg", ".m4a": "audio/mp4", ".aac": "audio/aac", ".ogg": "audio/ogg", ".oga": "audio/ogg", ".opus": "audio/ogg", ".flac": "audio/flac", ".wav": "audio/wav", ".amr": "audio/amr", ".wma": "audio/x-ms-wma", ".mid": "audio/midi",
		".zip": "application/zip", ".gz": "application/gzip", ".tar": "application/x-tar", ".7z": "application/x-7z-compressed", ".rar": "application/vnd.rar",
		".pdf": "application/pdf", ".epub": "application/epub+zip", ".doc": "application/msword", ".xls": "application/vnd.ms-excel", ".ppt": "application/vnd.ms-powerpoint", ".rtf": "application/rtf",
		".docx": office + "wordprocessingml.document", ".xlsx": office + "spreadsheetml.sheet", ".pptx": office + "presentationml.presentation",
		".odt": open + "text", ".ods": open + "spreadsheet", ".odp": open + "presentation",
		".woff2": "font/woff2", ".woff": "font/woff", ".ttf": "font/ttf",
		".exe": "application/vnd.microsoft.portable-executable", ".apk": "application/vnd.android.package-archive", ".js": "text/javascript", ".html": "text/html", ".htm": "text/html", ".xhtml": "application/xhtml+xml", ".mjs": "text/javascript", ".css": "text/css", ".xml": "text/xml", ".json": "application/json", ".wasm": "application/wasm",
	}
	for ext, f := range formatsByExtension() {
		if f.Kind.IsPhotoOrVideo() {
			types[ext] = f.MediaType
		}
	}
	return types
})

// IsKnownFormat reports whether the leading bytes of a file belong to a known format or are text.
func IsKnownFormat(head []byte) bool { return mimetype.Detect(head).Parent() != nil }

// IsImageOrVideo reports whether the leading bytes of a file belong to any image or video format,
// including formats that the web pages do not display.
func IsImageOrVideo(head []byte) bool {
	mediaType := mimetype.Detect(head).String()
	return strings.HasPrefix(mediaType, "video/") || strings.HasPrefix(mediaType, "image/") && !strings.HasPrefix(mediaType, "image/svg") && !strings.HasPrefix(mediaType, "image/vnd.d")
}
