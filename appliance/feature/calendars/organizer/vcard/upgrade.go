package vcard

import (
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// IsLegacyVersion reports whether a card has a vCard version that current clients do not accept.
func IsLegacyVersion(p *contentline.Component) bool {
	version := p.FirstProperty("VERSION").Text()
	return version != "3.0" && version != "4.0"
}

// Normalize rewrites a card into the form that clients require. The version becomes 3.0 unless it
// is 4.0, the VERSION line comes first, and the card has a name.
func Normalize(p *contentline.Component) {
	version := contentline.Property{Name: "VERSION", Value: p.FirstProperty("VERSION").Text()}
	if IsLegacyVersion(p) {
		version.Value = "3.0"
		p.Props = upgradeProperties(p)
	}
	p.Children = nil // drops the nested card of an AGENT
	p.Props = slices.Insert(slices.DeleteFunc(p.Props, func(l contentline.Property) bool { return l.Name == "VERSION" }), 0, version)
	if p.FirstProperty("FN").Text() == "" {
		p.SetProperty("FN", contentline.Escape(ParseCard(p).Name))
	}
	if p.FirstProperty("N").Name == "" && version.Value == "3.0" {
		p.SetProperty("N", ";;;;")
	}
}

// upgradeProperties converts the properties of a vCard 2.1 to vCard 3.0.
func upgradeProperties(card *contentline.Component) []contentline.Property {
	list := newPropertyList(card)
	for _, l := range card.Props {
		if l.Name == "X-ANDROID-CUSTOM" {
			list.add(convertAndroidCustom(upgradeProperty(l)))
		} else {
			list.add(upgradeProperty(l), androidLabel(l))
		}
	}
	return list.props
}

// upgradeProperty converts a vCard 2.1 property to vCard 3.0.
func upgradeProperty(l contentline.Property) contentline.Property {
	switch {
	case contentline.IsBase64(l):
		l.Value = strings.Join(strings.Fields(l.Value), "")
	case l.Name == "BDAY" && strings.HasPrefix(l.Value, "--"):
		l = dateToVersion3(l)
	case l.Name == "GEO":
		l.Value = strings.Replace(l.Value, ",", ";", 1)
	case slices.Contains([]string{"N", "ADR", "ORG"}, l.Name):
		fields := l.SplitValue(map[string]int{"N": 5, "ADR": 7}[l.Name])
		for i, f := range fields {
			fields[i] = contentline.Escape(f)
		}
		l.Value = strings.Join(fields, ";")
	case slices.Contains([]string{"FN", "NOTE", "TITLE", "ROLE", "LABEL"}, l.Name):
		l.Value = contentline.Escape(l.Text())
	}
	var params []contentline.Param
	for _, p := range l.Parameters() {
		if p, ok := upgradeParam(p); ok {
			params = append(params, p)
		}
	}
	return l.WithParams(params)
}

// upgradeParam converts a vCard 2.1 parameter to a named 3.0 parameter. It returns false for a
// parameter that 3.0 does not allow, such as Android's X-CUSTOM(…).
func upgradeParam(p contentline.Param) (contentline.Param, bool) {
	switch value := strings.ToUpper(strings.TrimSpace(p.Value)); {
	case (p.Name == "" || p.Name == "ENCODING") && (value == "BASE64" || value == "B"):
		return contentline.Param{Name: "ENCODING", Value: "b"}, true
	case p.Name == "ENCODING" || value == "8BIT" || value == "7BIT":
		return p, false
	case (p.Name == "" || p.Name == "VALUE") && value == "URL":
		return contentline.Param{Name: "VALUE", Value: "uri"}, true
	case (p.Name == "" || p.Name == "TYPE") && strings.HasPrefix(value, "X-") && !contentline.IsValidName(strings.ReplaceAll(value, ",", "")):
		return p, false
	case p.Name == "":
		return contentline.Param{Name: "TYPE", Value: strings.TrimSpace(p.Value)}, !strings.ContainsAny(value, `"()`)
	}
	return p, contentline.IsValidName(p.Name)
}

// PrepareImport returns the cards of an exported vCard file, normalized and each with a unique UID.
// It modifies its input. A card that has no UID, or has the UID of a different card, gets a UID
// derived from its content. Of two revisions of one card, the newer one is kept.
func PrepareImport(cards []*contentline.Component) (all []*contentline.Component) {
	indexByUID, nameByUID, hasSeveralNames := map[string]int{}, map[string]string{}, map[string]bool{}
	for _, p := range cards {
		Normalize(p)
		if p.FirstProperty("UID").Text() == "" {
			p.SetProperty("UID", p.ContentHash())
		}
		uid, name := p.FirstProperty("UID").Text(), p.FirstProperty("FN").Text()
		if other, ok := nameByUID[uid]; ok && other != name {
			hasSeveralNames[uid] = true
		}
		nameByUID[uid] = name
	}
	for _, p := range cards {
		i, taken := indexByUID[p.FirstProperty("UID").Text()]
		if taken && isRevisionOf(p, all[i], hasSeveralNames[p.FirstProperty("UID").Text()]) {
			if p.Timestamp("REV") > all[i].Timestamp("REV") {
				all[i] = p
			}
		} else if taken && all[i].ContentHash() != p.ContentHash() {
			p.SetProperty("UID", p.ContentHash())
			_, taken = indexByUID[p.FirstProperty("UID").Text()]
		}
		if !taken {
			indexByUID[p.FirstProperty("UID").Text()], all = len(all), append(all, p)
		}
	}
	return all
}

// isRevisionOf reports whether two cards with the same UID describe one contact at different times.
// Some programs give all cards the same UID, so the name or the given name must match, together
// with a phone number or an email address. The name suffices if no card with that UID has another.
func isRevisionOf(a, b *contentline.Component, uidHasSeveralNames bool) bool {
	x, y, given := ParseCard(a), ParseCard(b), a.FirstProperty("N").SplitValue(2)[1]
	methods := slices.Concat(y.Phones, y.Emails)
	sharesMethod := slices.ContainsFunc(methods[:min(len(methods), 20)], func(m ContactMethod) bool {
		return slices.Contains(x.Phones, m) || slices.Contains(x.Emails, m)
	})
	return a.Timestamp("REV") != b.Timestamp("REV") && (x.Name == y.Name && (sharesMethod || !uidHasSeveralNames) || sharesMethod && given != "" && given == b.FirstProperty("N").SplitValue(2)[1])
}
