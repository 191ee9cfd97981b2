package main

import (
	"errors"
	"html"
	"io"
	"io/fs"
	"log"
	"net/http"
	"strings"
	"time"

	"redhen/board/panel"
)

// redrawInterval is how often the screen shows how far a move is.
const redrawInterval = 10 * time.Second

// statusMessage is what people have to know where redhen does not run: what is wrong, or what is
// being done.
func (s *bootState) statusMessage() (title string, texts []string) {
	if s.migration != nil {
		return "This box moves", []string{s.migration.progressMessage()}
	}
	return "This box cannot run", s.fatalMessages
}

// serveStatusPage answers every request with what is said.
func (s *bootState) serveStatusPage() {
	srv := &http.Server{Addr: ":80", ReadHeaderTimeout: 15 * time.Second, Handler: s.statusHandler()}
	go func() { log.Print(srv.ListenAndServe()) }() // ends with the box
}

// statusHandler is the one page while redhen does not run.
func (s *bootState) statusHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		title, texts := s.statusMessage()
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, "<!doctype html><meta charset=utf-8><meta name=viewport content='width=device-width'><meta http-equiv=refresh content=10><title>redhen</title><h1>"+title+"</h1>")
		for _, text := range texts {
			io.WriteString(w, "<p>"+html.EscapeString(text)+"</p>")
		}
	})
}

// statusScreen is the same for the screen.
func (s *bootState) statusScreen() panel.ScreenContent {
	title, texts := s.statusMessage()
	return panel.ScreenContent{Title: title, StatusText: strings.Join(texts, " ")}
}

// displayStatus shows what is said on the screen, and by the light that something is. It ends with
// the box, or where there is no screen. Redhen is what joins a Wi-Fi: without it and without
// a cable nobody reaches the page.
func (s *bootState) displayStatus() {
	light := panel.LEDError
	if s.migration != nil {
		light = panel.LEDBusy
	}
	if lamp := panel.FindActivityLED(panel.WritableDir("/sys/class/leds")); lamp != nil {
		if err := lamp.Show(light); err != nil {
			log.Print(err)
		}
	}
	frame, err := panel.OpenFramebuffer()
	if err == nil {
		err = s.redrawLoop(frame)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Print(err)
	}
}

// redrawLoop keeps the screen up to date until that fails.
func (s *bootState) redrawLoop(frame *panel.Framebuffer) error {
	painter, err := panel.NewPainter()
	if err != nil {
		return err
	}
	for last := ""; ; time.Sleep(redrawInterval) {
		now := s.statusScreen()
		if now.StatusText == last {
			continue
		}
		w, h := frame.Size()
		img, err := painter.Draw(now, w, h)
		if err != nil {
			return err
		}
		if err := frame.Show(img); err != nil {
			return err
		}
		last = now.StatusText
	}
}
