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

// Class is what people call a file. Icons go by it.
type Class string

// The classes.
const (
	Picture Class = "picture"
	Film    Class = "film"
	Sound   Class = "sound"
	Text    Class = "text"
	Program Class = "program" // it does something when it is opened
	Other   Class = "other"
)

// Kind is what a file is.
type Kind struct {
	// Media is its media type, without parameters.
	Media string
	Class Class
	// Ending is what the names of such files end in: ".jpg".
	Ending string
}

// HeadSize is how many first bytes Of looks at.
const HeadSize = 3072

// unknown is a file of which nothing is known.
func unknown() Kind { return Kind{Media: "application/octet-stream", Class: Other} }

// OfName goes by the name alone: a list must not fetch bytes to look into them. It is
// false when the name says nothing.
func OfName(name string) (Kind, bool) {
	ending := strings.ToLower(path.Ext(name))
	media := table()[ending]
	if media == "" && !runs()[ending] {
		return unknown(), false
	}
	return Kind{cmp.Or(media, unknown().Media), classOf(media, ending), ending}, true
}

// Of goes by the name, and by the first bytes where the name says nothing or something else
// than they do. An old document may look like many things: then the name is believed.
func Of(name string, head []byte) Kind {
	named, known := OfName(name)
	if len(head) == 0 {
		return named
	}
	seen, sure := ofBytes(head)
	switch {
	case !known:
		return seen
	case !sure || seen.Class == Text || named.Class == seen.Class && named.Class != Picture:
		return named
	case seen.Class == Picture, seen.moves() && !named.moves():
		return seen
	}
	return named
}

// moves reports whether it is a film or a sound: the same boxes hold both.
func (k Kind) moves() bool { return k.Class == Film || k.Class == Sound }

// Shown reports whether a browser may show it, and can: nothing that could hold a script.
func (k Kind) Shown() bool {
	switch k.Media {
	case "image/jpeg", "image/png", "image/gif", "image/webp", "image/avif", "image/bmp",
		"video/mp4", "video/quicktime", "video/webm", "audio/mpeg", "audio/mp4", "audio/aac", "audio/ogg", "audio/wav", "audio/flac":
		return true
	}
	return k.Class == Text
}

// Drawn reports whether a small picture may be made of it; package preview has the last word.
func (k Kind) Drawn() bool {
	switch k.Media {
	case "image/jpeg", "image/png", "image/gif", "image/webp", "image/heic", "image/heif", "video/mp4", "video/quicktime":
		return true
	}
	return false
}

// ofBytes tells what the first bytes are; not sure when they could be anything.
func ofBytes(head []byte) (k Kind, sure bool) {
	seen := mimetype.Detect(head[:min(len(head), HeadSize)])
	for m := seen; m != nil; m = m.Parent() {
		if m.Is("text/plain") {
			return Kind{"text/plain", Text, ".txt"}, true // whatever it says that it is: it is read, not run
		}
	}
	if k, ok := OfName("x" + seen.Extension()); ok {
		return k, true
	}
	if looksWritten(head) {
		return Kind{"text/plain", Text, ".txt"}, true
	}
	return unknown(), false
}

// looksWritten tells a text in an old coding, which has bytes that UTF-8 has not, from
// what no person wrote: that has other control characters than ends of lines.
func looksWritten(head []byte) bool {
	return !bytes.ContainsFunc(head, func(r rune) bool {
		return r < ' ' && r != '\t' && r != '\n' && r != '\r' && r != '\f' && r != 0x1a && r != 0x1b || r == 0x7f
	})
}

func classOf(media, ending string) Class {
	if runs()[ending] {
		return Program
	}
	group, _, _ := strings.Cut(media, "/")
	switch {
	case media == "image/svg+xml", media == "text/html", media == "text/javascript", media == "text/css", media == "text/xml":
		return Other // a browser would run or follow what is in it
	case group == "image":
		return Picture
	case group == "video":
		return Film
	case group == "audio":
		return Sound
	case group == "text":
		return Text
	}
	return Other
}

// KeepEnding returns the name that somebody means who gives a file another one: without an
// ending it keeps that it had, so that programs go on knowing it. Who types an ending, or
// takes only the old one away, gets what was typed.
func KeepEnding(old, typed string) string {
	ending := path.Ext(old)
	if !hasEnding(old) || ending == old || meansEnding(old, typed) || strings.EqualFold(typed+ending, old) {
		return typed
	}
	return strings.TrimRight(typed, ". ") + ending
}

// meansEnding reports whether what stands behind the last dot of a new name is meant as its
// ending. Texts have endings without number; a photo that is called "oma.see" is still a photo.
func meansEnding(old, typed string) bool {
	was, known := OfName(old)
	if !known || was.Class == Text || was.Class == Program || strings.HasPrefix(was.Media, "text/") {
		return hasEnding(typed)
	}
	ending := path.Ext(typed)
	stem := strings.ToLower(strings.TrimSuffix(typed, ending))
	aside := strings.HasSuffix(stem, was.Ending) || strings.EqualFold(stem+was.Ending, old) // a.jpg.old, a.bak
	return table()[strings.ToLower(ending)] != "" || aside && hasEnding(typed)
}

// Called returns the name under which other computers know what the file is: with an ending,
// if its own has none, or that of something else. Texts are known without.
func (k Kind) Called(name string) string {
	named, known := OfName(name)
	switch {
	case k.Ending == "", k.Class == Text, known && (named.Class == k.Class || !k.Shown()), !known && hasEnding(name):
		return name
	}
	return name + k.Ending
}

// hasEnding reports whether a name ends in what looks like an ending: one that is known, or
// a few letters of one size behind a dot. "Mr.Brown" and "12.8" have none.
func hasEnding(name string) bool {
	ending := path.Ext(name)
	if _, known := OfName(name); known {
		return true
	}
	rest := strings.TrimPrefix(ending, ".")
	letters := strings.ContainsFunc(rest, unicode.IsLetter)
	plain := !strings.ContainsFunc(rest, func(r rune) bool {
		return r >= 0x80 || !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' && r != '~'
	})
	return letters && plain && len(rest) <= 10 && (rest == strings.ToLower(rest) || rest == strings.ToUpper(rest))
}

// runs are the endings of what a computer runs when it is opened.
var runs = sync.OnceValue(func() map[string]bool {
	list := map[string]bool{}
	for _, e := range strings.Fields(".exe .com .scr .pif .bat .cmd .msi .msp .ps1 .vbs .vbe .js .jse .wsf .wsh .hta .cpl .jar .lnk .reg .gadget .application .appref-ms .apk .ipa .dmg .pkg .app .command .workflow .deb .rpm .appimage .desktop .sh") {
		list[e] = true
	}
	return list
})

// table is what people keep, by ending. A box has no table of the operating system.
var table = sync.OnceValue(func() map[string]string {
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

// Recognized reports whether the first bytes of a file are those of a known format, or text.
func Recognized(head []byte) bool { return mimetype.Detect(head).Parent() != nil }

// IsImageOrVideo reports whether they are those of any picture or video format, also one that no
// page shows.
func IsImageOrVideo(head []byte) bool {
	media := mimetype.Detect(head).String()
	return strings.HasPrefix(media, "video/") || strings.HasPrefix(media, "image/") && !strings.HasPrefix(media, "image/svg") && !strings.HasPrefix(media, "image/vnd.d")
}
