package dav

import (
	"errors"
	"strings"
)

// maxIfConditions is the maximum number of conditions in one If header.
const maxIfConditions = 256

// errInvalidIfHeader indicates a syntax error in an If header.
var errInvalidIfHeader = errors.New("dav: not a valid If header")

// ifHeader is a parsed If header (RFC 4918 §10.4). It is satisfied if any of its lists is
// satisfied.
type ifHeader []ifList

// ifList is a list of conditions. It is satisfied if all its conditions are satisfied.
type ifList struct {
	resourceURL string // URL that the list applies to; empty means the request URL
	conditions  []ifCondition
}

// ifCondition tests either a lock token or an entity tag, but never both.
type ifCondition struct {
	negated         bool
	lockToken, etag string
}

// parseIfHeader parses an If header. An empty header has no conditions.
func parseIfHeader(s string) (ifHeader, error) {
	var h ifHeader
	var resource string
	s = strings.TrimLeft(s, " \t")
	tagged := strings.HasPrefix(s, "<")
	for count := 0; s != ""; s = strings.TrimLeft(s, " \t") {
		var ok bool
		if s[0] == '<' && tagged {
			if resource, s, ok = cutEnclosed(s, '>'); !ok || resource == "" || !strings.HasPrefix(strings.TrimLeft(s, " \t"), "(") {
				return nil, errInvalidIfHeader
			}
			continue
		}
		list, rest, ok := parseIfList(s)
		if count += len(list.conditions); !ok || count > maxIfConditions {
			return nil, errInvalidIfHeader
		}
		list.resourceURL = resource
		h, s = append(h, list), rest
	}
	return h, nil
}

// parseIfList parses the production "(" 1*Condition ")".
func parseIfList(s string) (l ifList, rest string, ok bool) {
	if s[0] != '(' {
		return l, "", false
	}
	s = s[1:]
	for {
		s = strings.TrimLeft(s, " \t")
		if strings.HasPrefix(s, ")") {
			return l, s[1:], len(l.conditions) > 0
		}
		var c ifCondition
		if len(s) > 3 && strings.EqualFold(s[:3], "not") {
			c.negated, s = true, strings.TrimLeft(s[3:], " \t")
		}
		switch {
		case strings.HasPrefix(s, "<"):
			c.lockToken, s, ok = cutEnclosed(s, '>')
			ok = ok && c.lockToken != ""
		case strings.HasPrefix(s, "["):
			c.etag, s, ok = cutEnclosed(s, ']')
			ok = ok && c.etag != ""
		default:
			ok = false
		}
		if !ok {
			return l, "", false
		}
		l.conditions = append(l.conditions, c)
	}
}

// cutEnclosed returns the text between the first byte of s and the next occurrence of end, and the
// remainder of s.
func cutEnclosed(s string, end byte) (inside, rest string, ok bool) {
	i := strings.IndexByte(s, end)
	if i < 0 {
		return "", "", false
	}
	return s[1:i], s[i+1:], true
}

// lockTokens returns the lock tokens that the header submits. A token counts as submitted wherever
// it appears (RFC 4918 §10.4.1).
func (h ifHeader) lockTokens() []string {
	var all []string
	for _, l := range h {
		for _, c := range l.conditions {
			if c.lockToken != "" {
				all = append(all, c.lockToken)
			}
		}
	}
	return all
}

// resourceState is the state of a resource against which conditions are evaluated.
type resourceState struct {
	etag       string // includes the quotes; empty if the file does not exist
	lockTokens []string
}

// isSatisfied reports whether the header is satisfied. The function state returns the state of a
// resource that the header names. An unknown resource has the zero state.
func (h ifHeader) isSatisfied(state func(resource string) (resourceState, error)) (bool, error) {
	if len(h) == 0 {
		return true, nil
	}
	for _, l := range h {
		s, err := state(l.resourceURL)
		if err != nil {
			return false, err
		}
		if l.isSatisfied(s) {
			return true, nil
		}
	}
	return false, nil
}

func (l ifList) isSatisfied(s resourceState) bool {
	for _, c := range l.conditions {
		met := c.etag != "" && c.etag == s.etag
		for _, t := range s.lockTokens {
			met = met || c.lockToken != "" && c.lockToken == t
		}
		if met == c.negated {
			return false
		}
	}
	return true
}
