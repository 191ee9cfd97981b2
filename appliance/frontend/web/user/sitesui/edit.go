package sitesui

import (
	"cmp"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/catalog"
)

// maxSlug bounds the part of a page's address that follows from its heading, in bytes.
const maxSlug = 48

// editBody is one file as text.
type editBody struct {
	about
	Page, Post, Text string
	// Base stands for the text that the maker began with; it is empty for a page that was not there.
	Base string
	// Key is that under which a browser keeps what is typed, and Saved one that it may forget.
	Key, Saved         string
	Markdown, Pictures bool
	Out                bool // nobody is logged in
	Clash              bool // somebody else was faster, and wrote Theirs
	Theirs             string
}

// editor describes the form for a file. It reads nothing: who is not logged in gets it, too.
func (q *request) editor(file, text, base string) editBody {
	name := q.R.PathValue("site")
	b := editBody{
		Page: q.pageName(file), Post: "/site/" + url.PathEscape(name) + "/edit?file=" + url.QueryEscape(file), Text: text, Base: base,
		Markdown: isMarkdown(file), Pictures: isPage(file), Out: q.Who.Account == "", Key: q.typedKey(file), Saved: q.justSaved(),
	}
	b.Name, b.Title, b.URL = name, name, "/site/"+url.PathEscape(name)
	return b
}

func (q *request) typedKey(file string) string {
	if q.Who.Account == "" {
		return ""
	}
	return string(q.Who.Account) + " " + q.R.PathValue("site") + "/" + file
}

// justSaved is the key of the text that was saved on the way to this page.
func (q *request) justSaved() string {
	if file := q.R.URL.Query().Get("saved"); file != "" {
		return q.typedKey(file)
	}
	return ""
}

// editPage shows a file, or the beginning of a new page. Nothing is written before it is saved.
func (q *inside) editPage() error {
	asked := q.R.URL.Query()
	if heading := sharedspace.FitTitle(asked.Get("heading")); heading != "" {
		return q.beginPage(heading, asked.Has("news"))
	}
	file, err := cleanFile(asked.Get("file"))
	if err != nil {
		return err
	}
	t, err := q.read(file)
	switch {
	case errors.Is(err, errNoText):
		q.Tell(q.home()+"/pages", page.Note{Bad: true, Text: q.Say("sites.page.large", "most", q.Words.Bytes(maxText))})
		return nil
	case err != nil:
		return err
	}
	return q.showEditor(q.NewForm(), q.editor(file, t.text, t.base()))
}

func (q *inside) showEditor(f *page.Form, b editBody) error {
	b.about = q.about()
	return q.show("site-edit", b.Page, f, b)
}

// beginPage shows a page with nothing but its heading, under a name that is free.
func (q *inside) beginPage(heading string, news bool) error {
	slug := strings.Join(translit.Words(heading), "-")
	first := cmp.Or(strings.TrimRight(slug[:min(len(slug), maxSlug)], "-"), "page")
	if news {
		first = q.newsIn() + q.Now().Format(time.DateOnly) + "-" + first
	}
	name := first
	for n := 2; ; n++ {
		taken, err := q.taken(name)
		if err != nil {
			return err
		}
		if !taken {
			return q.showEditor(q.NewForm(), q.editor(name+".md", "# "+heading+"\n\n", ""))
		}
		name = first + "-" + strconv.Itoa(n)
	}
}

// newsIn is what stands before the names of dated pages: their folder in the site, or else a new one.
func (q *inside) newsIn() string {
	top, _ := q.top(q.R.Context()) // whoever goes on hears what is wrong
	for info, err := range q.fs.Find(q.R.Context(), top, catalog.Query{Endings: []string{".md"}}) {
		if _, undated := time.Parse(time.DateOnly, info.Name[:min(len(info.Name), len(time.DateOnly))]); err == nil && undated == nil {
			return strings.TrimSuffix(strings.TrimPrefix(info.Path, top+"/"), info.Name)
		}
	}
	return q.Say("sites.page.news.folder") + "/"
}

// taken reports whether an address of the site leads somewhere already.
func (q *inside) taken(name string) (bool, error) {
	top, err := q.top(q.R.Context())
	if err != nil {
		return false, err
	}
	for _, ending := range []string{".md", ".html", ".htm", ""} {
		if _, err := q.fs.Stat(q.R.Context(), top+"/"+name+ending); !errors.Is(err, space.ErrNotFound) {
			return true, err
		}
	}
	return false, nil
}

// save takes what was typed. Whatever stands in its way, the answer has the text again.
func (q *request) save() error {
	file, err := cleanFile(q.R.URL.Query().Get("file"))
	if err != nil {
		return err
	}
	most := maxTyped
	if q.Who.Account == "" { // anybody may send this
		most = maxText
	}
	p, err := q.parts(int64(most))
	if err != nil {
		return err
	}
	text, has := p.fields["text"]
	if !has || len(text) > most || !isText(file) {
		return page.ErrTooLarge
	}
	f, b := q.FormOf(p.fields), q.editor(file, plain(text), p.fields["base"])
	in, err := q.enter(q.R.PathValue("site"))
	switch {
	case b.Out:
		f.Error = q.Say("sites.out")
	case errors.Is(err, space.ErrNotFound):
		f.Error = q.Say("sites.unsaved") + " " + q.Say("sites.unsaved.gone")
	case err != nil:
		f.Error = q.Say("sites.unsaved") + " " + q.why(err)
	default:
		return in.keep(file, f, b, p)
	}
	return q.Show("site-edit", page.Page{Title: b.Page, Tab: "files", Form: f, Body: b, Style: style})
}

// keep puts a maker's text into the draft, with the picture that came along.
func (q *inside) keep(file string, f *page.Form, b editBody, p *parts) error {
	if len(b.Text) > maxText {
		f.Error = q.Say("sites.long", "most", q.Words.Bytes(maxText))
		return q.showEditor(f, b)
	}
	n, stay := page.Note{Text: q.Say("sites.saved")}, f.Get("what") == "picture"
	if p.first != nil && b.Pictures {
		stay = true
		b.Text, n = q.addPicture(p, file, b.Text)
	}
	a, err := q.write(file, b.Text, b.Base)
	if c, clashes := errors.AsType[*clash](err); clashes {
		f.Error, b.Clash, b.Theirs, b.Base = q.Say("sites.clash"), true, c.now.text, c.now.base()
		return q.showEditor(f, b)
	}
	if err != nil {
		f.Error = q.Say("sites.unsaved") + " " + q.why(err)
		return q.showEditor(f, b)
	}
	switch saved := "saved=" + url.QueryEscape(file); {
	case a.Beside:
		q.Tell(q.home()+"/pages", page.Note{Bad: true, Text: q.Say("sites.saved.beside", "name", a.Info.Name)})
	case stay:
		q.Tell(b.Post+"&"+saved, n)
	case f.Get("what") == "look":
		return q.look(file)
	default:
		if a.Kept == 1 && q.Sites.Circle.Apart() {
			n.Lines = []string{q.Say("kept", "n", 1)}
		}
		q.Tell(q.home()+"?"+saved, n)
	}
	return nil
}

// addPicture puts the picture of a form into the draft. It returns the text that shows it, and what is to be said once that is saved.
func (q *inside) addPicture(p *parts, file, text string) (string, page.Note) {
	pic, err := q.shrink(p.first)
	if err == nil {
		_, err = q.put(pic.file, pic.jpeg, space.PutOptions{IfNoneMatch: []string{"*"}})
	}
	switch {
	case errors.Is(err, thumbnail.ErrNone):
		return text, page.Note{Bad: true, Text: q.Say("sites.picture.none", "most", q.Words.Bytes(maxPicture))}
	case err != nil && !errors.Is(err, space.ErrPrecondition): // with that, it is there already
		return text, page.Note{Bad: true, Text: q.Say("sites.picture.not"), Lines: []string{q.why(err)}}
	}
	line, _ := strconv.Atoi(p.fields["at"]) // else at the end
	return pic.into(text, file, line, q.Say("sites.picture.word")), page.Note{Text: q.Say("sites.picture.done")}
}

// look leads to a page as it is in the draft; for another file, to the first page.
func (q *inside) look(file string) error {
	top, err := q.top(q.R.Context())
	if err != nil {
		return err
	}
	to := access.DraftPath(q.site.Name)
	if top != site.Next {
		to = access.Path(q.site.Name)
	}
	if isPage(file) && !isFront(file) {
		to += escaped(bare(file))
	}
	q.Redirect(to)
	return nil
}
