package update

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"syscall"

	"redhen/appliance/i18n"
	"redhen/images/update/bundle"
	"redhen/images/update/selfupdate"
	"redhen/images/update/slot"
)

// MaxUpload bounds an update file, in bytes.
const MaxUpload = 300 << 20

// Explain puts an error of Install into words: what happened, whether anything is
// lost, and the one thing to do.
func Explain(w *i18n.Words, err error) string {
	for _, row := range []struct {
		err  error
		code string // the text is "install.CODE"
	}{
		{bundle.ErrNoBundle, "no-file"},
		{bundle.ErrUnsigned, "unsigned"},
		{bundle.ErrSigner, "signer"},
		{bundle.ErrNewer, "newer"},
		{bundle.ErrDamaged, "damaged"},
		{ErrBoard, "board"},
		{ErrOlder, "older"},
		{ErrSame, "same"},
		{ErrLevel, "level"},
		{ErrOnTrial, "on-trial"},
		{slot.ErrFirmware, "firmware"},
		{selfupdate.ErrNoExec, "no-exec"},
		{syscall.ENOSPC, "full"},
		{ErrAddress, "address"},
		{ErrNotNow, "not-now"},
		{ErrBusy, "busy"},
		{context.Canceled, "stopped"},
	} {
		if errors.Is(err, row.err) {
			return w.Say("install." + row.code)
		}
	}
	return w.Say("install.failed")
}

// Door takes an update by PUT from whoever allowed lets through, says in a sentence
// what came of it, and the box restarts.
func (u *Updater) Door(allowed func(http.ResponseWriter, *http.Request) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		in := i18n.For(r)
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		if !allowed(w, r) {
			return
		}
		if r.Method != http.MethodPut {
			w.Header().Set("Allow", http.MethodPut)
			w.WriteHeader(http.StatusMethodNotAllowed)
			fmt.Fprintln(w, in.Say("update.put"))
			return
		}
		fresh, err := u.Install(r.Context(), http.MaxBytesReader(w, r.Body, MaxUpload))
		if err != nil {
			u.cfg.Log.Warn("update refused", "err", err)
			w.WriteHeader(http.StatusUnprocessableEntity)
			fmt.Fprintln(w, Explain(in, err))
			return
		}
		fmt.Fprintln(w, in.Say("update.done", "release", fresh.Release), in.Say("update.restarts"))
	})
}
