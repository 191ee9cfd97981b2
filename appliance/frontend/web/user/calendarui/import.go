package calendarui

import (
	"cmp"
	"errors"
	"io"
	"mime/multipart"
	"time"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// maxName bounds the name of a collection in a form, in bytes.
const maxName = 1024

// bring is the form: where there are several calendars or address books, one can be chosen.
type bring struct{ Calendars, Books []choice }

type choice struct{ Name, Title string }

// result is what became of a file, in words.
type result struct {
	Head          string
	Lines         []string
	Trouble       string // why it broke off
	Failed        int
	Unread        []unread
	More          int // that are not named
	Events, Cards bool
}

type unread struct{ Name, Why string }

func (q *request) importPage() error { return q.showImport(q.NewForm()) }

func (q *request) showImport(f *page.Form) (err error) {
	var b bring
	if b.Calendars, err = q.choices(organizer.Calendar); err != nil {
		return err
	}
	if b.Books, err = q.choices(organizer.Book); err != nil {
		return err
	}
	return q.Show("import", page.Page{Title: q.Say("import.title"), Tab: "files", Style: style, Form: f, Body: b})
}

func (q *request) choices(kind organizer.Kind) (list []choice, err error) {
	all, err := q.collections(kind)
	if len(all) < 2 {
		return nil, err
	}
	for _, c := range all {
		list = append(list, choice{c.Name, q.called(c.Title)})
	}
	return list, nil
}

// sent reads the form up to its file, which is its last field; nil when none was chosen.
func (q *request) sent() (file *multipart.Part, f *page.Form, err error) {
	f = q.NewForm()
	parts, err := q.R.MultipartReader()
	if err != nil {
		return nil, f, nil
	}
	for range 3 {
		part, err := parts.NextPart()
		switch {
		case errors.Is(err, io.EOF):
			return nil, f, nil
		case err != nil:
			return nil, f, errors.Join(space.ErrCut, err)
		case part.FileName() != "":
			return part, f, nil
		}
		value, _ := io.ReadAll(io.LimitReader(part, maxName)) // what is wrong shows at the next part
		f.Values[part.FormName()] = string(value)
	}
	return nil, f, nil
}

func (q *request) bringIn() error {
	file, f, err := q.sent()
	if err != nil {
		return err
	}
	if file == nil {
		f.Wrong("export", "need.export")
		return q.showImport(f)
	}
	r, err := q.Organizer.Import(q.R.Context(), q.files, file, organizer.Into{Calendar: f.Values["calendar"], Book: f.Values["book"]})
	if cause, ok := errors.AsType[organizer.Cause](err); ok && r.Events+r.Cards == 0 {
		f.Errors["export"] = q.why(cause) + " " + q.instead(cause)
		return q.showImport(f)
	}
	if err != nil && r.Came+r.Changed == 0 {
		return err
	}
	told := q.tell(r)
	if err != nil {
		told.Trouble = q.Why(err)
	}
	q.Redirect("/import/" + q.Shelf.Put(q.Who.Account, told, time.Hour))
	return nil
}

func (q *request) resultPage() error {
	r, ok := page.Take[result](q.Shelf, q.Who.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/import")
		return nil
	}
	return q.Show("imported", page.Page{Title: q.Say("import.title"), Tab: "files", Style: style, Body: r})
}

func (q *request) tell(r organizer.Result) result {
	told := result{Head: q.head(r), Failed: r.Failed, More: r.Failed - len(r.Unread), Events: r.Events > 0, Cards: r.Cards > 0}
	if r.Came != r.Events+r.Cards {
		for _, c := range []struct {
			key string
			n   int
		}{{"import.came", r.Came}, {"import.already", r.Already}, {"import.changed", r.Changed}} {
			if c.n > 0 {
				told.Lines = append(told.Lines, q.Say(c.key, "n", c.n))
			}
		}
	}
	if len(r.Titles) > 1 {
		var titles []string
		for _, t := range r.Titles {
			titles = append(titles, q.Say("import.named", "name", q.called(t)))
		}
		told.Lines = append(told.Lines, q.Say("import.into", "names", q.Words.List(titles)))
	}
	switch {
	case r.Kept == 1 && len(q.Circle.Roster().Houses()) == 1:
		told.Lines = append(told.Lines, q.Say("kept.here"))
	case r.Kept > 0:
		told.Lines = append(told.Lines, q.Say("kept", "n", r.Kept))
	}
	for _, u := range r.Unread {
		told.Unread = append(told.Unread, unread{cmp.Or(u.Name, q.Say("agenda.untitled")), q.why(u.Cause)})
	}
	return told
}

func (q *request) head(r organizer.Result) string {
	switch {
	case r.Events > 0 && r.Cards > 0:
		return q.Say("import.both", "events", q.Words.Count(r.Events, "event"), "cards", q.Words.Count(r.Cards, "contact"))
	case r.Events > 0:
		return q.Say("import.events", "n", r.Events)
	case r.Cards > 0:
		return q.Say("import.cards", "n", r.Cards)
	}
	return q.Say("import.nothing")
}

// instead is the one thing to do about a file that is refused.
func (q *request) instead(c organizer.Cause) string {
	if c == organizer.TooLarge {
		return q.Say("import.smaller", "most", q.Words.Bytes(organizer.MaxImport))
	}
	return q.Say("import.instead")
}

// why says what is wrong with a file, or with one entry.
func (q *request) why(c organizer.Cause) string {
	return q.Say(cmp.Or(map[organizer.Cause]string{
		organizer.Empty:    "import.why.empty",
		organizer.Table:    "import.why.table",
		organizer.Damaged:  "import.why.damaged",
		organizer.TooLarge: "import.why.large",
		organizer.CutShort: "import.why.cut",
		organizer.BadDate:  "import.why.date",
	}[c], "import.why.other"))
}
