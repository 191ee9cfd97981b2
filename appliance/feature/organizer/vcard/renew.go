package vcard

import (
	"slices"
	"strings"

	"redhen/appliance/feature/organizer/contentline"
)

// Old reports whether a card is of a version that today's apps do not take.
func Old(p *contentline.Part) bool {
	version := p.Get("VERSION").Text()
	return version != "3.0" && version != "4.0"
}

// Renew gives a card the form on which apps insist: version 3.0 unless it is 4.0, that line first, and a name.
func Renew(p *contentline.Part) {
	version := contentline.Prop{Name: "VERSION", Value: p.Get("VERSION").Text()}
	if Old(p) {
		version.Value = "3.0"
		for i, l := range p.Props {
			p.Props[i] = renewed(l)
		}
	}
	p.Parts = nil // the card of an AGENT
	p.Props = slices.Insert(slices.DeleteFunc(p.Props, func(l contentline.Prop) bool { return l.Name == "VERSION" }), 0, version)
	if p.Get("FN").Text() == "" {
		p.Set("FN", contentline.Escape(Read(p).Name))
	}
	if p.Get("N").Name == "" && version.Value == "3.0" {
		p.Set("N", ";;;;")
	}
}

// renewed returns a line of 2.1 as one of 3.0.
func renewed(l contentline.Prop) contentline.Prop {
	switch {
	case contentline.Base64(l):
		l.Value = strings.Join(strings.Fields(l.Value), "")
	case l.Name == "GEO":
		l.Value = strings.Replace(l.Value, ",", ";", 1)
	case slices.Contains([]string{"N", "ADR", "ORG"}, l.Name):
		fields := l.Fields(map[string]int{"N": 5, "ADR": 7}[l.Name])
		for i, f := range fields {
			fields[i] = contentline.Escape(f)
		}
		l.Value = strings.Join(fields, ";")
	case slices.Contains([]string{"FN", "NOTE", "TITLE", "ROLE", "LABEL"}, l.Name):
		l.Value = contentline.Escape(l.Text())
	}
	var params []contentline.Param
	for _, p := range l.Parameters() {
		if p, ok := renewedParam(p); ok {
			params = append(params, p)
		}
	}
	return l.With(params)
}

// renewedParam gives a parameter its name; false for one that 3.0 cannot have, such as Android's X-CUSTOM(…).
func renewedParam(p contentline.Param) (contentline.Param, bool) {
	switch value := strings.ToUpper(strings.TrimSpace(p.Value)); {
	case (p.Name == "" || p.Name == "ENCODING") && (value == "BASE64" || value == "B"):
		return contentline.Param{Name: "ENCODING", Value: "b"}, true
	case p.Name == "ENCODING" || value == "8BIT" || value == "7BIT":
		return p, false
	case (p.Name == "" || p.Name == "VALUE") && value == "URL":
		return contentline.Param{Name: "VALUE", Value: "uri"}, true
	case p.Name == "":
		return contentline.Param{Name: "TYPE", Value: strings.TrimSpace(p.Value)}, !strings.ContainsAny(value, `"()`)
	}
	return p, contentline.IsName(p.Name)
}

// Replaces reports whether a card has news for another of the same UID: it says something else,
// and the other was not changed later.
func Replaces(came, here *contentline.Part) bool {
	changed := func(p *contentline.Part) string {
		return strings.NewReplacer("-", "", ":", "").Replace(p.Get("REV").Text())
	}
	return came.Sum() != here.Sum() && changed(came) >= changed(here)
}

// Split returns the cards of an export, renewed, each with a UID of its own; it changes them. A card without
// one gets one that follows from what it says, and so does one that has the UID of another card.
func Split(cards []*contentline.Part) (all []*contentline.Part) {
	at := map[string]int{}
	for _, p := range cards {
		Renew(p)
		if p.Get("UID").Text() == "" {
			p.Set("UID", p.Sum())
		}
		i, taken := at[p.Get("UID").Text()]
		if taken && all[i].Sum() != p.Sum() {
			p.Set("UID", p.Sum())
			_, taken = at[p.Get("UID").Text()]
		}
		if !taken {
			at[p.Get("UID").Text()], all = len(all), append(all, p)
		}
	}
	return all
}
