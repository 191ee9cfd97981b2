package contentline

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"
)

// roundTrip parses lines inside a VCARD and serializes them again. The result omits the BEGIN and
// END lines.
func roundTrip(t *testing.T, lines string) string {
	parts, err := Parse([]byte("BEGIN:VCARD\r\n"+lines+"\r\nEND:VCARD\r\n"), 100)
	if err != nil || len(parts) != 1 || parts[0].IsEndLineMissing {
		t.Fatalf("%q: %d parts, %v", lines, len(parts), err)
	}
	return strings.TrimSuffix(strings.TrimPrefix(string(parts[0].Bytes()), "BEGIN:VCARD\r\n"), "\r\nEND:VCARD\r\n")
}

func TestParse_AcceptsRealWorldVariants(t *testing.T) {
	for lines, want := range map[string]string{
		"fn:K\xc3\r\n \xb6ln":                                            "FN:Köln",
		"FN:a\n\n\tb\rN:c":                                               "FN:ab\r\nN:c",
		"F\r\n N;X=\"a:b;c\":d":                                          `FN;X="a:b;c":d`,
		"item1.tel;type=CELL:1\x00":                                      "item1.TEL;type=CELL:1",
		"NOTE:one\nand two\nN:c":                                         `NOTE:one\nand two` + "\r\nN:c",
		"PHOTO;BASE64:QU\nJD\n\nN:c":                                     "PHOTO;BASE64:QUJD\r\nN:c",
		"NOTE;QUOTED-PRINTABLE:a=0D=0A=\r\r\n b=3D=zz=":                  `NOTE:a\n b==zz`,
		"FN;CHARSET=windows-1251;ENCODING=QUOTED-PRINTABLE:=C0=ED=ED=E0": "FN:Анна",
		"NOTE;QUOTED-PRINTABLE:K=C3= \r\n=B6ln =E2=82= ":                 "NOTE:Köln ",
		"FN;CHARSET=SHIFT_JIS:\x95\x5c":                                  "FN:表",
		"FN;CHARSET=Windows-1252:Zoë":                                    "FN:Zoë",
		"FN:Ren\xe9\r\nORG:Müller":                                       "FN:René\r\nORG:Müller",
	} {
		if got := roundTrip(t, lines); got != want {
			t.Errorf("%q: got %q, want %q", lines, got, want)
		}
	}
}

func TestParse_MissingEndTruncatesOneComponent(t *testing.T) {
	parts, _ := Parse([]byte("BEGIN:VCARD\nFN:a\nBEGIN:VCARD\nAGENT:\nBEGIN:VCARD\nEND:VCARD\nEND:VCARDBEGIN:VCARD\nEND:VCARD"), 100)
	if len(parts) != 3 || !parts[0].IsEndLineMissing || parts[1].IsEndLineMissing || len(parts[1].Children) != 1 || parts[2].IsEndLineMissing {
		t.Errorf("got %+v", parts)
	}
}

func TestParse_EnforcesLineLimit(t *testing.T) {
	if _, err := Parse(bytes.Repeat([]byte("A:\n"), 101), 100); err != ErrTooManyLines {
		t.Errorf("got %v", err)
	}
}

func TestFields_ReversesEscape(t *testing.T) {
	const text = "a\\n;b,\nc"
	if l := (Property{Value: Escape(text) + `;C:\temp`}); strings.Join(l.SplitValue(3), "|") != text+`|C:\temp|` {
		t.Errorf("got %q", l.SplitValue(3))
	}
}

// FuzzWhatIsWrittenIsClean checks that any parsed input is written as valid UTF-8 lines that have
// no control characters and are not too long.
func FuzzWhatIsWrittenIsClean(f *testing.F) {
	f.Add([]byte("BEGIN:VCARD\nFN;CHARSET=x;QUOTED-PRINTABLE:=ff=00=\n" + strings.Repeat("ö", 90) + "\nEND:VCARD"))
	f.Add([]byte("\xff\xfeB\x00E\x00G\x00I\x00N\x00:\x00A\x00"))
	f.Add([]byte(strings.Repeat("BEGIN:A\nBEGIN:B;\"\nAGENT:\n", 20)))
	f.Fuzz(func(t *testing.T, file []byte) {
		parts, _ := Parse(file, 1000)
		for _, p := range parts {
			for line := range bytes.SplitSeq(p.Bytes(), []byte("\r\n")) {
				if len(line) > maxLineBytes || !utf8.Valid(line) || bytes.ContainsFunc(line, isControlChar) {
					t.Errorf("wrote %q", line)
				}
			}
		}
	})
}
