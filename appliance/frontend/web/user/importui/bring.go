// Package importui is the pages on which people bring in the photos of a disk or an export:
// choose, look, say yes, and see how far it is.
package importui

import (
	"context"
	"embed"
	"errors"
	"slices"
	"time"

	"redhen/appliance/feature/importer"
	"redhen/appliance/feature/importer/jobs"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/board/removable"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are the pages of this package.
//
//go:embed templates
var Templates embed.FS

// here is the address of the pages.
const here = "/photos/bring"

// Config is what the box has for bringing in.
type Config struct {
	Porter *jobs.Porter
	// Disks lists what is plugged in; nil: the box sees no disks.
	Disks func() []removable.Volume
}

// Pages are the pages. All fields are needed.
type Pages struct {
	Config
	Spaces interface {
		Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
	}
	People interface {
		Accounts() ([]circlestate.Account, error)
	}
	Status status.Reporter

	loans loans
}

// Routes are for people who are logged in.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET " + here:                 p.show,
		"GET /live/bring":             p.liveJob,
		"GET /live/bring/disks":       p.liveDisks,
		"POST " + here + "/look":      p.look,
		"POST " + here + "/lend":      p.lend,
		"POST " + here + "/yes":       p.yes,
		"POST " + here + "/stop":      p.stop,
		"POST " + here + "/zips":      p.removeZips,
		"GET " + here + "/undo/{id}":  p.askUndo,
		"POST " + here + "/undo/{id}": p.undo,
	}
}

func (p *Pages) files(q *page.Request) (*space.FS, error) {
	return p.Spaces.Space(q.R.Context(), q.Who.Account, q.Who.Name)
}

func order(q *page.Request, title string) jobs.Order {
	return jobs.Order{Account: q.Who.Account, Space: q.Who.Name, Title: title, Lang: q.Words.Lang()}
}

func frame(q *page.Request, body any) page.Page {
	return page.Page{Title: q.Say("bring.title"), Tab: "home", Style: "bring.css", Body: body}
}

// show shows the person's import, or else where one could come from.
func (p *Pages) show(q *page.Request) error {
	from := q.R.URL.Query().Get("from")
	job, ok := p.Porter.Of(q.Who.Account)
	if !ok || from != "" && !job.Stage.Busy() || isOld(job, q.Now()) && !q.R.URL.Query().Has("last") {
		return p.choose(q, from)
	}
	shown := frame(q, p.view(q, job))
	shown.Live = job.Stage.Busy() || job.Stage == jobs.Done
	return q.Show("bring-job", shown)
}

// resultLife is how long the page stays on the result of an import after it was seen.
const resultLife = 10 * time.Minute

// isOld reports whether the end of a job is no news any more.
func isOld(job jobs.Job, now time.Time) bool {
	return !job.Seen.IsZero() && (job.Stage == jobs.Undone || now.Sub(job.Seen) > resultLife)
}

// onward leads to the page, and says why not if nothing was begun.
func onward(q *page.Request, begun bool, whyNot string) error {
	if begun {
		q.Redirect(here)
	} else {
		q.Tell(here, page.Note{Text: q.Say(whyNot), Bad: true})
	}
	return nil
}

func (p *Pages) look(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if id := f.Get("disk"); id != "" {
		v, ok := p.volume(q, id)
		if !ok {
			return onward(q, false, "bring.disk.gone")
		}
		o := order(q, v.Name)
		o.Disk = id
		return onward(q, p.Porter.Look(o), "bring.busy")
	}
	files, err := p.files(q)
	if err != nil {
		return err
	}
	s, err := sourceAt(q.R.Context(), files, f.Value("from"))
	if err != nil {
		return err
	}
	o := order(q, s.Title)
	o.Names = s.Paths
	return onward(q, p.Porter.Look(o), "bring.busy")
}

func (p *Pages) yes(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	job, _ := p.Porter.Of(q.Who.Account)
	if job.Stage.Busy() { // pressed twice
		return onward(q, true, "")
	}
	if _, ok := p.volume(q, job.Disk); job.Disk != "" && !ok {
		return onward(q, false, "bring.disk.gone")
	}
	return onward(q, p.Porter.Yes(q.Who.Account, importer.ID(f.Get("id"))), "bring.stale")
}

func (p *Pages) stop(q *page.Request) error {
	p.Porter.Stop(q.Who.Account)
	return onward(q, true, "")
}

// zipsOf returns the zips of a job that are still as they were, once all their photos are here and no part is missing.
func (p *Pages) zipsOf(q *page.Request, job jobs.Job) (zips []space.Info) {
	files, err := p.files(q)
	if err != nil || job.Stage != jobs.Done || job.Tally.Unread > 0 || job.Tally.Partial() {
		return nil
	}
	for at, tag := range job.Zips {
		if info, err := files.Stat(q.R.Context(), at); err == nil && info.ETag() == tag {
			zips = append(zips, info)
		}
	}
	return zips
}

func (p *Pages) removeZips(q *page.Request) error {
	files, err := p.files(q)
	if err != nil {
		return err
	}
	job, _ := p.Porter.Of(q.Who.Account)
	zips := p.zipsOf(q, job)
	if len(zips) == 0 {
		return onward(q, false, "bring.stale")
	}
	for _, zip := range zips {
		if _, err := files.Remove(q.R.Context(), zip.Path, space.WriteOptions{IfMatch: []string{zip.ETag()}}); err != nil && !errors.Is(err, space.ErrNotFound) {
			return err
		}
	}
	q.Tell(here, page.Note{Text: q.Say("bring.zips.removed", "n", len(zips)), Link: "/removed/" + q.Who.Name, LinkText: q.Say("files.removed")})
	return nil
}

// earlier returns what the import in the address is called; space.ErrNotFound when the person has none of that ID.
func (p *Pages) earlier(q *page.Request) (id importer.ID, title string, _ error) {
	id = importer.ID(q.R.PathValue("id"))
	if job, ok := p.Porter.Of(q.Who.Account); ok && job.Tally.ID == id {
		return id, q.Say("bring.report.name", "source", job.Title), nil
	}
	files, err := p.files(q)
	if err != nil {
		return "", "", err
	}
	all, err := importer.Into(files).Imports(q.R.Context())
	if err != nil {
		return "", "", err
	}
	at := slices.IndexFunc(all, func(i importer.Import) bool { return i.ID == id })
	if at < 0 {
		return "", "", space.ErrNotFound
	}
	return id, titleOf(all[at]), nil
}

func (p *Pages) askUndo(q *page.Request) error {
	id, title, err := p.earlier(q)
	if err != nil {
		return err
	}
	return q.Show("bring-undo", frame(q, past{ID: id, Title: title}))
}

func (p *Pages) undo(q *page.Request) error {
	id, _, err := p.earlier(q)
	if err != nil {
		return err
	}
	return onward(q, p.Porter.Undo(order(q, ""), id), "bring.busy")
}
