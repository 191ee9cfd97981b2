package contentline

import (
	"bytes"
	"slices"
	"strings"
)

// readProps returns the content lines of a file, unfolded and converted to UTF-8.
func readProps(file []byte, maxLines int) ([]Property, error) {
	var props []Property
	for s := (lineScanner{unreadInput: toASCIICompatible(file)}); len(s.unreadInput) > 0; {
		if len(props) >= maxLines {
			return nil, ErrTooManyLines
		}
		if l, ok := parseLine(s.nextUnfoldedLine()); ok {
			props = append(props, s.appendUnindentedLines(l))
		}
	}
	toUTF8(props)
	return props, nil
}

// lineScanner reads lines from a file. It unfolds bytes rather than characters, because some
// programs fold in the middle of a character.
type lineScanner struct{ unreadInput []byte }

// nextRawLine returns the next physical line. It accepts CR CR LF, which results when Windows
// converts CRLF a second time.
func (s *lineScanner) nextRawLine() []byte {
	end := bytes.IndexAny(s.unreadInput, "\r\n")
	if end < 0 {
		end = len(s.unreadInput)
	}
	line, rest := s.unreadInput[:end], s.unreadInput[end:]
	for _, e := range []string{"\r\r\n", "\r\n", "\n", "\r"} {
		if after, ok := bytes.CutPrefix(rest, []byte(e)); ok {
			rest = after
			break
		}
	}
	if hasPrefixFold(line, "END:VC") { // in concatenated files, the next BEGIN may be on the same line
		if at := bytes.Index(line, []byte("BEGIN:")); at > 0 {
			line, rest = line[:at], s.unreadInput[at:]
		}
	}
	s.unreadInput = rest
	return bytes.TrimSuffix(bytes.TrimPrefix(line, []byte(byteOrderMark)), []byte(byteOrderMark))
}

// nextUnfoldedLine returns the next line joined with all of its continuation lines.
func (s *lineScanner) nextUnfoldedLine() string {
	s.unreadInput = bytes.TrimLeft(s.unreadInput, " \t\r\n")
	line := slices.Clip(s.nextRawLine())
	// Samsung breaks a long label with soft line breaks before the colon.
	for len(line) < 4*maxLineHeaderBytes && len(s.unreadInput) > 0 && hasSoftLineBreak(line) && bytes.Contains(line, []byte("X-CUSTOM(")) && !bytes.Contains(line, []byte(":")) {
		line = slices.Concat(line[:bytes.LastIndexByte(line, '=')], bytes.TrimLeft(s.nextRawLine(), " "))
	}
	head, _ := parseLine(string(line))
	for soft := isQuotedPrintable(head); ; {
		ahead := lineScanner{bytes.TrimLeft(s.unreadInput, "\r\n")}
		gap := len(ahead.unreadInput) < len(s.unreadInput)
		switch more := ahead.nextRawLine(); {
		case len(more) == 0 || head.Name == "END" || gap && hasPrefixFold(bytes.TrimSpace(more), "BEGIN:V"):
			return string(line)
		case soft && hasSoftLineBreak(line) && !hasPrefixFold(more, "END:V") && !(gap && isContentLine(more)):
			line = append(line[:bytes.LastIndexByte(line, '=')], more...)
		case more[0] == ' ' || more[0] == '\t':
			line = append(line, more[1:]...)
		default:
			return string(line)
		}
		if *s = ahead; head.Name == "" && len(line) < maxLineHeaderBytes { // parse again, because the line was folded before the colon that ends its name and parameters
			head, _ = parseLine(string(line))
			soft = isQuotedPrintable(head)
		}
	}
}

// maxLineHeaderBytes limits how far into a line the scanner looks for its encoding parameter.
const maxLineHeaderBytes = 300

func hasPrefixFold(line []byte, prefix string) bool {
	return len(line) >= len(prefix) && strings.EqualFold(string(line[:len(prefix)]), prefix)
}

// hasSoftLineBreak reports whether a QUOTED-PRINTABLE line ends with a soft line break. White space
// may follow the break (RFC 2045 §6.7).
func hasSoftLineBreak(line []byte) bool {
	return bytes.HasSuffix(bytes.TrimRight(line[max(len(line)-maxLineBytes, 0):], " \t"), []byte("="))
}

func isContentLine(line []byte) bool {
	_, ok := parseLine(string(line))
	return ok
}

// appendUnindentedLines appends to a text or base64 value the continuation lines that a
// nonconforming program did not indent.
func (s *lineScanner) appendUnindentedLines(l Property) Property {
	separator := `\n`
	if IsBase64(l) {
		separator = ""
	} else if !slices.Contains([]string{"DESCRIPTION", "NOTE", "SUMMARY", "LOCATION"}, l.Name) {
		return l
	}
	var all strings.Builder
	for ahead := *s; len(ahead.unreadInput) > 0; *s = ahead {
		more := ahead.nextUnfoldedLine()
		if _, ok := parseLine(more); ok || more == "" {
			break
		}
		all.WriteString(separator + more)
	}
	l.Value += all.String()
	return l
}

// parseLine parses a content line. It returns false if the line does not have the syntax of
// iCalendar or vCard.
func parseLine(line string) (l Property, ok bool) {
	end := strings.IndexAny(line, ";:")
	if end < 0 {
		return l, false
	}
	colon := end + indexOutsideQuotes(line[end:], ':')
	group, name, grouped := strings.Cut(strings.TrimRight(line[:end], " "), ".")
	if !grouped {
		group, name = "", group
	}
	if colon == len(line) || !IsValidName(name) || grouped && !IsValidName(group) {
		return l, false
	}
	if params, value, ok := repairZoneParam(line[end:colon], line[colon+1:]); ok {
		return Property{Group: group, Name: strings.ToUpper(name), RawParams: params, Value: value}, true
	}
	return Property{Group: group, Name: strings.ToUpper(name), RawParams: line[end:colon], Value: line[colon+1:]}, true
}

// repairZoneParam adds the missing quotes in a line such as "DTSTART;TZID=UTC+01:00:20260101T100000",
// which has been split at the colon in the zone name. It returns false for other lines.
func repairZoneParam(params, value string) (newParams, newValue string, ok bool) {
	before, zone, hasZone := strings.Cut(params, ";TZID=")
	if !hasZone || len(value) < 3 || !slices.Contains([]string{"00", "30", "45"}, value[:2]) || !strings.ContainsAny(value[2:3], ":) ") {
		return "", "", false
	}
	colon := strings.LastIndexByte(value, ':')
	if colon < 0 || strings.ContainsAny(zone, `;"`) || strings.Contains(value, `"`) {
		return "", "", false
	}
	return before + `;TZID="` + zone + ":" + strings.ReplaceAll(value[:colon], `\`, "") + `"`, value[colon+1:], true
}

// IsValidName reports whether s is a valid name for a property or a parameter.
func IsValidName(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' || r == '_')
	})
}
