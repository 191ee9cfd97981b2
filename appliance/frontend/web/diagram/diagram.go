// Package diagram draws the houses of a circle as SVG, with their links and their copies.
package diagram

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/width"

	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// The drawing's measures, in its own units; its width is that of a phone.
const (
	diagramWidth = 360.0
	houseSize    = 64.0 // width of a house of a small circle

	labelHeight = 46.0 // from the ground of a house to below its two lines

	// How wide a letter is in a broad font: of the name of a house, and of the line below.
	nameCharWidth, statusCharWidth = 10.0, 7.0
)

// positionedHouse is one house of the drawing: its middle, and its size.
type positionedHouse struct {
	status.House
	x, y, size                     float64
	completeCopies, possibleCopies int // copies it has completely, of those it could have
}

// RenderCircle draws the houses of a circle, how they are linked, and the copies as
// eggs: one for each space that the house has completely. The same facts stand in
// the table below it.
func RenderCircle(r status.Report, w *i18n.Translator) template.HTML {
	houses, height := layoutHouses(r)
	return renderSVG(houses, height, w.Translate("drawing.label", "n", len(houses)))
}

// RenderSpace draws the houses of a circle with one egg for one space.
func RenderSpace(r status.Report, s status.Space, w *i18n.Translator) template.HTML {
	r.Houses = slices.Clone(r.Houses)
	list, height := layoutHouses(r)
	for i, h := range list {
		list[i].possibleCopies, list[i].completeCopies = 0, 0
		if slices.Contains(s.Houses, h.Name) {
			list[i].possibleCopies, list[i].completeCopies = 1, 1
		} else if slices.ContainsFunc(s.Lagging, func(l status.LaggingReplica) bool { return l.House == h.Name }) {
			list[i].possibleCopies = 1
		}
	}
	return renderSVG(list, height, w.Translate("where.label", "houses", strings.Join(s.Houses, ", ")))
}

// renderSVG draws houses whose places are known.
func renderSVG(houses []positionedHouse, height float64, label string) template.HTML {
	var b strings.Builder
	fmt.Fprintf(&b, `<svg class="houses" viewBox="0 0 %.0f %.0f" role="img" aria-label="%s">`, diagramWidth, height, template.HTMLEscapeString(label))
	for i := 1; i < len(houses); i++ {
		drawLink(&b, houses, i)
	}
	for _, h := range houses {
		drawHouse(&b, h)
	}
	b.WriteString("</svg>")
	return template.HTML(b.String())
}

// layoutHouses puts this house at the bottom and the others around the ring.
func layoutHouses(r status.Report) (list []positionedHouse, height float64) {
	n := len(r.Houses)
	size, rx, ry := houseSize, 122.0, 78.0
	switch {
	case n == 1:
		rx, ry = 0, 0
	case n == 2:
		ry = 0
	case n > 6:
		size, rx, ry = houseSize*0.72, 138, 128
	case n > 3:
		rx, ry = 126, 100
	}
	possibleCopies := 0
	for _, s := range r.Spaces {
		if s.Name != "" {
			possibleCopies++
		}
	}
	lowest, highest := 0.0, 0.0
	for i, h := range r.Houses {
		angle := math.Pi/2 + 2*math.Pi*float64(i)/float64(max(n, 1))
		if n == 2 {
			angle = math.Pi * float64(1-i)
		}
		list = append(list, positionedHouse{House: h, size: size, completeCopies: h.CompleteSpaces, possibleCopies: possibleCopies,
			x: diagramWidth/2 + rx*math.Cos(angle), y: ry * math.Sin(angle)})
		lowest, highest = max(lowest, list[i].y), min(highest, list[i].y)
	}
	top := size*0.75 + 8 - highest
	for i := range list {
		list[i].y += top
	}
	return list, top + lowest + size*0.62 + 42
}

// drawLink draws how this house, the first, reaches house i.
func drawLink(b *strings.Builder, houses []positionedHouse, i int) {
	from, to := houses[0], houses[i]
	class := "link"
	switch to.Connection.Kind {
	case status.ConnOffline:
		class = "link away"
	case status.ConnRelayed:
		class = "link through"
		for _, h := range houses {
			for _, box := range h.Boxes {
				if box.Name == to.Connection.Via {
					from = h
				}
			}
		}
	}
	x1, y1 := from.linkEndpoint(to)
	x2, y2 := to.linkEndpoint(from)
	fmt.Fprintf(b, `<path class="%s" d="M%.1f %.1fL%.1f %.1f"/>`, class, x1, y1, x2, y2)
}

// linkEndpoint is where a link to another house begins: behind this one, or below its label where it would run through that.
func (h positionedHouse) linkEndpoint(other positionedHouse) (x, y float64) {
	drop := h.size*33/64 + labelHeight
	if other.y-h.y <= drop {
		return h.x, h.y
	}
	offsetX := (other.x - h.x) * drop / (other.y - h.y)
	if math.Abs(offsetX) > nameCharWidth*float64(displayWidth(truncateToWidth(h.Name, 16)))/2 {
		return h.x, h.y
	}
	return h.x + offsetX, h.y + drop
}

// drawHouse draws one house: lit while it is in reach, its eggs before the door.
func drawHouse(b *strings.Builder, h positionedHouse) {
	class := "house"
	if h.Connection.Kind == status.ConnOffline {
		class = "house away"
	} else if h.IsLocal {
		class = "house here"
	}
	s := h.size / 64
	fmt.Fprintf(b, `<g class="%s" transform="translate(%.1f %.1f) scale(%.3f)"><title>%s: %s</title>`, class, h.x, h.y, s,
		template.HTMLEscapeString(h.Name), template.HTMLEscapeString(h.Connection.Description))
	b.WriteString(`<ellipse class="ground" cx="0" cy="33" rx="44" ry="6"/>` +
		`<path class="chimney" d="M14-34h9v20h-9z"/>` +
		`<path class="wall" d="M-27-8h54v40h-54z"/>` +
		`<path class="roof" d="M0-42 37-8c1.500 1.500.5 4-1.700 4h-70.600c-2.200 0-3.200-2.500-1.700-4z"/>` +
		`<rect class="window" x="-19" y="4" width="13" height="13" rx="1.500"/>` +
		`<rect class="door" x="4" y="6" width="15" height="26" rx="1.500"/>`)
	drawCopyIndicators(b, h)
	b.WriteString(`</g>`)
	drawLabel(b, h, s)
}

// drawCopyIndicators draws up to five eggs; more spaces share them.
func drawCopyIndicators(b *strings.Builder, h positionedHouse) {
	n := min(h.possibleCopies, 5)
	if h.Connection.Kind == status.ConnOffline {
		return // what it has now, nobody knows
	}
	for i := range n {
		class := "egg"
		if i*h.possibleCopies >= h.completeCopies*n {
			class = "egg missing"
		}
		x := -14.0 + (float64(i)-float64(n-1)/2)*11
		fmt.Fprintf(b, `<path class="%s" d="M%.1f 21c3 0 5 5.200 5 8.600a5 5 0 0 1-10 0c0-3.400 2-8.600 5-8.600z"/>`, class, x)
	}
}

func drawLabel(b *strings.Builder, h positionedHouse, s float64) {
	y := h.y + 33*s + 22
	drawText(b, "name", truncateToWidth(h.Name, 16), h.x, y, nameCharWidth)
	class := "how"
	if h.Connection.Kind == status.ConnOffline {
		class = "how away"
	}
	drawText(b, class, truncateToWidth(h.Connection.Description, 24), h.x, y+15, statusCharWidth)
}

// drawText writes a line around x, or from the edge that it might go over.
func drawText(b *strings.Builder, class, text string, x, y, charWidth float64) {
	switch half := charWidth * float64(displayWidth(text)) / 2; {
	case x < half:
		class, x = class+" west", 0
	case x+half > diagramWidth:
		class, x = class+" east", diagramWidth
	}
	fmt.Fprintf(b, `<text class="%s" x="%.1f" y="%.1f">%s</text>`, class, x, y, template.HTMLEscapeString(text))
}

// displayWidth is how wide a text is, in letters: 東 is as wide as two.
func displayWidth(s string) (n int) {
	for _, r := range s {
		n++
		if k := width.LookupRune(r).Kind(); k == width.EastAsianWide || k == width.EastAsianFullwidth {
			n++
		}
	}
	return n
}

// truncateToWidth cuts a text to n columns.
func truncateToWidth(s string, n int) string {
	if displayWidth(s) <= n {
		return s
	}
	for displayWidth(s) >= n {
		_, last := utf8.DecodeLastRuneInString(s)
		s = s[:len(s)-last]
	}
	return strings.TrimSpace(s) + "…"
}
