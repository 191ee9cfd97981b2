package web

import (
	"context"
	"errors"
	"net/url"
	"path"
	"time"

	"redhen/appliance/kind"
	"redhen/appliance/space"
	"redhen/provision/alphabet"
)

// How long things are waited for: by the page, which has the calm line to show, and by its script.
const (
	pageWaits = 200 * time.Millisecond
	lookWaits = 3 * time.Second
)

// things is what Home shows of a person's own.
type things struct {
	Wait  string // why there is nothing yet
	Files []fileLine
}

type fileLine struct{ Name, URL, Kind, Where, When string }

func (q *request) things(patience time.Duration) (t things) {
	ctx, end := context.WithTimeout(q.R.Context(), patience)
	defer end()
	fs, err := q.cfg.Spaces.Space(ctx, q.Who.Account, q.Who.Name)
	if err != nil {
		return q.noThings(err)
	}
	files, err := q.newFiles.Of(ctx, fs)
	if err != nil {
		return q.noThings(err)
	}
	for _, info := range files.Newest {
		t.Files = append(t.Files, q.fileLine(info))
	}
	return t
}

func (q *request) noThings(why error) things {
	if errors.Is(why, context.DeadlineExceeded) {
		return things{Wait: q.Say("home.coming")}
	}
	return things{Wait: q.Say("home.away")}
}

func (q *request) fileLine(info space.Info) fileLine {
	k, _ := kind.OfName(info.Name)
	at := url.URL{Path: path.Join("/files", q.Who.Name, info.Path)}
	dir, _ := space.Split(info.Path)
	_, folder := space.Split(dir)
	changed := info.ModTime
	if changed.IsZero() {
		changed = info.Created
	}
	return fileLine{alphabet.Shown(info.Name), at.EscapedPath(), string(k.Class), alphabet.Shown(folder), q.When(changed)}
}
