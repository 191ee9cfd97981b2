package sourcefs

import (
	"archive/zip"
	"encoding/binary"
	"hash/crc32"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"redhen/provision/text/charset"
)

// names returns those of the entries in UTF-8, with slashes. Windows wrote them in the
// coding of its country and does not say which: all names together tell it.
func names(entries []*zip.File) []string {
	all := make([]string, len(entries))
	var old []byte
	for i, e := range entries {
		if all[i] = unicodePath(e); !utf8.ValidString(all[i]) && len(old) < 32<<10 {
			old = append(append(old, all[i]...), '\n')
		}
	}
	read := oldCoding(old)
	for i, name := range all {
		if !utf8.ValidString(name) {
			name = read([]byte(name))
		}
		all[i] = strings.ReplaceAll(name, `\`, "/")
	}
	return all
}

// unicodePath returns the name that Info-ZIP's extra field 0x7075 has, else the plain one (APPNOTE 4.6.9).
func unicodePath(e *zip.File) string {
	le := binary.LittleEndian
	for extra := e.Extra; len(extra) >= 4; {
		tag, size := le.Uint16(extra), int(le.Uint16(extra[2:]))
		if size > len(extra)-4 {
			break
		}
		field := extra[4 : 4+size]
		if tag == 0x7075 && size > 5 && le.Uint32(field[1:]) == crc32.ChecksumIEEE([]byte(e.Name)) {
			return string(field[5:])
		}
		extra = extra[4+size:]
	}
	return e.Name
}

// oldCoding returns what reads names like these. In the West a zip has the coding of DOS,
// which texts seldom have.
func oldCoding(sample []byte) func([]byte) string {
	if !ofWesternDOS(sample) {
		return charset.Of(sample).Read
	}
	return func(name []byte) string {
		b, _ := charmap.CodePage850.NewDecoder().Bytes(name) // every byte is a letter there
		return string(b)
	}
}

// ofWesternDOS reports whether that coding gives accents among plain letters, and no word of accents alone.
func ofWesternDOS(sample []byte) bool {
	run, before := 0, rune(0)
	for _, b := range sample {
		r := charmap.CodePage850.DecodeByte(b)
		if run++; b < utf8.RuneSelf {
			run = 0
		} else if run > 2 || !unicode.IsLetter(r) || unicode.IsUpper(r) && unicode.IsLower(before) {
			return false
		}
		before = r
	}
	return true
}
