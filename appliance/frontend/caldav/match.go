package caldav

import (
	"slices"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/frontend/davxml"
)

func collations() []string { return []string{"i;ascii-casemap", "i;octet", "i;unicode-casemap"} }

func named(e *davxml.Element, name string) bool { return strings.EqualFold(e.Attr("name"), name) }

// holds reports whether the tests in an element are met: all of them, but in CardDAV any unless it says otherwise.
func holds(e *davxml.Element, met func(test *davxml.Element) bool) bool {
	if test := e.Attr("test"); len(e.Children) > 0 && (test == "anyof" || test == "" && e.Name.Space == davxml.CardDAV) {
		return slices.ContainsFunc(e.Children, met)
	}
	return !slices.ContainsFunc(e.Children, func(test *davxml.Element) bool { return !met(test) })
}

// some reports whether one of those that a test names meets it, or there is none and the test wants that.
func some[T any](test *davxml.Element, all []T, is func(T) bool, meets func(*davxml.Element, T) bool) bool {
	if test.Child(test.Name.Space, "is-not-defined") != nil {
		return !slices.ContainsFunc(all, is)
	}
	return slices.ContainsFunc(all, func(x T) bool { return is(x) && meets(test, x) })
}

// matchPart tries a filter or a comp-filter on a part. Spans of time are not its matter: they are met.
func matchPart(e *davxml.Element, p *contentline.Part) bool {
	return holds(e, func(test *davxml.Element) bool {
		switch test.Name.Local {
		case "comp-filter":
			return some(test, p.Parts, func(inner *contentline.Part) bool { return named(test, inner.Name) }, matchPart)
		case "prop-filter":
			return some(test, p.Props, func(l contentline.Prop) bool { return named(test, l.Name) || named(test, l.Group+"."+l.Name) }, matchProp)
		}
		return true
	})
}

func matchProp(e *davxml.Element, l contentline.Prop) bool {
	return holds(e, func(test *davxml.Element) bool {
		switch test.Name.Local {
		case "text-match":
			return matchText(test, l.Text())
		case "param-filter":
			return some(test, l.Parameters(), func(p contentline.Param) bool { return named(test, p.Name) }, matchParam)
		}
		return true
	})
}

func matchParam(e *davxml.Element, p contentline.Param) bool {
	return holds(e, func(test *davxml.Element) bool {
		return matchText(test, strings.Split(strings.ReplaceAll(p.Value, `"`, ""), ",")...)
	})
}

// matchText tries a text-match on values, of which one is enough. Only i;octet tells capitals from small letters.
func matchText(e *davxml.Element, values ...string) bool {
	fold := func(s string) string { return cases.Fold().String(norm.NFC.String(s)) }
	if e.Attr("collation") == "i;octet" {
		fold = func(s string) string { return s }
	}
	match := strings.Contains
	switch e.Attr("match-type") {
	case "equals":
		match = func(s, wanted string) bool { return s == wanted }
	case "starts-with":
		match = strings.HasPrefix
	case "ends-with":
		match = strings.HasSuffix
	}
	wanted := fold(e.Text())
	return slices.ContainsFunc(values, func(s string) bool { return match(fold(s), wanted) }) != (e.Attr("negate-condition") == "yes")
}
