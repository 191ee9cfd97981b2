package csvimport

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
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

// The headings are those of the programs' exports. For Outlook and the French Thunderbird, see
// Roundcube's program/localization/fr_FR/csv2vcard.inc and Microsoft's "Create or edit .csv files
// to import into Outlook". Google's are those of its current and its older "Google CSV".
func TestRows_PutValuesIntoTheRightFields(t *testing.T) {
	const google = "Name,Address 1 - Formatted,Address 1 - Street,Address 1 - City,Address 1 - Postal Code,Address 1 - Country\nAnn,"
	for name, c := range map[string]struct{ file, want string }{
		"department alone": {"First Name,Company,Department\nAnn,,Sales", "|ORG:;Sales|END"},
		"two employers": {"Name,Organization 1 - Name,Organization 1 - Title,Organization 2 - Name,Organization 2 - Department\nAnn,Acme,Cook,Zoo,Apes",
			"|ORG:Acme|TITLE:Cook|ORG:Zoo;Apes|END"},
		"two employers in one cell": {"First Name,Organization Name,Organization Department\nAnn,Acme ::: Zoo, ::: Apes", "|ORG:Acme|ORG:Zoo;Apes|END"},
		"job title":                 {"First Name,Title\nAnn,Managing Director", "|N:;Ann;;;|TITLE:Managing Director|"},
		"honorific":                 {"First Name,Title\nAnn,Prof. Dr.", "|N:;Ann;;Prof. Dr.;|END"},
		"Outlook's title":           {"First Name,Title,Job Title\nAnn,Captain,Pilot", "|N:;Ann;;Captain;|TITLE:Pilot|"},
		"no name":                   {"First Name,E-mail Address,E-mail 2 Address\n,a@x,b@x", "|FN:a@x|"},
		"Exchange address": {"First Name,E-mail Address,E-mail Display Name,E-mail 2 Address,E-mail 2 Display Name\nAnn,/o=Org/cn=a,Ann (a@x),/O=Org/cn=b,Ann",
			"|X-EXCHANGE-ADDRESS:/O=Org/cn=b|EMAIL:a@x|END"},
		"two columns named Ville": {"Prénom,Adresse privée,Ville,Code postal,Pays/Région (domicile),Adresse professionnelle,Ville,Code postal\nAnne,1 rue A,Paris,75001,France,2 rue B,Lyon,69001",
			"|ADR;TYPE=HOME:;;1 rue A;Paris;;75001;France|ADR;TYPE=WORK:;;2 rue B;Lyon;;69001;|END"},
		"address lines":          {"Name,Address 1,Address 2,City\nAnn,1 High St,Flat 2,Ely", `|ADR:;;1 High St\nFlat 2;Ely;;;|END`},
		"address without street": {google + "\"10115 Berlin\nDE\",,Berlin,10115,DE", "|ADR:;;;Berlin;;10115;DE|END"},
		"street named like city": {google + "\"Berliner Weg 1\nBerlin\",,Berlin,,", "|ADR:;;Berliner Weg 1;Berlin;;;|END"},
		"confidential event":     {"Subject,Start Date,Private,Sensitivity\nA,2031-03-14,False,Confidential", "|CLASS:PRIVATE|"},
		"range of times":         {"Subject,Date,Time\nA,2031-03-14,10:00-12:00", "|DTSTART:20310314T100000|DTEND:20310314T120000|"},
		"range past midnight":    {"Termin;Beginn\nA;14.3.2031 22:00 – 1:00 Uhr", "|DTSTART:20310314T220000|DTEND:20310315T010000|"},
		"UTC offset":             {"Subject,Start\nA,2031-03-14 10:00-05:00", "|DTSTART:20310314T150000Z|END"},
		"UTC offset in ISO 8601": {"Subject,Start\nA,2031-03-14T06:00-08:00", "|DTSTART:20310314T140000Z|END"},
		"range of days":          {"Termin;Datum\nA;3.-5. März 2031", "skipped 2|[3.-5. März 2031]"},
		"weekday like a month":   {"Objet;Début\nA;mardi 15/4/2031", "|DTSTART;VALUE=DATE:20310415|"},
	} {
		if got := describe(c.file); !strings.Contains(got, c.want) {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}
