package filesui

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/raftnode/storage/manifest"
)

// The script sends small files in bundles, to the address at which those of their folder would begin:
//
//	POST /upload/SPACE/FOLDER/?bundle=KEY
//
// The body is one line with a list of members in JSON, and then their bytes, one file after the other. The answer is
// {"files"}: what became of each, and of all that have arrived under the key before; so an empty list asks what is
// left to send. The key is the bundle's id for do=uploaded, and KEY.N that of a file.
type member struct {
	N        int    `json:"n"`
	Path     string `json:"path"` // below the folder; those on the way are made
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"` // milliseconds; 0: not known
	Folder   bool   `json:"folder"`   // it is one, with nothing in it
}

// memberAnswer is what became of a member; with Why it is not stored.
type memberAnswer struct {
	N    int    `json:"n"`
	Name string `json:"name,omitempty"` // that it has got
	Kept int    `json:"kept,omitempty"`
	Same bool   `json:"same,omitempty"` // it was here already
	Why  string `json:"why,omitempty"`
	Draw string `json:"draw,omitempty"` // see Inbox
}

const (
	maxList   = 256 << 10 // bytes of the line of members
	maxUnread = 4 << 20   // bytes that are read of a request that is refused
)

// refuseBundle hears the request out first: to a browser that still sends, an answer is a broken line.
func (q *request) refuseBundle(err error) error {
	_, _ = io.CopyN(io.Discard, &timeoutBody{q.R.Body, http.NewResponseController(q.W)}, maxUnread)
	if errors.Is(err, upload.ErrNoBundle) {
		return q.answerPiece(http.StatusBadRequest, pieceAnswer{Why: q.Say("upload.unknown")})
	}
	return q.refusePiece(err)
}

func (p place) takeBundle(key string) error {
	body := bufio.NewReader(&timeoutBody{p.R.Body, http.NewResponseController(p.W)})
	list, err := readMembers(body)
	if err != nil {
		return p.refuseBundle(err)
	}
	folders := p.fs.Folders()
	members := make([]upload.Member, len(list))
	for i, m := range list {
		members[i] = p.member(m, folders)
	}
	outcomes, err := p.uploads.Bundle(p.R.Context(), p.Who.Account, strings.Clone(key), members, body)
	if errors.Is(err, space.ErrCut) {
		return p.refusePiece(err)
	}
	if err != nil {
		return p.refuseBundle(err)
	}
	a := pieceAnswer{ID: key, Done: true}
	for _, n := range slices.Sorted(maps.Keys(outcomes)) {
		a.Files = append(a.Files, p.memberAnswer(key, n, outcomes[n]))
	}
	return p.answerPiece(http.StatusOK, a)
}

// readMembers reads the first line of a bundle.
func readMembers(body *bufio.Reader) ([]member, error) {
	var line []byte
	for err := bufio.ErrBufferFull; err != nil; {
		var part []byte
		part, err = body.ReadSlice('\n')
		if line = append(line, part...); len(line) > maxList {
			return nil, upload.ErrNoBundle
		}
		if err != nil && err != bufio.ErrBufferFull {
			return nil, errors.Join(space.ErrCut, err)
		}
	}
	var list [upload.MaxBundle + 1]*member // no more are decoded
	if err := json.Unmarshal(line, &list); err != nil || list[upload.MaxBundle] != nil {
		return nil, upload.ErrNoBundle
	}
	var members []member
	for _, m := range list {
		if m != nil {
			members = append(members, *m)
		}
	}
	return members, nil
}

// member says where one goes.
func (p place) member(m member, folders *space.Folders) upload.Member {
	below := space.Fit("/" + m.Path)
	dir, name := space.Split(below)
	a := coming{FS: p.fs, inbox: p.inbox, folders: folders, below: dir != "/"}
	if m.Modified != 0 {
		a.modified = time.UnixMilli(m.Modified)
	}
	var err error
	a.path, err = space.Clean(p.path + below)
	store := bundled{a, m.Folder, errors.Join(err, space.CheckName(name))}
	if p.inbox == nil { // else the name alone says where it may meet others
		name = a.path
	}
	return upload.Member{N: m.N, Size: m.Size, Name: name, Store: store}
}

// bundled is a member on its way to its place.
type bundled struct {
	coming
	folder  bool
	refused error // its path
}

// Keep implements upload.Store.
func (b bundled) Keep(ctx context.Context, r io.Reader) (c manifest.Content, err error) {
	if b.refused != nil || b.folder {
		return c, b.refused
	}
	if err := b.Fits(ctx, space.Expected(r)); err != nil {
		return c, err
	}
	return b.coming.Keep(ctx, r)
}

// Name implements upload.Store.
func (b bundled) Name(ctx context.Context, c manifest.Content) (a space.Answer, err error) {
	if !b.folder {
		return b.coming.Name(ctx, c)
	}
	if a.Info.Dir = true; b.inbox == nil {
		a.Info.Path, err = b.folders.Arrive(ctx, b.path)
	}
	return a, err
}

func (p place) memberAnswer(key string, n int, o upload.Outcome) memberAnswer {
	if o.Err != nil {
		return memberAnswer{N: n, Why: p.explain(o.Err).String()}
	}
	a := memberAnswer{N: n, Name: o.Answer.Info.Name, Kept: o.Answer.Kept, Same: o.Answer.Same}
	if p.inbox != nil && !o.Answer.Info.Dir {
		a.Draw = p.inbox.Draw(a.Name, key+"."+strconv.Itoa(n))
	}
	return a
}

// arrivals returns the files that have arrived under an id: that of an upload in pieces, of a bundle, or of a member.
func (q *request) arrivals(id string) (files []space.Answer) {
	if st, err := q.uploads.Look(q.Who.Account, id); err == nil && st.Done {
		return []space.Answer{st.Answer}
	}
	key, only, one := strings.Cut(id, ".")
	arrived := q.uploads.Arrived(q.R.Context(), q.Who.Account, key)
	for _, n := range slices.Sorted(maps.Keys(arrived)) {
		if a := arrived[n].Answer; !a.Info.Dir && (!one || only == strconv.Itoa(n)) {
			files = append(files, a)
		}
	}
	return files
}
