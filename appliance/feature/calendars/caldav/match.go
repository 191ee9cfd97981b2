package caldav

import (
	"slices"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/frontend/dav/davxml"
)

func supportedCollations() []string {
	return []string{"i;ascii-casemap", "i;octet", "i;unicode-casemap"}
}

// hasNameAttr reports whether the name attribute of e equals name, ignoring case.
func hasNameAttr(e *davxml.Element, name string) bool { return strings.EqualFold(e.Attr("name"), name) }

// evalFilterTests reports whether the conditions in the children of the filter element e are
// satisfied, calling passes to evaluate each one. By default, CalDAV requires all of them to pass
// and CardDAV requires any one. The "test" attribute overrides the default.
func evalFilterTests(e *davxml.Element, passes func(test *davxml.Element) bool) bool {
	if test := e.Attr("test"); len(e.Children) > 0 && (test == "anyof" || test == "" && e.Name.Space == davxml.NamespaceCardDAV) {
		return slices.ContainsFunc(e.Children, passes)
	}
	return !slices.ContainsFunc(e.Children, func(test *davxml.Element) bool { return !passes(test) })
}

// matchAny evaluates the filter element test against candidates, which are components, properties
// or parameters. It reports whether any candidate has the name that test asks for (isNamed) and
// satisfies test (matches). If test contains is-not-defined, it reports whether no candidate has
// that name.
func matchAny[T any](test *davxml.Element, candidates []T, isNamed func(T) bool, matches func(*davxml.Element, T) bool) bool {
	if test.Child(test.Name.Space, "is-not-defined") != nil {
		return !slices.ContainsFunc(candidates, isNamed)
	}
	return slices.ContainsFunc(candidates, func(x T) bool { return isNamed(x) && matches(test, x) })
}

// matchComponent evaluates a filter or comp-filter element against a component. It does not
// evaluate time ranges and treats them as satisfied.
func matchComponent(e *davxml.Element, p *contentline.Component) bool {
	return evalFilterTests(e, func(test *davxml.Element) bool {
		switch test.Name.Local {
		case "comp-filter":
			return matchAny(test, p.Children, func(inner *contentline.Component) bool { return hasNameAttr(test, inner.Name) }, matchComponent)
		case "prop-filter":
			return matchAny(test, p.Props, func(l contentline.Property) bool {
				return hasNameAttr(test, l.Name) || hasNameAttr(test, l.Group+"."+l.Name)
			}, matchProp)
		}
		return true
	})
}

func matchProp(e *davxml.Element, l contentline.Property) bool {
	return evalFilterTests(e, func(test *davxml.Element) bool {
		switch test.Name.Local {
		case "text-match":
			return matchText(test, l.Text())
		case "param-filter":
			return matchAny(test, l.Parameters(), func(p contentline.Param) bool { return hasNameAttr(test, p.Name) }, matchParam)
		}
		return true
	})
}

func matchParam(e *davxml.Element, p contentline.Param) bool {
	return evalFilterTests(e, func(test *davxml.Element) bool {
		return matchText(test, strings.Split(strings.ReplaceAll(p.Value, `"`, ""), ",")...)
	})
}

// matchText evaluates a text-match element against values, of which one must match. Only the
// collation i;octet is case-sensitive.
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
