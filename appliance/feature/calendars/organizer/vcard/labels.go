package vcard

import (
	"io"
	"mime/quotedprintable"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// Apple encloses the labels that its devices translate in these markers.
const (
	builtinLabelPrefix = "_$!<"
	builtinLabelSuffix = ">!$_"
)

func builtinLabel(name string) string { return builtinLabelPrefix + name + builtinLabelSuffix }

// groupLabels returns the X-ABLabel of each property group, keyed by the group's lower-case name.
// Apple, Google and DAVx5 all store custom labels in this way.
func groupLabels(card *contentline.Component) map[string]string {
	labels := map[string]string{}
	for _, l := range card.AllProperties("X-ABLABEL") {
		if l.Group != "" {
			labels[strings.ToLower(l.Group)] = strings.TrimSuffix(strings.TrimPrefix(l.Text(), builtinLabelPrefix), builtinLabelSuffix)
		}
	}
	return labels
}

// propertyList collects the properties of a converted card.
type propertyList struct {
	props      []contentline.Property
	usedGroups map[string]bool
	lastGroup  int
}

func newPropertyList(original *contentline.Component) *propertyList {
	list := &propertyList{usedGroups: map[string]bool{}}
	for _, l := range original.Props {
		list.usedGroups[strings.ToLower(l.Group)] = true
	}
	return list
}

// add appends a property and, unless label is empty, an X-ABLabel in the same group.
func (list *propertyList) add(l contentline.Property, label string) {
	if label == "" {
		list.props = append(list.props, l)
		return
	}
	for l.Group == "" {
		list.lastGroup++
		if name := "item" + strconv.Itoa(list.lastGroup); !list.usedGroups[name] {
			l.Group = name
		}
	}
	list.props = append(list.props, l, contentline.Property{Group: l.Group, Name: "X-ABLABEL", Value: contentline.Escape(label)})
}

// androidLabel returns the custom label of a phone number or an address. Android writes "X-Boat",
// and Samsung writes "X-CUSTOM(CHARSET=UTF-8,ENCODING=QUOTED-PRINTABLE,=42=6F=61=74)".
func androidLabel(l contentline.Property) string {
	if !slices.Contains([]string{"TEL", "EMAIL", "ADR", "URL"}, l.Name) {
		return ""
	}
	for param := range strings.SplitSeq(l.RawParams, ";") {
		param = strings.TrimPrefix(param, "TYPE=")
		if inner, ok := strings.CutPrefix(param, "X-CUSTOM("); ok {
			return decodeCustomLabel(strings.TrimSuffix(inner, ")"))
		}
		if label, ok := strings.CutPrefix(param, "X-"); ok && !strings.ContainsAny(label, "=,") && label != "INTERNET" {
			return label
		}
	}
	return ""
}

func decodeCustomLabel(text string) string {
	isEncoded := strings.Contains(text, "QUOTED-PRINTABLE,")
	for strings.HasPrefix(text, "CHARSET=") || strings.HasPrefix(text, "ENCODING=") {
		_, text, _ = strings.Cut(text, ",")
	}
	if decoded, err := io.ReadAll(quotedprintable.NewReader(strings.NewReader(text))); isEncoded && err == nil {
		text = strings.ToValidUTF8(string(decoded), "\ufffd")
	}
	return strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
}

// androidRelations maps the types of ContactsContract.CommonDataKinds.Relation to labels.
var androidRelations = map[string]string{
	"1": builtinLabel("Assistant"), "2": builtinLabel("Brother"), "3": builtinLabel("Child"), "4": builtinLabel("Partner"),
	"5": builtinLabel("Father"), "6": builtinLabel("Friend"), "7": builtinLabel("Manager"), "8": builtinLabel("Mother"),
	"9": builtinLabel("Parent"), "10": builtinLabel("Partner"), "11": "Referred by", "12": "Relative",
	"13": builtinLabel("Sister"), "14": builtinLabel("Spouse"),
}

// androidEvents maps the types of ContactsContract.CommonDataKinds.Event to labels.
var androidEvents = map[string]string{"1": builtinLabel("Anniversary"), "2": builtinLabel("Other"), "3": "Birthday"}

// convertAndroidCustom converts a nickname, date or relation in an X-ANDROID-CUSTOM property to the
// property and the label that CardDAV clients read. It returns other kinds unchanged.
func convertAndroidCustom(l contentline.Property) (_ contentline.Property, label string) {
	fields := l.SplitValue(4) // the MIME type, the value, its type and a custom label
	converted := contentline.Property{Value: contentline.Escape(fields[1])}
	switch strings.TrimPrefix(fields[0], "vnd.android.cursor.item/") {
	case "nickname":
		converted.Name = "NICKNAME"
	case "contact_event":
		converted.Name, label = "X-ABDATE", androidEvents[fields[2]]
		converted = dateToVersion3(converted)
	case "relation":
		converted.Name, label = "X-ABRELATEDNAMES", androidRelations[fields[2]]
	default:
		return l, ""
	}
	if label == "" {
		label = fields[3]
	}
	return converted, label
}
