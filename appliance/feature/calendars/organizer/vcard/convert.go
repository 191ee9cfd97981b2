package vcard

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// appleGroupPrefix precedes KIND and MEMBER in vCard 3.0, which has no contact groups of its own.
const appleGroupPrefix = "X-ADDRESSBOOKSERVER-"

// Convert returns a card in vCard version "3.0" or "4.0" (RFC 6350, appendix A). Version 3.0 uses
// Apple's extensions, which DAVx5 also reads. Properties without a counterpart are kept, so that a
// client can write them back. Convert does not modify card, and returns it if it has that version.
func Convert(card *contentline.Component, version string) *contentline.Component {
	if card.FirstProperty("VERSION").Text() == version {
		return card
	}
	card = card.Clone()
	Normalize(card)
	switch {
	case card.FirstProperty("VERSION").Text() == version:
	case version == "4.0":
		convertToVersion4(card)
	default:
		convertToVersion3(card)
	}
	return card
}

func convertToVersion3(card *contentline.Component) {
	list, labels, bestRanks := newPropertyList(card), groupLabels(card), map[string]int{}
	for _, l := range card.Props {
		if rank := preferenceRank(l); rank > 0 {
			bestRanks[l.Name] = min(rank, cmp.Or(bestRanks[l.Name], rank))
		}
	}
	for _, l := range card.Props {
		types := propertyTypes(l)
		if rank := preferenceRank(l); rank > 0 && rank == bestRanks[l.Name] && !slices.ContainsFunc(types, isPref) {
			types = append(types, "pref")
		}
		label := ""
		if l.Name == "ANNIVERSARY" && parseBirthday(l) != (Birthday{}) {
			if l.Name = "X-ABDATE"; labels[strings.ToLower(l.Group)] == "" {
				label = builtinLabel("Anniversary")
			}
		}
		list.add(propertyToVersion3(withTypes(l.WithoutParams("PREF"), types)), label)
	}
	card.Props = list.props
	card.SetProperty("VERSION", "3.0")
	if card.FirstProperty("N").Name == "" { // iPhones display N rather than FN
		card.SetProperty("N", contentline.Escape(card.FirstProperty("FN").Text())+";;;;")
	}
}

func propertyToVersion3(l contentline.Property) contentline.Property {
	switch l.Name {
	case "TEL":
		l.Value = trimScheme(l.Value, "tel:")
		return l.WithoutParams("VALUE")
	case "PHOTO", "LOGO", "SOUND", "KEY":
		return mediaToVersion3(l)
	case "BDAY", "X-ABDATE":
		return dateToVersion3(l)
	case "GEO":
		position, _, _ := strings.Cut(trimScheme(l.Text(), "geo:"), ";")
		if parts := strings.SplitN(position, ",", 3); len(parts) >= 2 {
			l.Value = contentline.Escape(parts[0]) + ";" + contentline.Escape(parts[1])
			return l.WithoutParams("VALUE")
		}
	case "KIND", "MEMBER":
		if l.Name == "KIND" && strings.EqualFold(l.Value, "org") {
			return contentline.Property{Name: "X-ABSHOWAS", Value: "COMPANY"}
		}
		l.Name = appleGroupPrefix + l.Name
	}
	return l
}

func mediaToVersion3(l contentline.Property) contentline.Property {
	if contentline.IsBase64(l) || strings.EqualFold(l.ParamValue("VALUE"), "text") {
		return l
	}
	header, data, _ := strings.Cut(l.Value, ",")
	header = strings.ToUpper(strings.ReplaceAll(header, `\`, ""))
	if l = l.WithoutParams("VALUE"); !strings.HasPrefix(header, "DATA:") || !strings.HasSuffix(header, ";BASE64") {
		l.RawParams += ";VALUE=uri"
		return l
	}
	l = l.WithoutParams("MEDIATYPE", "TYPE")
	l.Value, l.RawParams = data, l.RawParams+";ENCODING=b"
	mediaType, _, _ := strings.Cut(header, ";")
	if _, subtype, _ := strings.Cut(mediaType, "/"); contentline.IsValidName(subtype) {
		l.RawParams += ";TYPE=" + subtype
	}
	return l
}

// dateToVersion3 writes a date with hyphens, and a missing year as Apple does.
func dateToVersion3(l contentline.Property) contentline.Property {
	date := parseBirthday(l)
	if date == (Birthday{}) {
		return l
	}
	if l = l.WithoutParams("VALUE", "X-APPLE-OMIT-YEAR"); date.Year == 0 {
		date.Year, l.RawParams = 1604, l.RawParams+";X-APPLE-OMIT-YEAR=1604"
	}
	l.Value = fmt.Sprintf("%04d-%02d-%02d", date.Year, date.Month, date.Day)
	return l
}

func convertToVersion4(card *contentline.Component) {
	restoreAnniversary(card)
	hasKind := card.FirstProperty("KIND").Name != "" || card.FirstProperty(appleGroupPrefix+"KIND").Name != ""
	for i, l := range card.Props {
		if types := propertyTypes(l); slices.ContainsFunc(types, isPref) {
			l = withTypes(l.WithoutParams("PREF"), slices.DeleteFunc(types, isPref))
			l.RawParams += ";PREF=1"
		}
		if l.Name == "X-ABSHOWAS" && strings.EqualFold(l.Value, "COMPANY") && !hasKind {
			l, hasKind = contentline.Property{Name: "KIND", Value: "org"}, true
		}
		card.Props[i] = propertyToVersion4(l)
	}
	card.SetProperty("VERSION", "4.0")
}

// restoreAnniversary turns the first date that is labelled as an anniversary into ANNIVERSARY.
func restoreAnniversary(card *contentline.Component) {
	labels := groupLabels(card)
	i := slices.IndexFunc(card.Props, func(l contentline.Property) bool {
		return l.Name == "X-ABDATE" && labels[strings.ToLower(l.Group)] == "Anniversary"
	})
	if i < 0 || card.FirstProperty("ANNIVERSARY").Name != "" {
		return
	}
	date := card.Props[i].WithoutParams("TYPE")
	card.Props[i] = contentline.Property{Name: "ANNIVERSARY", RawParams: date.RawParams, Value: date.Value}
	card.Props = slices.DeleteFunc(card.Props, func(l contentline.Property) bool {
		return l.Name == "X-ABLABEL" && strings.EqualFold(l.Group, date.Group)
	})
}

func propertyToVersion4(l contentline.Property) contentline.Property {
	switch l.Name {
	case "PHOTO", "LOGO", "SOUND", "KEY":
		if contentline.IsBase64(l) {
			l.Value = strings.Join(strings.Fields(l.Value), "")
			l.Value = "data:" + embeddedMediaType(l) + ";base64," + l.Value
			return l.WithoutParams("", "ENCODING", "TYPE", "VALUE")
		}
	case "BDAY", "ANNIVERSARY":
		if date := parseBirthday(l); date != (Birthday{}) {
			if l.Value = fmt.Sprintf("%04d%02d%02d", date.Year, date.Month, date.Day); date.Year == 0 {
				l.Value = "--" + l.Value[4:]
			}
			return l.WithoutParams("VALUE", "X-APPLE-OMIT-YEAR")
		}
	case "GEO":
		if !strings.Contains(l.Value, ":") {
			l.Value = "geo:" + strings.Replace(l.Value, ";", ",", 1)
		}
	case "REV":
		if strings.HasSuffix(l.Value, "Z") {
			l.Value = strings.NewReplacer("-", "", ":", "").Replace(l.Value)
		}
	case appleGroupPrefix + "KIND", appleGroupPrefix + "MEMBER":
		l.Name = strings.TrimPrefix(l.Name, appleGroupPrefix)
	}
	return l
}

// embeddedMediaType returns the media type of a base64 value, from its TYPE or its first bytes.
func embeddedMediaType(l contentline.Property) string {
	prefix := cmp.Or(map[string]string{"SOUND": "audio/", "KEY": "application/"}[l.Name], "image/")
	if subtype := strings.TrimPrefix(strings.ToLower(l.ParamValue("TYPE")), prefix); contentline.IsValidName(subtype) && subtype != "jpg" {
		return prefix + subtype
	}
	head, _ := base64.StdEncoding.DecodeString(l.Value[:min(len(l.Value), 64)]) // a partial result is enough
	mediaType, _, _ := strings.Cut(http.DetectContentType(head), ";")
	return mediaType
}

// preferenceRank returns the PREF parameter, in which 1 is the most preferred, or 0 if it is absent.
func preferenceRank(l contentline.Property) int {
	rank, _ := strconv.Atoi(l.ParamValue("PREF"))
	return rank
}

func isPref(propertyType string) bool { return strings.EqualFold(propertyType, "pref") }

func propertyTypes(l contentline.Property) []string {
	return strings.FieldsFunc(l.ParamValue("TYPE"), func(r rune) bool { return r == ',' })
}

// withTypes replaces the TYPE parameters. vCard 3.0 would read a quoted list as a single type.
func withTypes(l contentline.Property, types []string) contentline.Property {
	for i, name := range types {
		if strings.ContainsAny(name, ";:") {
			types[i] = `"` + name + `"`
		}
	}
	if l = l.WithoutParams("TYPE"); len(types) > 0 {
		l.RawParams += ";TYPE=" + strings.Join(types, ",")
	}
	return l
}

func trimScheme(uri, scheme string) string {
	if len(uri) >= len(scheme) && strings.EqualFold(uri[:len(scheme)], scheme) {
		return uri[len(scheme):]
	}
	return uri
}
