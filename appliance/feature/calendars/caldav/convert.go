package caldav

import (
	"cmp"
	"math"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/frontend/dav/davxml"
)

// defaultVCardVersion is the version of address-data in a report that names none (RFC 6352 §10.4).
const defaultVCardVersion = "3.0"

// itemConverter turns a stored item into the form that a client asked for. It returns its argument
// if nothing has to change. A nil itemConverter changes nothing.
type itemConverter func(*contentline.Component) *contentline.Component

// apply converts the content of an item. An item that needs no conversion keeps its exact bytes.
func (convert itemConverter) apply(content []byte) []byte {
	if convert == nil {
		return content
	}
	parts, _ := contentline.Parse(content, math.MaxInt) // package organizer has checked the size
	if len(parts) == 1 {
		if converted := convert(parts[0]); converted != parts[0] {
			return converted.Bytes()
		}
	}
	return content
}

// reportConverter returns the conversion that the calendar-data or address-data element in the body
// of a report asks for.
func (s *requestState) reportConverter(c organizer.Collection, body *davxml.Element) (itemConverter, error) {
	d := protocolNamesFor(c.Kind)
	data := body.Child(davxml.NamespaceDAV, "prop").Child(d.namespace, d.itemDataPropName)
	if c.Kind == organizer.KindCalendar {
		return s.recurrenceConverter(c, body, data)
	}
	version := cmp.Or(data.Attr("version"), s.acceptedVCardVersion(), defaultVCardVersion)
	if !isSupportedVCardVersion(version) {
		return nil, newStatusError(http.StatusForbidden, "<card:supported-address-data/>")
	}
	return vCardConverter(version), nil
}

// recurrenceConverter implements expand and limit-recurrence-set (RFC 4791 §9.6.5 and §9.6.6). An
// item that cannot be expanded keeps its recurrence rule, so that the client still receives it.
func (s *requestState) recurrenceConverter(c organizer.Collection, body, data *davxml.Element) (itemConverter, error) {
	expand, limit := data.Child(davxml.NamespaceCalDAV, "expand"), data.Child(davxml.NamespaceCalDAV, "limit-recurrence-set")
	if expand == nil && limit == nil {
		return nil, nil
	}
	from, to, ok := parseTimeRange(cmp.Or(expand, limit))
	if !ok || to.Before(from) {
		return nil, newStatusError(http.StatusBadRequest, "")
	}
	work, loc := new(ical.ExpansionBudget), s.queryTimeZone(c, body)
	return func(calendar *contentline.Component) *contentline.Component {
		if expand == nil {
			return work.LimitRecurrenceSet(calendar, &s.timeZones, from, to, loc)
		}
		if expanded, ok := work.Expand(calendar, &s.timeZones, from, to, loc); ok {
			return expanded
		}
		return calendar
	}, nil
}

func isSupportedVCardVersion(version string) bool { return version == "3.0" || version == "4.0" }

// vCardConverter returns the conversion to a vCard version, or nil if version is empty.
func vCardConverter(version string) itemConverter {
	if version == "" {
		return nil
	}
	return func(card *contentline.Component) *contentline.Component { return vcard.Convert(card, version) }
}

// acceptedVCardVersion returns the supported vCard version that the Accept header prefers (RFC 6352
// §5.1.1), or "" if the header names none.
func (s *requestState) acceptedVCardVersion() (best string) {
	bestQuality := 0.0
	for entry := range strings.SplitSeq(strings.Join(s.Request.Header.Values("Accept"), ","), ",") {
		mediaType, params, _ := mime.ParseMediaType(entry)
		quality, _ := strconv.ParseFloat(cmp.Or(params["q"], "1"), 64)
		version := cmp.Or(params["version"], defaultVCardVersion)
		if (mediaType == "text/vcard" || mediaType == "text/x-vcard") && isSupportedVCardVersion(version) && quality > bestQuality {
			best, bestQuality = version, quality
		}
	}
	return best
}
