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

// maxOperands bounds the parts of one "and" or "or", maxLiteralBytes the bytes of what is compared.
const (
	maxOperands     = 32
	maxLiteralBytes = 512
)

// A condition says which files are wanted. Its other fields say what all of those have in common; zero says nothing.
type condition struct {
	matches func(space.Info) bool

	extensions                  []string
	modifiedFrom, modifiedUntil int64 // Unix milliseconds
	requiredProp                string
	fileID, nameQuery           string
}

func parseCondition(e *davxml.Element) (condition, error) {
	if e == nil {
		return condition{matches: func(space.Info) bool { return true }}, nil
	}
	switch e.Name.Local {
	case "and", "or", "not":
		return parseOperands(e)
	case "is-collection":
		return condition{matches: func(i space.Info) bool { return i.IsDir }}, nil
	case "is-defined": // of times, and every file has those
		return parseCondition(nil)
	}
	prop, literal := e.Child(davxml.NamespaceDAV, "prop").FirstChild(), e.Child(davxml.NamespaceDAV, "literal").Text()
	if prop == nil || len(literal) > maxLiteralBytes {
		return condition{}, errUnsupportedQuery()
	}
	return parseComparison(prop.Name.Local, e.Name.Local, literal)
}

func parseOperands(e *davxml.Element) (all condition, _ error) {
	if len(e.Children) == 0 || len(e.Children) > maxOperands {
		return all, errUnsupportedQuery()
	}
	for i, child := range e.Children {
		c, err := parseCondition(child)
		switch {
		case err != nil:
			return all, err
		case i == 0:
			all = c
		case e.Name.Local == "or":
			all = orCondition(all, c)
		default:
			all = andCondition(all, c)
		}
	}
	if e.Name.Local == "not" {
		matches := all.matches
		all = condition{matches: func(i space.Info) bool { return !matches(i) }}
	}
	return all, nil
}

func andCondition(a, b condition) condition {
	c := condition{
		matches: func(i space.Info) bool { return a.matches(i) && b.matches(i) }, extensions: a.extensions,
		modifiedFrom: max(a.modifiedFrom, b.modifiedFrom), modifiedUntil: cmp.Or(min(a.modifiedUntil, b.modifiedUntil), a.modifiedUntil, b.modifiedUntil),
		requiredProp: cmp.Or(a.requiredProp, b.requiredProp), fileID: cmp.Or(a.fileID, b.fileID), nameQuery: cmp.Or(a.nameQuery, b.nameQuery),
	}
	if c.extensions == nil {
		c.extensions = b.extensions
	}
	return c
}

func orCondition(a, b condition) condition {
	c := condition{matches: func(i space.Info) bool { return a.matches(i) || b.matches(i) }, modifiedFrom: min(a.modifiedFrom, b.modifiedFrom)}
	if a.modifiedUntil != 0 && b.modifiedUntil != 0 {
		c.modifiedUntil = max(a.modifiedUntil, b.modifiedUntil)
	}
	if a.extensions != nil && b.extensions != nil {
		c.extensions = slices.Concat(a.extensions, b.extensions)
	}
	return c
}

// parseComparison goes by the property's name alone: Android writes some into another namespace.
func parseComparison(prop, operator, literal string) (condition, error) {
	switch isTextMatch := operator == "eq" || operator == "like"; {
	case prop == "getcontenttype" && isTextMatch:
		return mediaTypeCondition(literal), nil
	case prop == "displayname" && isTextMatch:
		return nameCondition(literal, operator == "eq"), nil
	case prop == "favorite" && isTextMatch:
		return favouriteCondition(literal != "0" && literal != "no" && literal != "false"), nil
	case prop == "fileid" && operator == "eq" && literal != "":
		return condition{matches: func(space.Info) bool { return true }, fileID: literal}, nil
	}
	at, ok := dav.ParseDate(literal)
	if !ok { // the iPhone writes "for ever" as years 1 and 4001
		at, ok = time.Time{}, strings.HasPrefix(literal, "000") || strings.HasPrefix(literal, "-")
	}
	if !ok {
		return condition{}, errUnsupportedQuery()
	}
	return timeCondition(prop, operator, at.Unix())
}

// mediaTypeCondition is for a media type in which % stands for anything.
func mediaTypeCondition(pattern string) condition {
	matchesType := regexp.MustCompile("(?is)^" + strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(pattern, "")), "%", ".*") + "$").MatchString
	c := condition{matches: func(i space.Info) bool { return matchesType(MediaType(i)) }}
	if !matchesType(folderMediaType) && !matchesType(space.ContentType("")) {
		c.extensions = append(filetype.Extensions(matchesType), "./") // never none: that would be all
	}
	return c
}

// folderMediaType is what the apps call a folder.
const folderMediaType = "httpd/unix-directory"

// MediaType returns the media type of a file, or that of folders.
func MediaType(i space.Info) string {
	if i.IsDir {
		return folderMediaType
	}
	return space.ContentType(i.Name)
}

// nameCondition finds names as the pages do: by all words, whatever their order and accents.
func nameCondition(pattern string, exact bool) condition {
	if exact {
		return condition{matches: func(i space.Info) bool { return strings.EqualFold(i.Name, pattern) }, nameQuery: pattern}
	}
	text := strings.ReplaceAll(pattern, "%", " ")
	words := collation.ParseQuery(text)
	return condition{matches: func(i space.Info) bool { return words.IsEmpty() || words.Matches(i.Name) }, nameQuery: text}
}

func favouritePropName() xml.Name { return davxml.Name(davxml.NamespaceOwnCloud, "favorite") }

// IsFavourite reports whether a file has a star.
func IsFavourite(i space.Info) bool {
	value, _ := dav.DeadPropValue(i, favouritePropName())
	return slices.Contains([]string{"1", "true"}, strings.TrimSpace(value))
}

func favouriteCondition(want bool) condition {
	c := condition{matches: func(i space.Info) bool { return IsFavourite(i) == want }}
	if want {
		c.requiredProp = dav.PropKey(favouritePropName())
	}
	return c
}

// timeCondition compares one of the times of a file with a second. When a photo was taken, phones say by its file's own time.
func timeCondition(prop, operator string, unixTime int64) (c condition, _ error) {
	signs, ok := map[string][]int{"lt": {-1}, "lte": {-1, 0}, "eq": {0}, "gte": {0, 1}, "gt": {1}}[operator]
	timeOf := func(i space.Info) time.Time { return i.ModTime }
	switch prop {
	case "getlastmodified", "metadata-photos-original_date_time":
		if !slices.Contains(signs, -1) {
			c.modifiedFrom = max(unixTime*1000, 0)
		}
		if !slices.Contains(signs, 1) {
			c.modifiedUntil = max(unixTime+1, 1) * 1000
		}
	case "creation_time", "creationdate":
		timeOf = space.Info.ClientCreationTime
	case "upload_time":
		timeOf = func(i space.Info) time.Time { return i.Created }
	default:
		ok = false
	}
	if !ok {
		return c, errUnsupportedQuery()
	}
	c.matches = func(i space.Info) bool { return slices.Contains(signs, cmp.Compare(timeOf(i).Unix(), unixTime)) }
	return c, nil
}
