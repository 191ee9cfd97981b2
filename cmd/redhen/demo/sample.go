package demo

import (
	"bytes"
	"io"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"redhen/cmd/redhen/demo/poster"
)

type buffer = bytes.Buffer

func reader(s string) io.Reader { return strings.NewReader(s) }

// sample is a request that makes one of the sample files.
type sample struct{ method, path, body string }

func samples() []sample {
	return []sample{
		{http.MethodPut, "/Read me first.txt", "This file is kept in several houses.\n\nChange it in one of them, and look in another.\n"},
		{"MKCOL", "/Recipes", ""},
		{http.MethodPut, "/Recipes/Pancakes.txt", "3 eggs, 250 g flour, 1/2 l milk, a pinch of salt.\n"},
		{http.MethodPut, "/Recipes/Shopping.txt", "eggs\nflour\nmilk\n"},
		{"MKCOL", "/Drawings", ""},
		{http.MethodPut, "/Drawings/Hen.svg", hen},
	}
}

// photos returns the requests that put the album into Photos/YEAR/MONTH, as a phone does.
func photos(today time.Time) []sample {
	album := poster.Album(today)
	files := make([]string, len(album))
	var painters sync.WaitGroup
	for i, p := range album {
		painters.Go(func() { files[i] = string(p.JPEG()) })
	}
	painters.Wait()
	var requests []sample
	made := map[string]bool{}
	for i, p := range album {
		month := p.Taken.Format("/Photos/2006/01")
		for _, folder := range []string{"/Photos", path.Dir(month), month} {
			if !made[folder] {
				made[folder], requests = true, append(requests, sample{"MKCOL", folder, ""})
			}
		}
		requests = append(requests, sample{http.MethodPut, month + "/" + p.Name(), files[i]})
		if p.Favourite {
			requests = append(requests, sample{"PROPPATCH", month + "/" + p.Name(), favourite})
		}
	}
	return requests
}

const favourite = `<propertyupdate xmlns="DAV:"><set><prop><favorite xmlns="http://owncloud.org/ns">1</favorite></prop></set></propertyupdate>`

const hen = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 100 100"><path d="M20 60c0-25 20-35 35-30l15-15 5 15c10 5 10 40-15 50H40c-12 0-20-8-20-20z" fill="#b5452c"/><circle cx="68" cy="32" r="3" fill="#fff"/><path d="M76 34l12 4-12 4z" fill="#e8a33d"/></svg>
`
