package nextcloud

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/mounts"
)

// plant gives the request the person's files and albums. It is in their own space until it enters another.
func (q *request) plant() {
	w := q.who
	q.in = mounts.Mount{Space: w.Space, Files: w.Files, Marks: w.Marks, Owner: w.Login, OwnerName: w.FullName}
	q.tree = mounts.New(q.in, w.Albums)
}

// place returns the space in which a path lies, and the clean path inside it.
func (q *request) place(p string) (mounts.Mount, string, error) {
	p, err := space.Clean(p)
	if err != nil {
		return mounts.Mount{}, "", err
	}
	return q.tree.Find(q.r.Context(), p)
}

// enter makes it a request of the space in which a path lies, and returns the path inside it. It is called once.
func (q *request) enter(p string) (inside string, _ error) {
	in, inside, err := q.place(p)
	if err != nil {
		return "", err
	}
	if q.in = in; in.IsAlbum() && q.visit != nil {
		q.visit.In(in.Space, in.Marks)
	}
	return inside, nil
}

// destination returns the path of the person's files that the header of that name has, and the root in front of it.
func (q *request) destination() (root, p string, _ error) {
	to, err := url.Parse(q.r.Header.Get("Destination"))
	if err != nil {
		return "", "", refused(http.StatusBadRequest)
	}
	if root, _, err = q.own(filesRoot, to.Path); err != nil {
		root = oldRoot
	}
	if p, err = q.mount(root).Inside(to.Path); err != nil {
		return "", "", &davxml.Refusal{Status: http.StatusBadRequest, Err: err}
	}
	return root, p, nil
}

func star() xml.Name { return davxml.Name(davxml.OwnCloud, "favorite") }

// starPatience is how long a list waits for the hearts of albums.
const starPatience = time.Second

// addStars shows the person's hearts in the list of an album.
func (q *request) addStars(list []mounts.Entry) {
	if q.in.Hearts == nil {
		return
	}
	ctx, end := context.WithTimeout(q.r.Context(), starPatience)
	defer end()
	hearts, _ := q.in.Hearts.Given(ctx) // the list matters more
	for i, e := range list {
		list[i].Info = mounts.Starred(e.Info, hearts)
	}
}

// giveHeart answers a PROPPATCH in an album that is about the star alone, and leaves all others as they are.
func (q *request) giveHeart(p string) (done bool, _ error) {
	if q.in.Hearts == nil {
		return false, nil
	}
	var read bytes.Buffer
	q.r.Body = io.NopCloser(io.TeeReader(q.r.Body, &read))
	body, err := davxml.Read(q.r)
	if err != nil {
		return false, err
	}
	q.r.Body = io.NopCloser(&read)
	change := body.First()
	prop := change.Child(davxml.DAV, "prop")
	if !prop.First().Is(davxml.OwnCloud, "favorite") || len(prop.Children)+len(body.Children) > 2 {
		return false, nil
	}
	value := prop.First().Text()
	if err := q.in.Hearts.Give(q.r.Context(), p, change.Is(davxml.DAV, "set") && (value == "1" || value == "true")); err != nil {
		return false, err
	}
	a := davxml.Begin(q.w, davxml.Asked{}, star())
	a.Statuses(q.path, davxml.Status{Code: http.StatusOK, Names: []xml.Name{star()}})
	a.End()
	return true, nil
}
