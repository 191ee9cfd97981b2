package contentline

import (
	"bytes"
	"slices"
	"strings"
)

// readProps returns the lines of a file, unfolded and in UTF-8.
func readProps(file []byte, maxLines int) ([]Prop, error) {
	var props []Prop
	for s := (scanner{rest: narrow(file)}); len(s.rest) > 0; {
		if len(props) >= maxLines {
			return nil, ErrTooLong
		}
		if l, ok := split(s.unfolded()); ok {
			props = append(props, s.finish(l))
		}
	}
	toUTF8(props)
	return props, nil
}

// A scanner takes lines off a file. It unfolds bytes, not letters: programs fold in the middle of one.
type scanner struct{ rest []byte }

// next takes one line. CR CR LF is what a CRLF becomes that Windows converts once more.
func (s *scanner) next() []byte {
	end := bytes.IndexAny(s.rest, "\r\n")
	if end < 0 {
		end = len(s.rest)
	}
	line, rest := s.rest[:end], s.rest[end:]
	for _, e := range []string{"\r\r\n", "\r\n", "\n", "\r"} {
		if after, ok := bytes.CutPrefix(rest, []byte(e)); ok {
			rest = after
			break
		}
	}
	if begins(line, "END:VC") { // files joined without a line end
		if at := bytes.Index(line, []byte("BEGIN:")); at > 0 {
			line, rest = line[:at], s.rest[at:]
		}
	}
	s.rest = rest
	return bytes.TrimSuffix(bytes.TrimPrefix(line, []byte(mark)), []byte(mark))
}

// unfolded takes a line with all that go on with it.
func (s *scanner) unfolded() string {
	s.rest = bytes.TrimLeft(s.rest, " \t\r\n")
	line := slices.Clip(s.next())
	head, _ := split(string(line))
	for soft := printable(head); ; {
		ahead := scanner{bytes.TrimLeft(s.rest, "\r\n")}
		gap := len(ahead.rest) < len(s.rest)
		switch more := ahead.next(); {
		case len(more) == 0 || head.Name == "END" || gap && begins(bytes.TrimSpace(more), "BEGIN:V"):
			return string(line)
		case soft && broken(line) && !begins(more, "END:V") && !(gap && isProp(more)):
			line = append(line[:bytes.LastIndexByte(line, '=')], more...)
		case more[0] == ' ' || more[0] == '\t':
			line = append(line, more[1:]...)
		default:
			return string(line)
		}
		if *s = ahead; head.Name == "" && len(line) < maxHead { // it was folded before its colon
			head, _ = split(string(line))
			soft = printable(head)
		}
	}
}

// maxHead is how far behind its beginning a line's encoding is looked for.
const maxHead = 300

func begins(line []byte, with string) bool {
	return len(line) >= len(with) && strings.EqualFold(string(line[:len(with)]), with)
}

// broken reports whether a line of QUOTED-PRINTABLE says that it goes on; space may follow that (RFC 2045 §6.7).
func broken(line []byte) bool {
	return bytes.HasSuffix(bytes.TrimRight(line[max(len(line)-width, 0):], " \t"), []byte("="))
}

func isProp(line []byte) bool {
	_, ok := split(string(line))
	return ok
}

// finish adds to a text or a picture the lines behind it that a careless program has not indented.
func (s *scanner) finish(l Prop) Prop {
	between := `\n`
	if Base64(l) {
		between = ""
	} else if !slices.Contains([]string{"DESCRIPTION", "NOTE", "SUMMARY", "LOCATION"}, l.Name) {
		return l
	}
	var all strings.Builder
	for ahead := *s; len(ahead.rest) > 0; *s = ahead {
		more := ahead.unfolded()
		if _, ok := split(more); ok || more == "" {
			break
		}
		all.WriteString(between + more)
	}
	l.Value += all.String()
	return l
}

// split takes a line apart; false when it is none of these formats.
func split(line string) (l Prop, ok bool) {
	end := strings.IndexAny(line, ";:")
	if end < 0 {
		return l, false
	}
	colon := end + unquoted(line[end:], ':')
	group, name, grouped := strings.Cut(strings.TrimRight(line[:end], " "), ".")
	if !grouped {
		group, name = "", group
	}
	if colon == len(line) || !IsName(name) || grouped && !IsName(group) {
		return l, false
	}
	return Prop{Group: group, Name: strings.ToUpper(name), Params: line[end:colon], Value: line[colon+1:]}, true
}

// IsName reports whether a line or a parameter can be called so.
func IsName(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' || r == '_')
	})
}
