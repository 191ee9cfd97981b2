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

// checkFormatLevelAtStartup fails if the release is too old for the circle and the box cannot be updated.
// If the box can be updated, it starts in a mode in which it only waits for an update.
func (a *Appliance) checkFormatLevelAtStartup() error {
	err := a.checkFormatLevel()
	if err != nil && a.updater != nil {
		a.log.Warn("box waits for an update", "err", err)
		a.releaseTooOld = true
		return nil
	}
	return err
}

// needsUpdateToParticipate reports whether the circle continues without this box until the box is
// updated.
func (a *Appliance) needsUpdateToParticipate() bool {
	o := a.rejoiner.Removal()
	return a.releaseTooOld || o != nil && o.IsReleaseTooOld
}

// runUpdateOnly runs only the services that are needed to receive a release from a peer or from the
// keeper. The node does not run, because it would misread the stored data.
func (a *Appliance) runUpdateOnly(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return wrapServiceError("members", a.circle.SyncHostMembers(ctx)) })
	group.Go(func() error { return wrapServiceError("wifi", a.runWifi(ctx)) })
	group.Go(func() error { return wrapServiceError("panel", a.runPanel(ctx)) })
	group.Go(func() error { return wrapServiceError("names", a.runMDNSResponder(ctx)) })
	group.Go(func() error { return wrapServiceError("update", a.updater.Run(ctx)) })
	group.Go(func() error { return wrapServiceError("updates of friends", a.fetchUpdatesFromPeers(ctx)) })
	group.Go(func() error {
		return wrapServiceError("doors", a.serveListener(ctx, a.socketListener, api.UpdateOnlyHandler(a.localAPIHandler())))
	})
	if a.httpListener != nil {
		handler := a.wifiControl.withCaptivePortal(a.updateOnlyHandler(), a.mayHaveKeeper)
		group.Go(func() error {
			return wrapServiceError("doors", a.serveListener(ctx, a.httpListener, rejectInternetPlaintext(handler)))
		})
	}
	return group.Wait()
}

// updateOnlyHandler returns the web pages of a box that is waiting for an update.
func (a *Appliance) updateOnlyHandler() http.Handler {
	mux, checkKeeper := http.NewServeMux(), a.keeperAuthCheck(keeperWriteAccess)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok\n") })
	mux.Handle("PUT /update", a.updater.UploadHandler(checkKeeper))
	mux.Handle("GET /update", guardKeeperRoute(checkKeeper, http.HandlerFunc(a.handleUpdateForm)))
	mux.Handle("POST /update", guardKeeperRoute(checkKeeper, http.HandlerFunc(a.handleUpdateUpload)))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		tr := i18n.ForRequest(r)
		link := "<p><a href=/update>" + html.EscapeString(tr.Translate("old.link")) + "</a>"
		writeMinimalPage(w, tr, http.StatusServiceUnavailable, tr.Translate("old.waits.head"), tr.Translate("old.waits"), link)
	})
	return mux
}

func (a *Appliance) handleUpdateForm(w http.ResponseWriter, r *http.Request) {
	tr := i18n.ForRequest(r)
	file := a.updater.RunningRelease().Board.ReleaseFileName(".update")
	writeMinimalPage(w, tr, http.StatusOK, tr.Translate("update.title"), tr.Translate("update.file", "file", file), updateFormHTML(tr))
}

func (a *Appliance) handleUpdateUpload(w http.ResponseWriter, r *http.Request) {
	tr := i18n.ForRequest(r)
	r.Body = http.MaxBytesReader(w, r.Body, update.MaxUpdateFileSize)
	installed, err := a.updater.Install(r.Context(), firstFormPart(r))
	if err != nil {
		a.log.Warn("update refused", "err", err)
		io.Copy(io.Discard, r.Body) // a browser does not read the response until it has sent the whole body
		writeMinimalPage(w, tr, http.StatusUnprocessableEntity, tr.Translate("update.title"), update.DescribeError(tr, err), updateFormHTML(tr))
		return
	}
	link := "<p><a href=/>" + html.EscapeString(tr.Translate("nothing.link")) + "</a>"
	writeMinimalPage(w, tr, http.StatusOK, tr.Translate("update.done", "release", installed.Release), tr.Translate("update.restarts"), link)
}

// firstFormPart returns the first part of a multipart form, which is the uploaded file. It returns
// an empty reader if there is none.
func firstFormPart(r *http.Request) io.Reader {
	if form, err := r.MultipartReader(); err == nil {
		if part, err := form.NextPart(); err == nil {
			return part
		}
	}
	return http.NoBody
}

func updateFormHTML(tr *i18n.Translator) string {
	return fmt.Sprintf("<form method=post enctype=multipart/form-data><p><label>%s<br><input type=file name=update accept=.update required></label><p><button>%s</button></form>",
		html.EscapeString(tr.Translate("field.update")), html.EscapeString(tr.Translate("update.button")))
}

// writeMinimalPage writes an HTML page that does not depend on the circle state. The extraHTML
// argument is not escaped.
func writeMinimalPage(w http.ResponseWriter, tr *i18n.Translator, status int, head, text, extraHTML string) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'")
	w.WriteHeader(status)
	fmt.Fprintf(w, `<!doctype html><html lang=%s><meta charset=utf-8><meta name=viewport content='width=device-width'><title>redhen</title>
<style>html{color-scheme:light dark;font:1.1rem/1.5 system-ui}body{max-width:36rem;margin:2rem auto;padding:0 1rem}h1{line-height:1.2}input,button{font:inherit;max-width:100%%}button{padding:.5rem 1rem}</style>
<h1>%s</h1><p>%s%s`, tr.Lang(), html.EscapeString(head), html.EscapeString(text), extraHTML)
}
