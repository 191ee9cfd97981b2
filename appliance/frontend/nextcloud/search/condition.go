package search

import (
	"cmp"
	"encoding/xml"
	"regexp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
)

// maxOperands bounds the parts of one "and" or "or", maxPattern the bytes of what is compared.
const (
	maxOperands = 32
	maxPattern  = 512
)

// A condition says which files are wanted. Its other fields say what all of those have in common; zero says nothing.
type condition struct {
	holds func(space.Info) bool

	endings     []string
	from, until int64 // Unix milliseconds
	prop        string
	id, text    string
}

func read(e *davxml.Element) (condition, error) {
	if e == nil {
		return condition{holds: func(space.Info) bool { return true }}, nil
	}
	switch e.Name.Local {
	case "and", "or", "not":
		return readOperands(e)
	case "is-collection":
		return condition{holds: func(i space.Info) bool { return i.Dir }}, nil
	case "is-defined": // of times, and every file has those
		return read(nil)
	}
	prop, literal := e.Child(davxml.DAV, "prop").First(), e.Child(davxml.DAV, "literal").Text()
	if prop == nil || len(literal) > maxPattern {
		return condition{}, errUnknown()
	}
	return compare(prop.Name.Local, e.Name.Local, literal)
}

func readOperands(e *davxml.Element) (all condition, _ error) {
	if len(e.Children) == 0 || len(e.Children) > maxOperands {
		return all, errUnknown()
	}
	for i, child := range e.Children {
		c, err := read(child)
		switch {
		case err != nil:
			return all, err
		case i == 0:
			all = c
		case e.Name.Local == "or":
			all = either(all, c)
		default:
			all = both(all, c)
		}
	}
	if e.Name.Local == "not" {
		holds := all.holds
		all = condition{holds: func(i space.Info) bool { return !holds(i) }}
	}
	return all, nil
}

func both(a, b condition) condition {
	c := condition{
		holds: func(i space.Info) bool { return a.holds(i) && b.holds(i) }, endings: a.endings,
		from: max(a.from, b.from), until: cmp.Or(min(a.until, b.until), a.until, b.until),
		prop: cmp.Or(a.prop, b.prop), id: cmp.Or(a.id, b.id), text: cmp.Or(a.text, b.text),
	}
	if c.endings == nil {
		c.endings = b.endings
	}
	return c
}

func either(a, b condition) condition {
	c := condition{holds: func(i space.Info) bool { return a.holds(i) || b.holds(i) }, from: min(a.from, b.from)}
	if a.until != 0 && b.until != 0 {
		c.until = max(a.until, b.until)
	}
	if a.endings != nil && b.endings != nil {
		c.endings = slices.Concat(a.endings, b.endings)
	}
	return c
}

// compare goes by the property's name alone: Android writes some into another namespace.
func compare(prop, operator, literal string) (condition, error) {
	switch text := operator == "eq" || operator == "like"; {
	case prop == "getcontenttype" && text:
		return ofType(literal), nil
	case prop == "displayname" && text:
		return named(literal, operator == "eq"), nil
	case prop == "favorite" && text:
		return favourite(literal != "0" && literal != "no" && literal != "false"), nil
	case prop == "fileid" && operator == "eq" && literal != "":
		return condition{holds: func(space.Info) bool { return true }, id: literal}, nil
	}
	at, ok := dav.ParseDate(literal)
	if !ok { // the iPhone writes "for ever" as years 1 and 4001
		at, ok = time.Time{}, strings.HasPrefix(literal, "000") || strings.HasPrefix(literal, "-")
	}
	if !ok {
		return condition{}, errUnknown()
	}
	return timed(prop, operator, at.Unix())
}

// ofType is for a media type in which % stands for anything.
func ofType(pattern string) condition {
	wanted := regexp.MustCompile("(?is)^" + strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(pattern, "")), "%", ".*") + "$").MatchString
	c := condition{holds: func(i space.Info) bool { return wanted(TypeOf(i)) }}
	if !wanted(folderType) && !wanted(space.ContentType("")) {
		c.endings = append(filetype.Endings(wanted), "./") // never none: that would be all
	}
	return c
}

// folderType is what the apps call a folder.
const folderType = "httpd/unix-directory"

// TypeOf returns the media type of a file, or that of folders.
func TypeOf(i space.Info) string {
	if i.Dir {
		return folderType
	}
	return space.ContentType(i.Name)
}

// named finds names as the pages do: by all words, whatever their order and accents.
func named(pattern string, exact bool) condition {
	if exact {
		return condition{holds: func(i space.Info) bool { return strings.EqualFold(i.Name, pattern) }, text: pattern}
	}
	text := strings.ReplaceAll(pattern, "%", " ")
	words := collation.Look(text)
	return condition{holds: func(i space.Info) bool { return words.None() || words.In(i.Name) }, text: text}
}

func star() xml.Name { return davxml.Name(davxml.OwnCloud, "favorite") }

// Favourite reports whether a file has a star.
func Favourite(i space.Info) bool {
	value, _ := dav.Stored(i, star())
	return slices.Contains([]string{"1", "true"}, strings.TrimSpace(value))
}

func favourite(is bool) condition {
	c := condition{holds: func(i space.Info) bool { return Favourite(i) == is }}
	if is {
		c.prop = dav.PropKey(star())
	}
	return c
}

// timed compares one of the times of a file with a second. When a photo was taken, phones say by its file's own time.
func timed(prop, operator string, second int64) (c condition, _ error) {
	signs, ok := map[string][]int{"lt": {-1}, "lte": {-1, 0}, "eq": {0}, "gte": {0, 1}, "gt": {1}}[operator]
	of := func(i space.Info) time.Time { return i.ModTime }
	switch prop {
	case "getlastmodified", "metadata-photos-original_date_time":
		if !slices.Contains(signs, -1) {
			c.from = max(second*1000, 0)
		}
		if !slices.Contains(signs, 1) {
			c.until = max(second+1, 1) * 1000
		}
	case "creation_time", "creationdate":
		of = space.Info.Made
	case "upload_time":
		of = func(i space.Info) time.Time { return i.Created }
	default:
		ok = false
	}
	if !ok {
		return c, errUnknown()
	}
	c.holds = func(i space.Info) bool { return slices.Contains(signs, cmp.Compare(of(i).Unix(), second)) }
	return c, nil
}
