package linksui

import (
	"cmp"
	"crypto/rand"
	"errors"
	"strconv"
	"time"
	"unicode/utf8"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// terms are the fields of a form that say what a link allows.
type terms struct {
	Form               *page.Form
	Ends               []option
	Guests             bool // it may take photos
	Asking             bool // and does so
	Send, Look, Places bool
	Locked             bool
	// Why says why the form cannot be sent just now.
	Why string
}

type option struct {
	Value, Text string
	Chosen      bool
}

// ends returns those to choose from, by their days.
func (v *view) ends(chosen string) (list []option) {
	for _, o := range [][2]string{
		{"1", "links.end.day"}, {"7", "links.end.week"}, {"30", "links.end.month"}, {"90", "links.end.season"}, {"365", "links.end.year"}, {"never", "links.end.never"},
	} {
		list = append(list, option{o[0], v.Say(o[1]), o[0] == chosen})
	}
	return list
}

func (v *view) termsOf(k sharelink.Link) terms {
	return terms{
		Ends:   append([]option{{"", v.Say("links.end.same"), true}}, v.ends("")...),
		Guests: k.TakesGuests(), Send: k.Send, Look: k.Look, Places: k.Places, Locked: len(k.Password) > 0, Why: v.obstacle(),
	}
}

// typed returns the fields as a form has them.
func (v *view) typed(f *page.Form) terms {
	return terms{
		Form: f, Ends: v.ends(cmp.Or(f.Get("end"), "30")), Why: v.obstacle(),
		Send: f.Get("send") != "", Look: f.Get("look") != "", Places: f.Get("places") != "",
	}
}

// minPassword is in letters. It stands behind a key, and guesses are few.
const minPassword = 4

// wished reads the fields, and notes in the form what is wrong with them.
func wished(f *page.Form) sharelink.Terms {
	t := sharelink.Terms{Send: f.Get("send") != "", Look: f.Get("look") != "", Places: f.Get("places") != "", Password: f.Get("password")}
	if days, err := strconv.Atoi(f.Get("end")); err == nil && days > 0 && days <= 3660 {
		t.For = time.Duration(days) * 24 * time.Hour
	} else if f.Get("end") == "never" {
		t.For = sharelink.Forever
	}
	if t.Password != "" && utf8.RuneCountInString(t.Password) < minPassword {
		f.Wrong("password", "links.password.short")
	}
	return t
}

// obstacle says why no link can be made or changed just now; empty if one can.
func (v *view) obstacle() string {
	switch err := v.Links.Ready(); {
	case err == nil:
		return ""
	case !errors.Is(err, space.ErrOldBox):
		return v.Say("links.apart")
	}
	if boxes, _ := v.OldBoxes(v.Request); len(boxes) > 0 {
		return v.Say("albums.old", "n", len(boxes), "boxes", v.Words.List(boxes))
	}
	return v.Say("albums.old.soon")
}

// blame notes in a form what stood in its way, and returns the errors for which it has no words.
func (v *view) blame(f *page.Form, err error) error {
	switch {
	case errors.Is(err, sharedspace.ErrTitle):
		f.Wrong("title", "links.ask.title.wrong")
	case errors.Is(err, sharelink.ErrNothing):
		f.Error = v.Say("links.nothing")
	case errors.Is(err, sharelink.ErrNoTime):
		f.Error = v.Say("links.no-time")
	case errors.Is(err, space.ErrOldBox), errors.Is(err, space.ErrNeedsHouse):
		f.Error = cmp.Or(v.obstacle(), v.Say("links.apart"))
	case errors.Is(err, space.ErrTooMany):
		f.Error = v.Say("links.too-many")
	default:
		return err
	}
	return nil
}

// newBody is the form for a new link.
type newBody struct {
	Title, Space, Path string
	Once               string
	Terms              terms
	Files              bool // there may be others than photos
	Home               bool // the circle has no name in the world
}

func (v *view) body(f *page.Form) newBody {
	return newBody{Once: cmp.Or(f.Get("once"), rand.Text()), Terms: v.typed(f), Home: v.Doors(v.Request).World == ""}
}

func (v *view) newPage() error {
	asked := v.R.URL.Query()
	return v.newForm(v.FormOf(map[string]string{"space": asked.Get("space"), "path": asked.Get("path"), "look": "on"}))
}

func (v *view) newForm(f *page.Form) error {
	k, thing, err := v.Links.Draft(v.R.Context(), v.Who.Account, f.Get("space"), "/"+f.Values["path"])
	if err != nil {
		return err
	}
	b := v.body(f)
	b.Title, b.Space, b.Path, b.Terms.Guests = collation.Shown(thing.Name), k.SpaceName, thing.Path, k.TakesGuests()
	b.Files = !k.TakesGuests() && (thing.Dir || !photometa.Is(thing.Name))
	return v.show("link-new", v.Say("links.make"), f, b)
}

func (v *view) make() error {
	f, err := v.Form()
	if err != nil {
		return err
	}
	return v.made(f, v.newForm, func() (string, error) { return f.Get("space"), nil })
}

// made makes the link of a form in the space that where gives, or shows the form again.
func (v *view) made(f *page.Form, again func(*page.Form) error, where func() (string, error)) error {
	w := sharelink.Wish{Terms: wished(f), Path: "/" + f.Values["path"], Once: f.Get("once")}
	if f.Failed() {
		return again(f)
	}
	var k sharelink.Link
	var err error
	if w.Space, err = where(); err == nil {
		k, err = v.Links.Make(v.R.Context(), v.Who.Account, w)
	}
	if err == nil {
		v.Tell(urlOf(k.Hash), page.Note{Text: v.Say("links.made")})
		return nil
	}
	if err := v.blame(f, err); err != nil {
		return err
	}
	return again(f)
}

func (v *view) askPage() error {
	return v.askForm(v.FormOf(map[string]string{"space": v.R.URL.Query().Get("space")}))
}

func (v *view) askForm(f *page.Form) error {
	albums, err := v.Albums.Of(v.Who.Account)
	if err != nil {
		return err
	}
	b := v.body(f)
	b.Terms.Asking = true
	for _, a := range albums {
		if a.May == circlestate.Care && !a.Listed && a.Name == f.Get("space") {
			b.Title, b.Space = a.Title, a.Name
		}
	}
	return v.show("link-ask", v.Say("links.ask"), f, b)
}

// ask makes a link that takes photos, and an album for them unless the form names one.
func (v *view) ask() error {
	f, err := v.Form()
	if err != nil {
		return err
	}
	f.Values["send"], f.Values["path"] = "on", ""
	return v.made(f, v.askForm, func() (string, error) {
		if name := f.Get("space"); name != "" {
			return name, nil
		}
		a, err := v.Albums.Make(v.R.Context(), v.Who.Account, album.Wish{Title: f.Get("title"), Key: f.Get("once")})
		return a.Name, err
	})
}

func (v *view) change() error {
	f, err := v.Form()
	if err != nil {
		return err
	}
	if t := wished(f); !f.Failed() {
		err = v.Links.Change(v.R.Context(), v.Who.Account, v.hash(), t, f.Get("unlock") != "")
		if err == nil {
			v.Tell(urlOf(v.hash()), page.Note{Text: v.Say("links.changed")})
			return nil
		}
	}
	if err != nil && v.blame(f, err) != nil {
		return err
	}
	return v.onePage(f)
}
