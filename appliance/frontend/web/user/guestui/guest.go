package guestui

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/page"
)

// Guests send by the script of all pages, and so by the protocol of package files. The address at
// which a file begins has the guest's name, behind a "~" so that no name is a path of its own.
type pieceAnswer struct {
	ID    string `json:"id,omitempty"`
	Begin string `json:"begin,omitempty"`
	At    int64  `json:"at"`
	Done  bool   `json:"done,omitempty"`
	Why   string `json:"why,omitempty"`
	Again bool   `json:"again,omitempty"`
}

func (v *visit) answerPiece(status int, a pieceAnswer) {
	v.W.Header().Set("Content-Type", "application/json")
	v.W.WriteHeader(status)
	json.NewEncoder(v.W).Encode(a) // the browser may have left
}

// refusePiece says why, and whether the script is to begin the file again: then it goes on where it was.
func (v *visit) refusePiece(err error) {
	switch {
	case errors.Is(err, upload.ErrUnknown): // this is another house, or the box has started again
		v.answerPiece(http.StatusNotFound, pieceAnswer{Again: v.R.Method == http.MethodPut})
	case errors.Is(err, upload.ErrElsewhere), errors.Is(err, upload.ErrBusy):
		v.answerPiece(http.StatusConflict, pieceAnswer{Again: true})
	default:
		why := v.explain(err)
		again := why.Status == http.StatusServiceUnavailable || why.Status == http.StatusBadRequest && errors.Is(err, space.ErrCut)
		v.answerPiece(why.Status, pieceAnswer{Why: why.What + " " + why.Do, Again: again})
	}
}

func (v *visit) state(st upload.State, err error) error {
	if err == nil {
		v.answerPiece(http.StatusOK, pieceAnswer{ID: v.R.PathValue("id"), At: st.At, Done: st.Done})
	}
	return err
}

func (v *visit) begin() error {
	asked := v.R.URL.Query()
	if asked.Has("folder") { // what was dropped with its folders arrives without
		v.answerPiece(http.StatusOK, pieceAnswer{Begin: v.R.URL.EscapedPath()})
		return nil
	}
	v.greet(strings.TrimPrefix(v.R.PathValue("guest"), "~"))
	size, _ := strconv.ParseInt(asked.Get("size"), 10, 64) // nonsense is empty, or too large
	var modified time.Time
	if ms, err := strconv.ParseInt(asked.Get("modified"), 10, 64); err == nil && ms > 0 && ms < v.Now().Add(24*time.Hour).UnixMilli() {
		modified = time.UnixMilli(ms)
	}
	tell := asked.Get("key")
	return v.share.looks.Do(v.R.Context(), func() error {
		id, at, err := v.at.Begin(v.R.Context(), v.R.PathValue("name"), size, modified, strings.Clone(tell[:min(len(tell), 64)]))
		if err == nil {
			v.answerPiece(http.StatusOK, pieceAnswer{ID: id, At: at})
		}
		return err
	})
}

func (v *visit) progress() error { return v.state(v.at.Progress(v.R.PathValue("id"))) }
func (v *visit) stop() error     { return v.state(upload.State{}, v.at.Stop(v.R.PathValue("id"))) }

func (v *visit) take() error {
	at, err := strconv.ParseInt(v.R.URL.Query().Get("at"), 10, 64)
	if err != nil {
		return upload.ErrElsewhere
	}
	return v.state(v.at.Piece(v.R.Context(), v.R.PathValue("id"), at, v.body(pieceSilence)))
}

// How long nothing may come. A phone that was locked says no good-bye; its script comes again, a plain form does not.
const (
	pieceSilence = 15 * time.Second
	formSilence  = 2 * time.Minute
)

func (v *visit) body(silence time.Duration) io.ReadCloser {
	return &impatient{v.R.Body, http.NewResponseController(v.W), silence}
}

// impatient is a body that ends when nothing comes for too long.
type impatient struct {
	io.ReadCloser
	line    *http.ResponseController
	silence time.Duration
}

// Read reads on.
func (b *impatient) Read(p []byte) (int, error) {
	b.line.SetReadDeadline(time.Now().Add(b.silence)) // not every test has a line
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.line.SetReadDeadline(time.Time{}) // the server listens on, for the browser's leaving
	}
	return n, err
}

// maxNamed is how many files that did not arrive are named.
const maxNamed = 50

// receive takes the form of a browser without scripts: the name, and then the files.
func (v *visit) receive() error {
	if !v.at.Send {
		return space.ErrReadOnly
	}
	v.R.Body = v.body(formSilence)
	parts, err := v.R.MultipartReader()
	if err != nil {
		return errors.Join(page.ErrTooLarge, err)
	}
	var lines []string
	err = v.share.Files.Do(v.R.Context(), func() error {
		for first := true; len(lines) < maxNamed; {
			part, err := parts.NextPart()
			switch {
			case err == io.EOF:
				return nil
			case err != nil:
				return errors.Join(space.ErrCut, err)
			case part.FormName() == "guest":
				typed, _ := io.ReadAll(io.LimitReader(part, 1<<10)) // the next part tells if it broke off
				v.greet(string(typed))
				continue
			case part.FileName() == "":
				continue
			case first: // better now than after all of it was sent
				if first, err = false, v.at.Fits(v.R.Context(), v.R.ContentLength); err != nil {
					return err
				}
			}
			if err := v.at.Take(v.R.Context(), part.FileName(), part); errors.Is(err, sharelink.ErrNoPhoto) {
				lines = append(lines, v.Say("upload.failed", "name", part.FileName(), "why", v.explain(err).What))
			} else if err != nil {
				return err
			}
		}
		return sharelink.ErrNoPhoto
	})
	if err != nil {
		why := v.explain(err)
		return v.thank(why.Status, append(lines, why.What+" "+why.Do))
	}
	return v.thank(http.StatusOK, lines)
}

// report says what became of the files that the script has sent.
func (v *visit) report() error {
	if !v.at.Send {
		return space.ErrReadOnly
	}
	if _, err := v.Form(); err != nil {
		return err
	}
	var lines []string
	names, whys := v.R.Form["failed"], v.R.Form["why"]
	for i := range min(len(names), len(whys), maxNamed) {
		lines = append(lines, v.Say("upload.failed", "name", names[i], "why", whys[i]))
	}
	if more, err := strconv.Atoi(v.R.Form.Get("unnamed")); err == nil && more > 0 {
		lines = append(lines, v.Say("upload.failed.more", "n", more))
	}
	return v.thank(http.StatusOK, lines)
}

// thank says how many of the guest's files the album has, and what is wrong with others.
func (v *visit) thank(status int, wrong []string) error {
	own, err := v.at.Own(v.R.Context())
	if err != nil {
		return err
	}
	n := page.Note{Text: v.Say("visit.thanks", "n", len(own), "name", v.at.HostName), Bad: len(wrong) > 0}
	if len(own) == 0 {
		n.Text = v.Say("visit.thanks.none")
	}
	if len(own) > 0 && n.Bad {
		n.Lines = []string{v.Say("visit.thanks.but")}
	}
	n.Lines = append(n.Lines, wrong...)
	return v.grid(status, &n)
}
