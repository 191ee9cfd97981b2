package appliance

import (
	"context"
	"fmt"
	"html"
	"io"
	"net/http"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/appliance/system/update"
)

// openLevel refuses a box that is too old for its circle, unless an update can mend that.
func (a *Appliance) openLevel() error {
	err := a.checkLevel()
	if err != nil && a.updater != nil {
		a.log.Warn("box waits for an update", "err", err)
		a.tooOld = true
		return nil
	}
	return err
}

// leftBehind reports whether the circle goes on without this box until it is updated.
func (a *Appliance) leftBehind() bool {
	o := a.home.Outcast()
	return a.tooOld || o != nil && o.TooOld
}

// awaitUpdate runs no more of a box than a release needs to get there, from friends or from its
// keeper. The node does not run: it would misread what it holds.
func (a *Appliance) awaitUpdate(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return ended("members", a.circle.FollowMembers(ctx)) })
	group.Go(func() error { return ended("wifi", a.keepWifi(ctx)) })
	group.Go(func() error { return ended("panel", a.showPanel(ctx)) })
	group.Go(func() error { return ended("names", a.answerNames(ctx)) })
	group.Go(func() error { return ended("update", a.updater.Run(ctx)) })
	group.Go(func() error { return ended("updates of friends", a.takeFromFriends(ctx)) })
	group.Go(func() error { return ended("doors", a.serveDoor(ctx, a.socket, api.OnlyUpdates(a.localDoor()))) })
	if a.http != nil {
		doors := a.air.atDoor(a.updateDoors(), a.claimed)
		group.Go(func() error { return ended("doors", a.serveDoor(ctx, a.http, homeOnly(doors))) })
	}
	return group.Wait()
}

// updateDoors are the pages of a box that waits for an update.
func (a *Appliance) updateDoors() http.Handler {
	mux, keepersOnly := http.NewServeMux(), a.keepersOnly(mayChange)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok\n") })
	mux.Handle("PUT /update", a.updater.Door(keepersOnly))
	mux.Handle("GET /update", keepersDoor(keepersOnly, http.HandlerFunc(a.askForUpdate)))
	mux.Handle("POST /update", keepersDoor(keepersOnly, http.HandlerFunc(a.takeUpdate)))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		in := i18n.For(r)
		link := "<p><a href=/update>" + html.EscapeString(in.Say("old.link")) + "</a>"
		barePage(w, in, http.StatusServiceUnavailable, in.Say("old.waits.head"), in.Say("old.waits"), link)
	})
	return mux
}

func (a *Appliance) askForUpdate(w http.ResponseWriter, r *http.Request) {
	in := i18n.For(r)
	file := a.updater.Running().Board.File(".update")
	barePage(w, in, http.StatusOK, in.Say("update.title"), in.Say("update.file", "file", file), updateForm(in))
}

func (a *Appliance) takeUpdate(w http.ResponseWriter, r *http.Request) {
	in := i18n.For(r)
	r.Body = http.MaxBytesReader(w, r.Body, update.MaxUpload)
	fresh, err := a.updater.Install(r.Context(), firstPart(r))
	if err != nil {
		a.log.Warn("update refused", "err", err)
		io.Copy(io.Discard, r.Body) // a browser reads no answer before it has sent all
		barePage(w, in, http.StatusUnprocessableEntity, in.Say("update.title"), update.Explain(in, err), updateForm(in))
		return
	}
	link := "<p><a href=/>" + html.EscapeString(in.Say("nothing.link")) + "</a>"
	barePage(w, in, http.StatusOK, in.Say("update.done", "release", fresh.Release), in.Say("update.restarts"), link)
}

// firstPart is the file of a form, empty where there is none.
func firstPart(r *http.Request) io.Reader {
	if form, err := r.MultipartReader(); err == nil {
		if part, err := form.NextPart(); err == nil {
			return part
		}
	}
	return http.NoBody
}

func updateForm(in *i18n.Words) string {
	return fmt.Sprintf("<form method=post enctype=multipart/form-data><p><label>%s<br><input type=file name=update accept=.update required></label><p><button>%s</button></form>",
		html.EscapeString(in.Say("field.update")), html.EscapeString(in.Say("update.button")))
}

// barePage answers with a page that needs nothing of the circle; more is HTML.
func barePage(w http.ResponseWriter, in *i18n.Words, status int, head, text, more string) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'")
	w.WriteHeader(status)
	fmt.Fprintf(w, `<!doctype html><html lang=%s><meta charset=utf-8><meta name=viewport content='width=device-width'><title>redhen</title>
<style>html{color-scheme:light dark;font:1.1rem/1.5 system-ui}body{max-width:36rem;margin:2rem auto;padding:0 1rem}h1{line-height:1.2}input,button{font:inherit;max-width:100%%}button{padding:.5rem 1rem}</style>
<h1>%s</h1><p>%s%s`, in.Lang(), html.EscapeString(head), html.EscapeString(text), more)
}
