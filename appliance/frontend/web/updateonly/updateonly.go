// Package updateonly serves the web pages of a box whose release is too old for its circle. Such a
// box cannot read the circle's data, so the pages only explain that and accept an update file.
package updateonly

import (
	"fmt"
	"html"
	"io"
	"log/slog"
	"net/http"

	"redhen/appliance/i18n"
	"redhen/appliance/system/update"
)

// pages holds what the handlers of the update form need.
type pages struct {
	updater *update.Updater
	log     *slog.Logger
}

// NewHandler returns the web pages of a box that is waiting for an update. The function checkKeeper
// reports whether a request comes from the keeper, and writes the error response if it does not.
func NewHandler(updater *update.Updater, checkKeeper func(http.ResponseWriter, *http.Request) bool, log *slog.Logger) http.Handler {
	mux, p := http.NewServeMux(), pages{updater, log}
	forKeeper := func(next http.HandlerFunc) http.Handler {
		return http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if checkKeeper(w, r) {
				next(w, r)
			}
		}))
	}
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok\n") })
	mux.Handle("PUT /update", p.updater.UploadHandler(checkKeeper))
	mux.Handle("GET /update", forKeeper(p.handleUpdateForm))
	mux.Handle("POST /update", forKeeper(p.handleUpdateUpload))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		tr := i18n.ForRequest(r)
		link := "<p><a href=/update>" + html.EscapeString(tr.Translate("old.link")) + "</a>"
		writeMinimalPage(w, tr, http.StatusServiceUnavailable, tr.Translate("old.waits.head"), tr.Translate("old.waits"), link)
	})
	return mux
}

func (p pages) handleUpdateForm(w http.ResponseWriter, r *http.Request) {
	tr := i18n.ForRequest(r)
	file := p.updater.RunningRelease().Board.ReleaseFileName(".update")
	writeMinimalPage(w, tr, http.StatusOK, tr.Translate("update.title"), tr.Translate("update.file", "file", file), updateFormHTML(tr))
}

func (p pages) handleUpdateUpload(w http.ResponseWriter, r *http.Request) {
	tr := i18n.ForRequest(r)
	r.Body = http.MaxBytesReader(w, r.Body, update.MaxUpdateFileSize)
	installed, err := p.updater.Install(r.Context(), firstFormPart(r))
	if err != nil {
		p.log.Warn("update refused", "err", err)
		io.Copy(io.Discard, r.Body) // a browser does not read the response until it has sent the whole body
		writeMinimalPage(w, tr, http.StatusUnprocessableEntity, tr.Translate("update.title"), update.DescribeError(tr, err), updateFormHTML(tr))
		return
	}
	link := "<p><a href=/>" + html.EscapeString(tr.Translate("nothing.link")) + "</a>"
	writeMinimalPage(w, tr, http.StatusOK, tr.Translate("update.done", "release", installed.ReleaseName), tr.Translate("update.restarts"), link)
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
