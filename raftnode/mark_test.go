package raftnode

import (
	"math"
	"slices"
	"strings"
	"testing"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

func someExtents() []extent {
	a, b := writer{1, 1 << 63}, writer{math.MaxUint32, math.MaxUint64}
	at := point{3, 1 << 24, entry.Position{Term: 1<<24 + 2, Index: 70_000}, lastWrite{a, 9, 69_999}}
	return []extent{
		{space: 1},
		{space: math.MaxUint64, at: at},
		{space: 7, at: at, only: unnamed},
		{space: 7, at: at, open: []span{{a, 1, 5000}, {a, 5002, 5002}, {b, 0, math.MaxUint64}}},
	}
}

// FuzzParseMark guards that a text is taken only if it is the one spelling of a mark.
func FuzzParseMark(f *testing.F) {
	for _, e := range someExtents() {
		text := e.mark().String()
		for _, seed := range []string{text, text[:len(text)-2], text + "AA", text + "\n", text + "gICAgICAgICAgIA"} {
			f.Add(seed)
		}
	}
	f.Add("")
	f.Add(strings.Repeat("A", 401))
	f.Fuzz(func(t *testing.T, text string) {
		m, err := ParseMark(text)
		if err != nil {
			return
		}
		e, ok := unpack(m.bytes())
		if !ok || e.mark() != m || m.String() != text || len(text) > 400 || !slices.Equal(e.open, united(e.open)) {
			t.Errorf("%q was taken for %+v", text, e)
		}
	})
}

func TestAMarkIsReadAsItWasWritten(t *testing.T) {
	for _, want := range someExtents() {
		m, err := ParseMark(want.mark().String())
		got, _ := unpack(m.bytes())
		if err != nil || got.space != want.space || got.at != want.at || got.only != want.only || !slices.Equal(got.open, want.open) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
		if open := len(want.open) > 0 || want.only != 0; m.Open() != open {
			t.Errorf("%+v is open: %v", want, m.Open())
		}
	}
}

func TestAMarkThatDoesNotFitIsLost(t *testing.T) {
	var row, scattered []catalog.WriteID
	for seq := range uint64(10_000) {
		row = append(row, catalog.WriteID{Box: "a", Inc: 1, Seq: 10_000 - seq})
		scattered = append(scattered, catalog.WriteID{Box: "a", Inc: 1, Seq: 2 * seq})
	}
	if spans := spansOf(row); len(spans) != 1 || !spanned(spans, row[0]) || spanned(spans, scattered[0]) {
		t.Errorf("writes in a row: %v", spans)
	}
	m := extent{space: 1, open: spansOf(scattered)}.mark()
	if e, _ := unpack(m.bytes()); len(m.String()) > 400 || e.only != unnamed {
		t.Errorf("scattered writes: %+v", e)
	}
}
