package filesui

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/account/cookie"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
)

// Bounds of a list.
const (
	maxLines  = 200  // on one page
	maxFound  = 5000 // by one search
	maxMoveTo = 200
)

// order is how a list is sorted: what its addresses say, and what a browser remembers.
type order string

const (
	byName order = "name"
	byTime order = "new"  // the newest first
	bySize order = "size" // the largest first
)

func orders() []order { return []order{byName, byTime, bySize} }

// words is the key of what an order is called.
func (o order) words() string {
	return map[order]string{byName: "files.by.name", byTime: "files.by.new", bySize: "files.by.size"}[o]
}

// orderCookie remembers how somebody likes lists, at this browser.
const orderCookie = cookie.Order

// order is how the list is wanted, or was last time. A choice is remembered for a year.
func (p place) order() order {
	asked := order(p.R.URL.Query().Get("by"))
	last := byName
	if c, err := p.R.Cookie(orderCookie); err == nil && slices.Contains(orders(), order(c.Value)) {
		last = order(c.Value)
	}
	if !slices.Contains(orders(), asked) {
		return last
	}
	if asked != last {
		cookie.Set(p.W, p.R, http.Cookie{Name: orderCookie, Value: string(asked), Path: "/files", MaxAge: 365 * 24 * 3600})
	}
	return asked
}

// sortList sorts a list: folders, files, and at the end what computers left for themselves.
func sortList(list []space.Info, by order) {
	type ranked struct {
		group    int
		value    int64 // the larger comes first
		alphabet int
		from     int // its place in list, whose elements are too large to be moved about
	}
	ranks := make([]ranked, len(list))
	for i, info := range list {
		ranks[i] = ranked{group: groupOf(info), from: i}
		switch {
		case info.Dir:
		case by == byTime:
			ranks[i].value = moment(info).UnixMilli()
		case by == bySize:
			ranks[i].value = info.Size
		}
	}
	collation.Sort(ranks, func(r ranked) string { return list[r.from].Name })
	for i := range ranks {
		ranks[i].alphabet = i
	}
	slices.SortFunc(ranks, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(b.value, a.value), cmp.Compare(a.alphabet, b.alphabet))
	})
	unsorted := slices.Clone(list)
	for i, r := range ranks {
		list[i] = unsorted[r.from]
	}
}

// groupOf is 0 for folders, 1 for files, 2 for leftovers.
func groupOf(i space.Info) int {
	switch {
	case filetype.Leftover(i.Name):
		return 2
	case i.Dir:
		return 0
	}
	return 1
}

// filesBody is a folder, or what a search found.
type filesBody struct {
	Space, Name, URL, Removed string
	Crumbs                    []crumb
	Lines                     []line
	Left                      []line // leftovers, which are folded away
	Rows                      *rows  // writes both
	Query                     string // what was searched for
	More                      bool   // there may be more than was found
	Where                     whereBody
	Orders                    []choice
	Pages                     []choice
	Range                     string // which lines of how many are here, if not all
	Page                      int    // this one, if it is not the first

	Zip, Begin string // the addresses that send it as a zip, and that begin an upload
	// Pick shows boxes to tick; Folders are where what is ticked can go.
	Pick    bool
	Folders []string
	In      string

	Shows  bool        // there are albums
	Albums []AlbumLink // that the search found
	Sites  []SiteLink  // the same
	Site   *SiteLink   // whose files these are; else nil
	ToSite string      // the page that makes a site: of this folder, or at the top a new one
	Shared *shared     // nil for one's own files
	Fixed  bool        // the person may only look
}

// choice is one way to look at a list.
type choice struct {
	Text, URL string
	Now       bool // it is what is shown
	Rel       string
}

func (p place) showFolder(f *page.Form) error {
	body, err := p.folder()
	if err != nil {
		return err
	}
	return p.Show("files", page.Page{Title: body.Name, Tab: "files", Form: f, Body: body, Wide: true, Live: body.Where.Growing || body.Shared != nil})
}

func (p place) folder() (filesBody, error) {
	body := filesBody{Space: p.space, URL: p.urlOf("/files", p.path), Removed: p.urlOf("/removed", ""), Crumbs: p.crumbs(),
		Zip: p.urlOf("/zip", p.path), Begin: p.urlOf("/upload", p.path), In: p.path, Where: p.where(),
		Shared: p.shared(), Fixed: p.fs.ReadOnly(), Shows: p.cfg.Albums != nil && p.site == nil, Site: p.site, ToSite: p.toSite()}
	body.Rows = &rows{q: p.Request, icons: map[string]string{}}
	_, name := space.Split(p.path)
	if body.Name = collation.Shown(name); name == "" {
		body.Name = p.top()
	}
	asked := p.R.URL.Query()
	body.Query = strings.TrimSpace(asked.Get("q"))
	body.Pick = asked.Has("pick") && body.Query == ""
	by := p.order()
	list, more, err := p.list(body.Query, by)
	if err == nil && p.own() {
		body.Albums, err = p.AlbumsCalled(p.Request, body.Query)
	}
	if err == nil && p.own() {
		body.Sites, err = p.sitesCalled(p.Request, body.Query)
	}
	if err != nil {
		return body, err
	}
	at := p.turn(list, &body)
	body.More = more && at+maxLines >= len(list)
	shown := list[at:min(at+maxLines, len(list))]
	body.Lines = make([]line, 0, len(shown))
	for _, info := range shown {
		l := p.line(info, body.Query != "")
		if l.Page = body.Page; body.Query == "" {
			l.Folder, l.Picked = body.URL, body.Pick && asked.Get("pick") == info.Name
		}
		if groupOf(info) == 2 {
			body.Left = append(body.Left, l)
		} else {
			body.Lines = append(body.Lines, l)
		}
	}
	if len(list) > 1 {
		for _, o := range orders() {
			body.Orders = append(body.Orders, choice{Text: p.Say(o.words()), URL: p.look("by", string(o), "page", ""), Now: o == by})
		}
	}
	if body.Pick {
		body.Folders, err = p.folders()
	}
	return body, err
}

// list returns a folder, or what a search finds; more says that there may be more.
func (p place) list(query string, by order) (list []space.Info, more bool, err error) {
	if query == "" {
		list, err = p.lists.of(p, by)
		return list, false, err
	}
	list, more, err = p.fs.Search(p.R.Context(), query, maxFound)
	sortList(list, by)
	return list, more, err
}

// turn returns where the page begins that is asked for, by its number or by a name that is
// on it, and adds the ways to the others.
func (p place) turn(list []space.Info, body *filesBody) (at int) {
	asked := p.R.URL.Query()
	last := max(0, len(list)-1) / maxLines
	now, _ := strconv.Atoi(asked.Get("page")) // the first one for nonsense
	now = min(max(now-1, 0), last)
	name := asked.Get("at")
	if body.Pick && !asked.Has("page") {
		name = asked.Get("pick")
	}
	if name != "" {
		if i := slices.IndexFunc(list, func(i space.Info) bool { return i.Name == name }); i >= 0 {
			now = i / maxLines
		}
	}
	if now > 0 {
		body.Page = now + 1
	}
	if last > 0 {
		body.Range = p.Say("files.range", "from", now*maxLines+1, "to", min((now+1)*maxLines, len(list)), "all", len(list))
	}
	for _, n := range pagesNear(now, last) {
		c := choice{Text: strconv.Itoa(n + 1), URL: p.look("page", strconv.Itoa(n+1), "at", ""), Now: n == now}
		c.Rel = map[int]string{now - 1: "prev", now + 1: "next"}[n]
		body.Pages = append(body.Pages, c)
	}
	return now * maxLines
}

// pagesNear is the first page, the last, and those near this one; none when there is one.
func pagesNear(now, last int) (list []int) {
	for n := 0; n <= last && last > 0; n++ {
		if n == 0 || n == last || n >= now-2 && n <= now+2 {
			list = append(list, n)
		}
	}
	return list
}

// look is the address of this list, seen otherwise: pairs change what the address asks for,
// and an empty one takes it out.
func (p place) look(pairs ...string) string {
	asked := url.Values{}
	for _, name := range []string{"q", "by", "page", "pick", "at"} {
		if p.R.URL.Query().Has(name) {
			asked.Set(name, p.R.URL.Query().Get(name))
		}
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		if asked.Set(pairs[i], pairs[i+1]); pairs[i+1] == "" {
			asked.Del(pairs[i])
		}
	}
	return p.urlOf("/files", p.path) + "?" + asked.Encode()
}
