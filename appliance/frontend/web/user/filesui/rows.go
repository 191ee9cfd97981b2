package filesui

import (
	"html/template"
	"net/url"
	"strconv"
	"strings"

	"redhen/appliance/frontend/page"
)

// rows writes the lines of a list for files.html. Package template would take ten times as long for them as for all the rest of the page.
type rows struct {
	q     *page.Request
	icons map[string]string // by kind
	out   strings.Builder
	err   error
}

// markup is HTML of ours, with {} where a text goes: between elements, or in an attribute within double quotes.
// Only constants are of this type, so nothing that people wrote is.
type markup string

// add writes markup, with texts that stay text. Addresses are escaped as such before, and begin with a path of ours.
func (r *rows) add(m markup, texts ...string) {
	rest := string(m)
	for _, text := range texts {
		before, after, _ := strings.Cut(rest, "{}")
		r.out.WriteString(before)
		r.out.WriteString(template.HTMLEscapeString(text))
		rest = after
	}
	r.out.WriteString(rest)
}

// Entries returns lines that lead to their files, each with its menu.
func (r *rows) Entries(lines []line) (template.HTML, error) { return r.all(lines, r.entry) }

// Ticks returns lines with a box to tick.
func (r *rows) Ticks(lines []line) (template.HTML, error) { return r.all(lines, r.tick) }

func (r *rows) all(lines []line, write func(*line)) (template.HTML, error) {
	r.out.Reset()
	for i := range lines {
		if write(&lines[i]); i == 0 {
			r.out.Grow(r.out.Len() * len(lines)) // the others are about as long
		}
	}
	return template.HTML(r.out.String()), r.err
}

func (r *rows) entry(l *line) {
	if l.Keep != "" {
		r.add(`<li data-key="{}">`, l.URL)
	} else {
		r.add(`<li>`)
	}
	r.add("\n"+`<a class="file" href="{}">`, l.URL)
	r.face(l)
	r.add(`<span class="name"><bdi>{}</bdi>`, l.Shown)
	if l.Kind == "program" {
		r.add(` <span class="tag">{}</span>`, r.q.Say("files.program"))
	}
	if l.Where != "" {
		r.add(`</span><span class="soft"><bdi>{}</bdi></span></a>`, l.Where)
	} else {
		r.add(`</span><span class="soft">{}</span></a>`, l.sizeAndTime())
	}
	r.add("\n"+`<details class="menu"><summary aria-label="{}"><span aria-hidden="true">···</span></summary><div>`, r.q.Say("files.actions", "name", l.Shown))
	r.menu(l)
	r.add("</div></details></li>\n")
}

func (r *rows) menu(l *line) {
	works := r.q.OnlyShows == nil
	changes := works && !l.Fixed
	if changes {
		r.add(`<form method="post" action="{}?do=rename"><label>{}<input name="name" value="{}" autocomplete="off" dir="auto"></label><button class="quiet">{}</button></form>`,
			l.URL, r.q.Say("field.name"), l.Name, r.q.Say("files.rename"))
	}
	if changes && l.Folder != "" {
		r.link(l.Folder+"?pick="+strings.ReplaceAll(url.QueryEscape(l.Name), "+", "%20"), r.q.Say("files.move.to"))
	}
	if l.Dir {
		r.add(`<a class="button quiet" href="{}" download>{}</a>`, l.Zip, r.q.Say("files.zip"))
	} else {
		r.link(l.Get+"?save", r.q.Say("files.download"))
	}
	if works && l.Show != "" {
		r.link(l.Show, r.q.Say("show.title"))
	}
	if works && l.Site != "" {
		r.link(l.Site, r.q.Say("sites.folder"))
	}
	if works && l.Keep != "" {
		r.add(`<form method="post" action="{}"><button class="quiet">{}</button></form>`, l.Keep, r.q.Say("album.keep"))
	}
	if changes {
		r.add(`<form method="post" action="{}"><button class="quiet remove">{}</button></form>`, l.removal(), r.q.Say("files.remove"))
	}
}

func (r *rows) link(to, text string) { r.add(`<a class="button quiet" href="{}">{}</a>`, to, text) }

func (r *rows) tick(l *line) {
	r.add(`<li><label class="file pick"><input type="checkbox" name="pick" value="{}"`, l.Name)
	if l.Picked {
		r.add(` checked`)
	}
	r.add(`>`)
	r.face(l)
	r.add(`<span class="name"><bdi>{}</bdi></span><span class="soft">{}</span></label></li>`+"\n", l.Shown, l.sizeAndTime())
}

// face writes what the template of that name does.
func (r *rows) face(l *line) {
	icon, drawn := r.icons[l.Kind]
	if !drawn && r.err == nil {
		icon, r.err = r.q.Part("files", "icon-kind", l.Kind)
		r.icons[l.Kind] = icon
	}
	r.add(`<span class="face">`)
	r.out.WriteString(icon)
	if l.Small != "" {
		r.add(`<img src="{}" alt="" loading="lazy" decoding="async" width="40" height="40">`, l.Small)
	}
	r.add(`</span>`)
}

func (l *line) sizeAndTime() string {
	if l.Size != "" && l.When != "" {
		return l.Size + " · " + l.When
	}
	return l.Size + l.When
}

// removal is the address that removes it, and leads back to its page of the list.
func (l *line) removal() string {
	if l.Page == 0 {
		return l.URL + "?do=remove"
	}
	return l.URL + "?do=remove&page=" + strconv.Itoa(l.Page)
}
