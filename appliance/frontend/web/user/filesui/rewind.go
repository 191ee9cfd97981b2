package filesui

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account/cookie"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/text/collation"
)

// The home page checks for a burst of changes at most once in noticeMaxAge, and waits for the result
// for at most noticeTimeout.
const (
	noticeMaxAge  = 3 * time.Second
	noticeTimeout = 500 * time.Millisecond
)

// rewindBody is the template data of "Go back in time": the choice of a time, or its preview.
type rewindBody struct {
	URL, FolderURL, FolderName string
	TimeZone, TimeZoneLabel    string
	Bursts                     []burstRow
	NoticeText                 string // describes the burst that the space's notice is about, if it has one

	Preview             *rewind.Preview // nil while no time is chosen
	To, PreviewedAt     string          // the preview's times in RFC 3339
	TimeText            string
	Changes, Exceptions []rewind.Line
	CalendarsURL        string // the same preview with calendars and contacts included or left out
	Devices             []api.AppPassword
}

type burstRow struct{ URL, TimeText, Text, Folder string }

// rewindPage is a request to the pages of "Go back in time".
type rewindPage struct {
	pathRequest
	target rewind.Space
	zone   *time.Location // the user's time zone
}

func (p *Pages) wrapRewindHandler(fn func(rewindPage) error) page.Handler {
	return p.wrapHandler(func(r *pageRequest) (err error) {
		q := rewindPage{zone: r.Now().Location()}
		if q.pathRequest, err = r.resolvePath(); err != nil {
			return err
		}
		if r.cfg.Rewind == nil {
			return space.ErrNotFound
		}
		if q.target, err = r.cfg.Rewind.Open(r.UserSession.Account, q.spaceName); err != nil {
			return err
		}
		name := r.R.URL.Query().Get("zone") // a form is read in the zone in which it was shown
		if c, err := r.R.Cookie(cookie.TimeZoneName); err == nil {
			name = cmp.Or(name, c.Value)
		}
		if zone, err := time.LoadLocation(name); err == nil && name != "" {
			q.zone = zone
		}
		return fn(q)
	})
}

// rewindURL returns the URL of "Go back in time" for a folder, or "" if the user cannot use it.
func (p pathRequest) rewindURL(dir string) string {
	if p.cfg.Rewind == nil || p.site != nil || !p.canManage() {
		return ""
	}
	return p.urlFor("/rewind", dir)
}

func previewURL(folderURL string, to time.Time, includesCalendars bool) string {
	params := url.Values{"to": {formatExactTime(to)}}
	if includesCalendars {
		params.Set("calendars", "yes")
	}
	return folderURL + "?" + params.Encode()
}

func formatExactTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// handleRewindPage offers the times to go back to, or previews the one in the URL.
func (q rewindPage) handleRewindPage() error {
	f, params, now := q.NewForm(), q.R.URL.Query(), q.Now().In(q.zone)
	body := rewindBody{URL: q.rewindURL(q.path), FolderURL: q.urlFor("/files", q.path), FolderName: q.folderName(q.path),
		TimeZone: q.zone.String(), TimeZoneLabel: now.Format("15:04 MST")}
	for _, n := range q.notices(q.Request) {
		if n.Space.ID == q.target.ID {
			body.NoticeText = q.Translate("rewind.notice.detail", "count", rewind.FormatCount(q.Translator, n.FileCount), "time", rewind.FormatTime(q.Translator, n.Start.In(q.zone)))
		}
	}
	f.Values["to"] = cmp.Or(params.Get("to"), now.Add(-time.Hour).Format("2006-01-02T15:04"))
	if params.Has("to") {
		switch err := q.addPreview(&body, params); {
		case errors.Is(err, rewind.ErrBadTime):
			f.AddError("to", "rewind.time.invalid")
		case errors.Is(err, rewind.ErrFuture), errors.Is(err, rewind.ErrTooOld):
			f.AddError("to", "rewind.time.range")
		case err != nil:
			return err
		}
	}
	if body.Preview == nil {
		if err := q.addBursts(&body, now); err != nil {
			return err
		}
	}
	return q.Render("rewind", page.Page{Title: q.Translate("rewind.title"), ActiveTab: "files", Form: f, Body: body, ExtraStylesheet: "rewind.css"})
}

func (p pathRequest) folderName(dir string) string {
	_, name := space.Split(dir)
	return cmp.Or(collation.DisplayName(name), p.rootTitle())
}

func (q rewindPage) addBursts(body *rewindBody, now time.Time) error {
	bursts, err := page.Do(q.Request, api.ListBursts, api.PathRequest{Space: q.spaceName, Path: q.path})
	for _, b := range bursts {
		key, start := "rewind.burst", b.Start.In(q.zone)
		if b.IsRewind {
			key = "rewind.burst.rewind"
		}
		body.Bursts = append(body.Bursts, burstRow{previewURL(body.URL, b.Before(), false),
			q.Translator.FormatRelativeDay(start, now) + ", " + start.Format("15:04"), q.Translate(key, "n", b.FileCount, "count", rewind.FormatCount(q.Translator, b.FileCount)), b.Folder})
	}
	return err
}

func (q rewindPage) addPreview(body *rewindBody, params url.Values) error {
	to, err := rewind.ParseTime(params.Get("to"), q.Now().In(q.zone))
	if err != nil {
		return err
	}
	preview, err := page.Do(q.Request, api.PreviewRewind, api.RewindRequest{Space: q.spaceName, Request: rewind.Request{Path: q.path, To: to, IncludesCalendars: params.Has("calendars")}})
	if err != nil {
		return err
	}
	body.Preview, body.To, body.PreviewedAt = &preview, formatExactTime(to), formatExactTime(preview.Request.PreviewedAt)
	body.TimeText = rewind.FormatTime(q.Translator, to.In(q.zone))
	body.Changes, body.Exceptions = preview.Changes(q.Translator), preview.Exceptions(q.Translator, q.zone)
	if preview.OmitsCalendars || preview.Request.IncludesCalendars {
		body.CalendarsURL = previewURL(body.URL, to, !preview.Request.IncludesCalendars)
	}
	body.Devices, err = page.Get(q.Request, api.ListAppPasswords)
	return err
}

// disconnectDevices revokes the app passwords that the form selects and that the user still has.
func disconnectDevices(q *page.Request) error {
	ids := q.R.PostForm["disconnect"]
	devices, err := page.Get(q, api.ListAppPasswords)
	for _, d := range devices {
		if err == nil && (slices.Contains(ids, d.ID) || slices.Contains(ids, "all")) {
			err = page.Run(q, api.RemoveAppPassword, api.RemoveAppPasswordRequest{ID: d.ID})
		}
	}
	return err
}

func (p *Pages) notices(q *page.Request) []rewind.Notice {
	if p.cfg.Rewind == nil || q.DegradedReason != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), noticeTimeout)
	defer cancel()
	return p.cfg.Rewind.Notices(ctx, q.UserSession.Account, noticeMaxAge)
}

// burstCards returns a card for each space of the current user in which many files have changed.
func (p *Pages) burstCards(q *page.Request, _ status.Report) (list []page.ActionCard) {
	for _, n := range p.notices(q) {
		to, count := formatExactTime(n.Before()), rewind.FormatCount(q.Translator, n.FileCount)
		heading := q.Translate("rewind.notice", "count", count)
		if n.Space.Title != "" {
			heading = q.Translate("rewind.notice.album", "count", count, "title", n.Space.Title)
		}
		list = append(list, page.ActionCard{Key: strings.Join([]string{"burst", n.Space.Name, to}, " "), Heading: heading, Text: q.Translate("rewind.notice.text"),
			ButtonPath: previewURL("/rewind/"+url.PathEscape(n.Space.Name), n.Before(), false), ButtonLabel: q.Translate("rewind.notice.button")})
	}
	return list
}
