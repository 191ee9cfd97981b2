package web

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/frontend/page/pagetest"
)

func TestLimits_NameTheirCauseAndNumber(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	cfg := w.cfg
	cfg.Albums = new(album.New(w.node, nil))
	*w.server = *w.newServer(cfg)
	files := append(slices.Repeat([]string{"pick", "a.txt"}, 501), "what", "remove")
	b.PostForm("/files/ada?do=several", files...).WantStatus(http.StatusBadRequest).
		WantText("@problem.selection-limit.what|most=500").WantNo("@home.do.room")
	b.PostForm("/share/album", slices.Repeat([]string{"pick", "/a.jpg"}, 5001)...).WantStatus(http.StatusBadRequest).
		WantText("@problem.photo-limit.what|most=5000").WantNo("@home.do.room")

	var calendars strings.Builder
	for i := range 101 {
		calendar := buildICalendar(fmt.Sprint("A", i, "|DTSTART:20260303T190000"), fmt.Sprint("B", i, "|DTSTART:20260303T190000"))
		calendars.WriteString(strings.Replace(calendar, "VERSION", fmt.Sprint("X-WR-CALNAME:Team ", i, "\nVERSION"), 1))
	}
	pagetest.Want(t, b.importOrganizerFile(calendars.String()), "@calendar-import.why.collections|most=100", "@calendar-import.in-parts")

	const event = "BEGIN:VEVENT\nUID:a\nEND:VEVENT\n"
	events := "BEGIN:VCALENDAR\n" + strings.Repeat(event, 200_001) + "END:VCALENDAR\n"
	pagetest.Want(t, b.importOrganizerFile(events), "@calendar-import.why.entries|most=200000", "@calendar-import.in-parts")
}
