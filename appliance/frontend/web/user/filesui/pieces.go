package filesui

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/raftnode/storage/manifest"
)

// The protocol of uploads in pieces, for the script of the pages; without it the
// same form sends everything at once. Small files come in bundles: see member. All answers are JSON.
//
//	POST /upload/SPACE/PATH?size=N&modified=MS   begins, or finds what is under way: {"id", "at"}; files that are
//	                                             alike in all that differ by &key=…
//	POST /upload/SPACE/PATH?folder=1             makes a folder, and those above it: {"begin"}, where to send what is in it
//	GET  /uploads/ID                             how far it is: {"id", "at", "done"}
//	PUT  /uploads/ID?at=N                        bytes from N on; 409 when N is not where it is
//	POST /uploads/ID/stop                        gives it up
//	POST /files/SPACE/FOLDER?do=uploaded         ids of finished ones: the page that says what became of them
//
// What went wrong comes as {"why"}: a sentence; with "again" when it is worth trying.
type pieceAnswer struct {
	ID    string `json:"id,omitempty"`
	Begin string `json:"begin,omitempty"`
	At    int64  `json:"at"`
	Done  bool   `json:"done,omitempty"`
	Kept  int    `json:"kept,omitempty"`
	Why   string `json:"why,omitempty"`
	Again bool   `json:"again,omitempty"`
	Draw  string `json:"draw,omitempty"` // see Inbox

	Files []memberAnswer `json:"files,omitempty"` // of a bundle
}

func (q *request) answerPiece(code int, a pieceAnswer) error {
	q.W.Header().Set("Content-Type", "application/json")
	q.W.WriteHeader(code)
	if err := json.NewEncoder(q.W).Encode(a); err != nil {
		return nil // the browser left
	}
	return nil
}

// pieceState answers for an upload, or for what went wrong with it.
func (q *request) pieceState(id string, st upload.State, err error) error {
	a := pieceAnswer{ID: id, At: st.At, Done: st.Done, Kept: st.Answer.Kept}
	switch {
	case err == nil:
		return q.answerPiece(http.StatusOK, a)
	case errors.Is(err, upload.ErrElsewhere):
		a.Again = true
		return q.answerPiece(http.StatusConflict, a)
	case errors.Is(err, upload.ErrBusy):
		a.Again, a.Why = true, q.Say("upload.busy")
		return q.answerPiece(http.StatusServiceUnavailable, a)
	case errors.Is(err, upload.ErrUnknown):
		a.Why = q.Say("upload.unknown")
		return q.answerPiece(http.StatusNotFound, a)
	}
	why := q.explain(err)
	a.Why, a.Again = why.String(), errors.Is(err, space.ErrCut)
	return q.answerPiece(why.Status, a)
}

// explain says why an upload went wrong, and logs what nobody can explain.
func (q *request) explain(err error) space.Trouble {
	why := space.ExplainIn(q.Words, err)
	if why.Status == http.StatusInternalServerError {
		q.Logger.Error("upload", "err", err)
	}
	return why
}

// coming is a file on its way to its place.
type coming struct {
	*space.FS
	path     string
	modified time.Time
	inbox    *Inbox         // if not nil, it says where the name of path goes
	below    bool           // the folders of path are made if they are missing
	folders  *space.Folders // of the files that come with it
}

var _ upload.Store = coming{}

// Name implements upload.Store.
func (a coming) Name(ctx context.Context, c manifest.Content) (space.Answer, error) {
	if a.inbox == nil && !a.below {
		return a.Arrive(ctx, a.path, c, a.modified)
	}
	dir, name := space.Split(a.path)
	if a.inbox != nil {
		dir = a.inbox.Folder(ctx, a.FS, name, c, a.modified)
	}
	dir, err := a.folders.Arrive(ctx, dir)
	if err != nil {
		return space.Answer{}, err
	}
	return a.Arrive(ctx, space.Join(dir, name), c, a.modified)
}

func (q *request) beginUpload() error {
	q.R.SetPathValue("path", space.Fit(q.R.PathValue("path")))
	p, err := q.place()
	if err != nil {
		return q.refuseBundle(err)
	}
	if key := q.R.URL.Query().Get("bundle"); key != "" {
		return p.takeBundle(key)
	}
	if q.R.FormValue("folder") != "" {
		at, err := p.fs.ArriveFolder(q.R.Context(), p.path)
		if err != nil {
			return q.refusePiece(err)
		}
		return q.answerFolder(p.urlOf("/upload", at))
	}
	return p.beginFile()
}

func (q *request) answerFolder(begin string) error {
	return q.answerPiece(http.StatusOK, pieceAnswer{Begin: begin})
}

func (q *request) refusePiece(err error) error { return q.pieceState("", upload.State{}, err) }

func (p place) beginFile() error {
	q := p.request
	size, err := strconv.ParseInt(q.R.FormValue("size"), 10, 64)
	if err != nil || size < 0 {
		return q.refusePiece(space.ErrCut)
	}
	if err := p.hasFolder(); err != nil { // better now than after all of it was sent
		return q.refusePiece(err)
	}
	f := upload.File{Owner: q.Who.Account, Space: p.space, Path: p.path, Size: size, Key: q.R.FormValue("key")}
	a := coming{FS: p.fs, path: p.path, inbox: p.inbox, folders: p.fs.Folders()}
	if p.inbox != nil {
		f.Space = "" // it is no upload to that path
	}
	if ms, err := strconv.ParseInt(q.R.FormValue("modified"), 10, 64); err == nil && ms != 0 {
		f.Modified, a.modified = ms, time.UnixMilli(ms)
	}
	life := context.WithoutCancel(q.R.Context()) // until Run ends
	id, at, err := q.uploads.Begin(life, f, a)
	if err == nil {
		err = p.fs.Fits(q.R.Context(), size-at)
	}
	if _, name := space.Split(p.path); err == nil && p.inbox != nil {
		return q.answerPiece(http.StatusOK, pieceAnswer{ID: id, At: at, Draw: p.inbox.Draw(name, id)})
	}
	return q.pieceState(id, upload.State{At: at}, err)
}

// hasFolder reports why nothing can be put where a path leads to.
func (p place) hasFolder() error {
	dir, name := space.Split(p.path)
	if name == "" {
		return space.ErrIsDirectory
	}
	if p.inbox != nil {
		return nil
	}
	info, err := p.fs.Stat(p.R.Context(), dir)
	switch {
	case errors.Is(err, space.ErrNotFound):
		return space.ErrNoParent
	case err == nil && !info.Dir:
		return space.ErrNotDirectory
	}
	return err
}

func (q *request) lookUpload() error {
	id := q.R.PathValue("id")
	st, err := q.uploads.Look(q.Who.Account, id)
	return q.pieceState(id, st, err)
}

func (q *request) takePiece() error {
	id := q.R.PathValue("id")
	at, err := strconv.ParseInt(q.R.URL.Query().Get("at"), 10, 64)
	if err != nil {
		return q.pieceState(id, upload.State{}, upload.ErrElsewhere)
	}
	st, err := q.uploads.Piece(q.R.Context(), q.Who.Account, id, at, &timeoutBody{q.R.Body, http.NewResponseController(q.W)})
	return q.pieceState(id, st, err)
}

func (q *request) stopUpload() error {
	id := q.R.PathValue("id")
	err := q.uploads.Stop(q.Who.Account, id)
	return q.pieceState(id, upload.State{}, err)
}

// silence is how long a piece waits for its next bytes. A phone that was locked says no
// good-bye, and comes again with the same piece.
const silence = 15 * time.Second

// timeoutBody ends when nothing comes for too long.
type timeoutBody struct {
	io.Reader
	line *http.ResponseController
}

// Read reads on.
func (b *timeoutBody) Read(p []byte) (int, error) {
	_ = b.line.SetReadDeadline(time.Now().Add(silence)) // not every test has a line
	n, err := b.Reader.Read(p)
	if err != nil {
		_ = b.line.SetReadDeadline(time.Time{}) // the server listens on, for the browser's leaving
	}
	return n, err
}

// uploaded says what became of uploads in pieces, as of those in a form. Of very many, and after a start, the box
// does not know all: it is told how many were sent, or how many more.
func (p place) uploaded() error {
	f, err := p.Form()
	if err != nil {
		return err
	}
	var u uploaded
	for _, id := range p.R.Form["id"] {
		for _, a := range p.arrivals(id) {
			u.add(p, a)
		}
	}
	more, _ := strconv.Atoi(f.Get("more")) // what is no number counts as none
	sent, _ := strconv.Atoi(f.Get("sent"))
	if u.stored > 0 {
		u.stored += max(0, more, sent-u.stored-u.same)
	}
	if f.Get("stopped") != "" {
		u.say(p.Say("upload.stopped"))
	}
	names, whys := p.R.Form["failed"], p.R.Form["why"]
	for i, name := range names {
		if i < len(whys) {
			u.bad = true
			u.say(p.Say("upload.failed", "name", name, "why", whys[i]))
		}
	}
	if more, err := strconv.Atoi(f.Get("unnamed")); err == nil && more > 0 {
		u.unsaid += more
	}
	if p.inbox != nil {
		return p.tell(&u)
	}
	if u.empty() {
		p.Redirect(p.urlOf("/files", p.path)) // it was stopped, or had nothing but folders
		return nil
	}
	return p.backTo(p.path, u.note(p))
}
