package maintenanceui

import (
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/system/update"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/scrub"
)

// boxBody is the page by which a keeper looks after a box.
type boxBody struct {
	page.ThisBox
	Which     string // which form has something wrong, by what it is about
	Unsent    string // what became of damaged notes; empty: there is none
	Scrub     scrubNow
	Release   string         // that runs; empty: this box does not update itself
	File      string         // the name of update files for this kind of box
	Pinned    bool           // it takes nothing from friends
	Postponed string         // until when it takes nothing from friends; empty: it does
	Old       []status.Fault // the boxes that keep the circle from what is new
	Strangers status.Strangers
	Key       string // of the circle, for a rented relay
	Rented    string // the relays that are used, a line for each
	Disk      diskNow
	Retiring  bool   // it is leaving
	Alone     bool   // in its circle: nobody would have what it has
	IfLeft    string // whose files one house alone would keep without it
	Near      []status.BoxFacts
}

// scrubNow is the part of the page that tells of reading everything again.
type scrubNow struct {
	page.Doing[scrub.Status]
	Last    string // what came of the last round; empty: there was none
	Percent int
	Words   string // why it ended
}

func (p *Pages) boxPage(q *page.Request) error { return p.showBox(q, q.NewForm(), "") }

func (p *Pages) showBox(q *page.Request, f *page.Form, which string) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	r, err := p.Status.Report(q.R.Context())
	if err != nil {
		return err
	}
	body := boxBody{ThisBox: q.ThisBox(), Which: which, IfLeft: r.IfLeft(q.Words), Strangers: r.Strangers, Key: r.Key, Rented: rentedLines(p.Strangers.Rented())}
	if aside := p.Scrubber.Damaged(); len(aside) > 0 {
		body.Unsent = status.Unsent(q.Words, aside, func(id ident.ShardID) bool {
			return slices.ContainsFunc(r.Spaces, func(s status.Space) bool { return s.ID == id && s.Name == q.Who.Name })
		})
	}
	body.Scrub, _ = p.scrubNow(q)
	if c := lastCheck(r, q); c != nil && body.Scrub.Last == "" {
		body.Scrub.Last = c.Words
	}
	for _, fault := range r.Faults {
		if fault.Code == status.CodeOldBox {
			body.Old = append(body.Old, fault)
		}
	}
	if p.Updates != nil {
		body.Release, body.File = p.Updates.Running().Release, p.Updates.Running().Board.File(".update")
		if until := p.Updates.Postponed(); until.After(q.Now()) {
			body.Postponed = q.Words.Date(until.In(q.Now().Location()))
		}
		wishes, err := p.Wishes.BoxWishes()
		if err != nil {
			return err
		}
		body.Pinned = wishes.Pinned
	}
	if body.Near, err = p.Near.Neighbours(q.R.Context()); err != nil {
		return err
	}
	now, _ := p.retire.Look()
	body.Retiring, body.Alone = now.Running, p.Leaving.Alone()
	body.Disk, _ = p.diskNow(q)
	return q.Show("care", page.Page{Title: q.Say("care.title"), Tab: "me", Form: f, Body: body, Live: body.Scrub.Running || body.Disk.Running})
}

// scrubNow tells how far the reading is.
func (p *Pages) scrubNow(q *page.Request) (now scrubNow, change <-chan struct{}) {
	now.Doing, change = p.scrub.Look()
	now.Percent = int(100 * min(now.State.Round.Bytes, now.State.Total) / max(now.State.Total, 1))
	switch {
	case now.Running || !now.Begun:
	case now.Err != nil:
		now.Words = q.Why(now.Err)
	default:
		now.Last = status.CheckOf(q.Words, now.State, q.Now()).Sentence(q.Words)
	}
	return now, change
}

// giveUpUnsent removes the damaged notes of what no other house has yet.
func (p *Pages) giveUpUnsent(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	if err := p.Scrubber.GiveUpDamaged(); err != nil {
		return err
	}
	q.Tell("/box/care", page.Note{Text: q.Say("unsent.done", "box", q.ThisBox().Box)})
	return nil
}

// beginScrub has the box read everything again that it keeps.
func (p *Pages) beginScrub(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	p.scrub.Begin(q, scrub.Status{}, func(ctx context.Context, tell func(func(*scrub.Status))) error {
		last, err := p.Scrubber.Scrub(ctx, func(now scrub.Status) { tell(func(s *scrub.Status) { *s = now }) })
		if err == nil {
			tell(func(s *scrub.Status) { *s = scrub.Status{Last: last} })
		}
		return err
	})
	q.Redirect("/box/care#check")
	return nil
}

func (p *Pages) liveScrub(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		now, change := p.scrubNow(q)
		html, err := q.Part("care", "scrub", now)
		return html, change, err
	})
}

// strangers switches the help of strangers.
func (p *Pages) strangers(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	on, said := f.Get("may") == "yes", "strangers.off"
	if on {
		said = "strangers.on"
	}
	if err := p.Strangers.SetStrangers(on); err != nil {
		return err
	}
	q.Tell("/box/care", page.Note{Text: q.Say(said)})
	return nil
}

// rent has the circle reached through the relays that were typed: what the relay printed will do.
func (p *Pages) rent(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	var relays []addrbook.Rented
	for word := range strings.FieldsSeq(f.Get("relays")) {
		if !strings.Contains(word, "@") {
			continue // of the command that it is a part of
		}
		r, err := addrbook.ParseRented(word)
		if err != nil || len(relays) == addrbook.MaxRented {
			f.Wrong("relays", "rented.wrong")
			return p.showBox(q, f, "relays")
		}
		relays = append(relays, r)
	}
	if len(relays) == 0 && f.Get("relays") != "" {
		f.Wrong("relays", "rented.wrong")
		return p.showBox(q, f, "relays")
	}
	if err := p.Strangers.Rent(relays); err != nil {
		return err
	}
	said := "rented.done"
	if len(relays) == 0 {
		said = "rented.none"
	}
	q.Tell("/box/care", page.Note{Text: q.Say(said)})
	return nil
}

func rentedLines(relays []addrbook.Rented) string {
	var lines []string
	for _, r := range relays {
		lines = append(lines, r.String())
	}
	return strings.Join(lines, "\n")
}

// elsewhere notes that a box which is near stands in another house all the same.
func (p *Pages) elsewhere(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	near, err := p.Near.Neighbours(q.R.Context())
	if err != nil {
		return err
	}
	for _, b := range near {
		if string(b.ID) != f.Get("which") {
			continue
		}
		err := p.Wishes.Wish(q.R.Context(), q.Who.Account, func(s *circlestate.BoxSettings) { s.Elsewhere = append(slices.Clone(s.Elsewhere), b.ID) })
		if err != nil {
			return err
		}
		q.Tell("/box/care", page.Note{Text: q.Say("same.done", "box", b.Name)})
		return nil
	}
	q.Redirect("/box/care")
	return nil
}

// updatePatience is how long an update may take to arrive and be written.
const updatePatience = 30 * time.Minute

// install takes an update: the box restarts when it is in its place.
func (p *Pages) install(q *page.Request) error {
	if !q.KeepsThis() || p.Updates == nil {
		return q.NotYourBox()
	}
	again := func(text string) error {
		f := q.NewForm()
		f.Errors["update"] = text
		return p.showBox(q, f, "update")
	}
	part, err := filePart(q)
	if err != nil {
		return again(q.Say("need.files"))
	}
	ctx, end := context.WithTimeout(q.R.Context(), updatePatience)
	defer end()
	fresh, err := p.Updates.Install(ctx, part)
	if err != nil {
		q.Logger.Warn("update refused", "err", err)
		io.Copy(io.Discard, q.R.Body) // a browser that still sends may lose the answer (RFC 9112, 9.6)
		return again(update.Explain(q.Words, err))
	}
	return p.installed(q, fresh)
}

// fetchUpdate takes an update from an address, also when the phone that said so sleeps meanwhile.
func (p *Pages) fetchUpdate(q *page.Request) error {
	if !q.KeepsThis() || p.Updates == nil {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	if !f.Needs("update-from") {
		return p.showBox(q, f, "update-from")
	}
	ctx, end := context.WithTimeout(context.WithoutCancel(q.R.Context()), updatePatience)
	defer end()
	fresh, err := p.Updates.FromURL(ctx, f.Get("update-from"))
	if err != nil {
		q.Logger.Warn("update refused", "err", err)
		f.Errors["update-from"] = update.Explain(q.Words, err)
		return p.showBox(q, f, "update-from")
	}
	return p.installed(q, fresh)
}

// postponed is for how long a page puts updates off.
const postponed = 7 * 24 * time.Hour

// when has the box take what friends have, put it off, or stay as it is.
func (p *Pages) when(q *page.Request) error {
	if !q.KeepsThis() || p.Updates == nil {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	said := f.Get("when")
	until, pinned := time.Time{}, false
	switch said {
	case "later":
		until = q.Now().Add(postponed)
	case "never":
		pinned = true
	default:
		said = "now"
	}
	err = p.Wishes.Wish(q.R.Context(), q.Who.Account, func(s *circlestate.BoxSettings) { s.Pinned = pinned })
	if err == nil {
		err = p.Updates.Postpone(until)
	}
	if err != nil {
		return err
	}
	q.Tell("/box/care", page.Note{Text: q.Say("update.said."+said, "box", q.ThisBox().Box)})
	return nil
}

// filePart returns the first file of an upload.
func filePart(q *page.Request) (*multipart.Part, error) {
	q.R.Body = http.MaxBytesReader(q.W, q.R.Body, update.MaxUpload+page.MaxForm)
	mr, err := q.R.MultipartReader()
	if err != nil {
		return nil, err
	}
	for {
		part, err := mr.NextPart()
		if err != nil {
			return nil, err
		}
		if part.FormName() == "update" && part.FileName() != "" {
			return part, nil
		}
	}
}

// leaving is how far a box is that leaves.
type leaving struct {
	circle.Leaving
	Told bool // it has said so once
}

// retireBody is the page of a box that leaves, or has left.
type retireBody struct {
	page.Doing[leaving]
	Box   string
	Words string // why it stays

	Form      *page.Form // to use the box anew
	NeedsCode bool
}

func (p *Pages) retireNow(q *page.Request) (b retireBody, change <-chan struct{}) {
	b.Doing, change = p.retire.Look()
	if b.Box = q.ThisBox().Box; b.Err != nil {
		b.Words = q.Why(b.Err)
		if errors.Is(b.Err, context.Canceled) {
			b.Words = q.Say("retire.stopped")
		}
	}
	b.Form, b.NeedsCode = q.NewForm(), p.Claim.NeedsCode(q.From())
	return b, change
}

// retirePage is open to all once the box has left: it knows nobody any more.
func (p *Pages) retirePage(q *page.Request) error {
	if p.Leaving.Left() {
		return p.showLeft(q, q.NewForm())
	}
	b, _ := p.retireNow(q)
	switch {
	case q.Who.Account == "":
		q.LogIn()
		return nil
	case !q.KeepsThis():
		return q.NotYourBox()
	case !b.Begun:
		q.Redirect("/box/care")
		return nil
	}
	return q.Show("retire", page.Page{Title: q.Say("retire.title"), Tab: "me", Body: b, Live: b.Running})
}

func (p *Pages) liveRetire(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		b, change := p.retireNow(q)
		html, err := q.Part("retire", "now", b)
		return html, change, err
	})
}

// beginRetire has the box leave, once its name was typed and the password is the keeper's.
func (p *Pages) beginRetire(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return p.showBox(q, f, "retire") }
	if !f.Needs("box-name") {
		return again(f)
	}
	if f.Get("box-name") != q.ThisBox().Box {
		f.Wrong("box-name", "retire.name", "box", q.ThisBox().Box)
		return again(f)
	}
	p.retire.Begin(q, leaving{}, func(ctx context.Context, tell func(func(*leaving))) error {
		return p.Leaving.Retire(ctx, func(now circle.Leaving) { tell(func(l *leaving) { *l = leaving{now, true} }) })
	})
	q.Redirect("/box/retire")
	return nil
}

// stay has the box stay after all.
func (p *Pages) stay(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	p.retire.Stop()
	if err := p.Leaving.StayAfterAll(q.R.Context()); err != nil {
		return err
	}
	q.Tell("/box/care", page.Note{Text: q.Say("retire.stays", "box", q.ThisBox().Box)})
	return nil
}
