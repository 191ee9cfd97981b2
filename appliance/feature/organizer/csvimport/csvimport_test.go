package csvimport

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/organizer/contentline"
)

// describe returns the doubts and the converted rows of a file, with "|" between lines.
func describe(file string) string {
	table, err := Parse([]byte(file), Options{Now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)})
	if err != nil {
		return err.Error()
	}
	text := fmt.Sprintf("ambiguous[%s] unknown%v|", table.AmbiguousDate, table.UnknownColumns)
	for row := range table.Rows() {
		if row.Component == nil {
			text += fmt.Sprintf("skipped %d|", row.Line)
		} else {
			text += strings.NewReplacer("\r\n ", "", "\r\n", "|").Replace(string(row.Component.Bytes()))
		}
		text += fmt.Sprint(row.BadDates, row.DamagedPhones, "|")
	}
	return text
}

// samples maps files to parts of their description.
var samples = map[string][]string{
	"sep=;\r\nVorname;Nachname;Stra\xdfe privat;Telefon gesch\xe4ftlich 2;Mobiltelefon;Geburtstag;Jahrestag\r\nJ\xf6rg;M\xfcller;Weg 1;=\"030 1\";4,9E+12;3.4.55;0.0.00": {
		"ambiguous[] unknown[]", "FN:Jörg Müller|N:Müller;Jörg;;;|TEL;TYPE=WORK:030 1|BDAY:1955-04-03|ADR;TYPE=HOME:;;Weg 1;;;;|END:VCARD|[] [4,9E+12]"},
	"First Name,Birthday,Labels,Phone 1 - Label,Phone 1 - Value,E-mail 1 - Label,E-mail 1 - Value\nAnn,--11-02,* myContacts ::: Club,Mobile,1 ::: 2,School,a@x": {
		"ambiguous[]", "CATEGORIES:Club|BDAY;X-APPLE-OMIT-YEAR=1604:1604-11-02|TEL;TYPE=CELL:1|TEL;TYPE=CELL:2|item1.EMAIL:a@x|item1.X-ABLABEL:School"},
	"Name,Given Name,Address 1 - Type,Address 1 - City,Organization 1 - Name,Shoe\nAnn Lee,Ann,* Work,Ely ::: Rye,Acme,38": {
		"unknown[Shoe]", "ORG:Acme|ADR;TYPE=WORK:;;;Ely;;;|ADR;TYPE=WORK:;;;Rye;;;"},
	"Display Name\tBirth Year\tBirth Month\tBirth Day\tNotes\nAnn\t1980\t4\t3\t\"a\nb\"":                                      {`NOTE:a\nb|BDAY:1980-04-03`},
	"Name,Phone\n\"Ann,1\nBo,2\nLee, Cy,3":                                                                                    {"skipped 2", "FN:Bo", "skipped 4"},
	"Subject,Start Date\nA,3/4/2031":                                                                                          {"ambiguous[3/4/2031]", "DTSTART;VALUE=DATE:20310304"},
	"Subject,Start Date\nA,3/4/2031\nB,13/4/2031\nC,31/2/2031":                                                                {"ambiguous[]", "DTSTART;VALUE=DATE:20310403", "skipped 4|[31/2/2031]"},
	"Subject,Start Date,End Date,End Time,All day event\nA,3/14/2031,3/16/2031,12:00:00 AM,True\nB,3/20/2031,3/21/2031,,True": {"DTEND;VALUE=DATE:20310316", "DTEND;VALUE=DATE:20310322"},
	"Agenda\n\nObjet;Début;Début;Fin;Fin\nA;14/3/2031;22:00;14/3/2031;23:00":                                                  {"DTSTART:20310314T220000|DTEND:20310314T230000"},
	"Subject,Date,Time,End Time,Reminder on/off,Reminder Time\nA,2031-03-14,22:00,1:00,True,21:45":                            {"DTEND:20310315T010000", "TRIGGER:-PT15M"},
	"Subject,Due Date,Date Completed\nTax,3/14/2031,3/13/2031":                                                                {"BEGIN:VTODO|SUMMARY:Tax|DUE;VALUE=DATE:20310314|STATUS:COMPLETED"},
	"BEGIN:VCARD\nNOTE:Send\n ,name,phone\nEND:VCARD":                                                                         {ErrNoHeader.Error()},
}

func TestRows_ConvertExports(t *testing.T) {
	for file, parts := range samples {
		for _, want := range parts {
			if got := describe(file); !strings.Contains(got, want) {
				t.Errorf("%q:\ngot  %s\nwant %s", file, got, want)
			}
		}
	}
}

func TestRows_ReadDateAndTimeSpellings(t *testing.T) {
	for _, cells := range []string{"3/14/31;6:00:00\u202fPM", "14.03.2031;18.00 Uhr", "14-Mar-31;6pm", "Friday, March 14th, 2031;6:00 p.m.", "14. März 2031;18h",
		"2031-03-14T18:00:00;", "2031-03-14T19:00:00+01:00;", "2031/3/14 0:00;1899-12-30 18:00", "20310314;1800", "47921;0,75", "47921.75;"} {
		if got := describe("Subject;Start Date;Start Time\nA;" + cells); !strings.Contains(got, "DTSTART:20310314T180000") {
			t.Errorf("%q: %s", cells, got)
		}
	}
}

// FuzzRows checks that no cell can add lines to the component of its row.
func FuzzRows(f *testing.F) {
	for file := range samples {
		f.Add([]byte(file))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		table, err := Parse(file, Options{})
		if err != nil {
			return
		}
		for row := range table.Rows() {
			if row.Component == nil {
				continue
			}
			if parts, _ := contentline.Parse(row.Component.Bytes(), 1<<20); len(parts) != 1 || len(parts[0].Props) != len(row.Component.Props) {
				t.Errorf("line %d became %q", row.Line, row.Component.Bytes())
			}
		}
	})
}

func TestRows_LimitTheSizeOfAContact(t *testing.T) {
	file := func(columns int) string {
		return "Name,Phone 1 - Label" + strings.Repeat(",Phone 1 - Value", columns) + "\nAnn," + strings.Repeat("x", 10_000) +
			strings.Repeat(",1"+strings.Repeat(":::2", 49), columns)
	}
	if got := describe(file(1)); strings.Count(got, "TEL:") != 50 || len(got) > 10_000 {
		t.Errorf("50 numbers with a long label gave %d numbers in %d bytes", strings.Count(got, "TEL:"), len(got))
	}
	if got := describe(file(30)); !strings.Contains(got, "skipped 2") {
		t.Errorf("a row with 1,500 numbers was not skipped: %.100s", got)
	}
}
