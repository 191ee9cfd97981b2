// Package panel is what a box shows by itself: a screen on its HDMI port, and its
// activity light. Drawing is pure; the rest writes into files of the kernel.
package panel

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"strings"
	"sync"

	"golang.org/x/image/font"
	"golang.org/x/image/font/gofont/gobold"
	"golang.org/x/image/font/gofont/goregular"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/math/fixed"
)

// QRMatrix is a QR code, without its white border.
type QRMatrix interface {
	// Size is the number of modules on a side.
	Size() int
	// IsBlack reports whether the module at column x, row y is black.
	IsBlack(x, y int) bool
}

// ScreenContent is what the screen shows. Every field may be empty.
type ScreenContent struct {
	Title             string        // of the box and its house
	StatusText        string        // a sentence or some
	VerificationWords []string      // that both sides of a pairing show
	Address           LabelledValue // of the pages
	ClaimCode         LabelledValue // that claims the box
	QR                QRMatrix      // opens the pages; nil: none
}

// LabelledValue is a value and what stands above it. Without a value neither is shown.
type LabelledValue struct{ Label, Value string }

// Limits of a screen, in pixels. A smaller one cannot be read, a larger one is drawn
// in its upper left corner.
const (
	MinWidth, MinHeight = 320, 200
	MaxWidth, MaxHeight = 3840, 2160

	qrQuietZone    = 4    // white modules around a QR code (ISO/IEC 18004)
	maxTextBytes   = 2000 // bytes of one field
	maxStatusLines = 12   // of the state
)

// paper, ink, soft and red are the colours of the pages.
func backgroundColor() color.Color { return color.RGBA{0xfb, 0xf7, 0xef, 0xff} }
func textColor() color.Color       { return color.RGBA{0x22, 0x1d, 0x18, 0xff} }
func labelColor() color.Color      { return color.RGBA{0x6b, 0x60, 0x55, 0xff} }
func titleColor() color.Color      { return color.RGBA{0xa3, 0x2f, 0x26, 0xff} }

// Painter draws screens. It is safe for concurrent use.
type Painter struct {
	mu      sync.Mutex // one picture at a time: a large one takes 32 MB
	regular *opentype.Font
	bold    *opentype.Font
}

// NewPainter returns a Painter.
func NewPainter() (*Painter, error) {
	regular, err := opentype.Parse(goregular.TTF)
	if err != nil {
		return nil, fmt.Errorf("panel: %w", err)
	}
	bold, err := opentype.Parse(gobold.TTF)
	if err != nil {
		return nil, fmt.Errorf("panel: %w", err)
	}
	return &Painter{regular: regular, bold: bold}, nil
}

// Draw returns a picture of the screen, at least as large as can be read.
func (p *Painter) Draw(s ScreenContent, width, height int) (*image.RGBA, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	width, height = min(max(width, MinWidth), MaxWidth), min(max(height, MinHeight), MaxHeight)
	img := image.NewRGBA(image.Rect(0, 0, width, height))
	draw.Draw(img, img.Bounds(), image.NewUniform(backgroundColor()), image.Point{}, draw.Src)
	margin := height / 16
	right := width - margin
	if s.QR != nil {
		right = drawQRCode(img, s.QR, margin) - margin
	}
	c := &textColumn{img: img, left: margin, right: right, y: margin, bottom: height - margin}
	unit := min(height/14, (right-margin)/9)
	err := runUntilError(
		func() error { return c.drawText(p.bold, unit*5/4, titleColor(), s.Title, 2) },
		func() error { return c.drawText(p.regular, unit*2/3, textColor(), s.StatusText, maxStatusLines) },
		func() error {
			return c.drawText(p.bold, unit*2/3, textColor(), strings.Join(s.VerificationWords, "  ·  "), 3)
		},
		func() error { return c.drawLabelled(p, unit, s.Address) },
		func() error { return c.drawLabelled(p, unit, s.ClaimCode) },
	)
	return img, err
}

func runUntilError(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// drawQRCode draws the code at the right side, and returns where its white border begins.
// It takes half of the height, and two fifths of the width at most.
func drawQRCode(img *image.RGBA, m QRMatrix, margin int) (left int) {
	b := img.Bounds()
	side := m.Size() + 2*qrQuietZone
	scale := max(1, min((b.Dy()-2*margin)*2/3, b.Dx()*2/5)/side)
	left = b.Dx() - margin - side*scale
	top := max(margin, (b.Dy()-side*scale)/2)
	draw.Draw(img, image.Rect(left, top, left+side*scale, top+side*scale), image.White, image.Point{}, draw.Src)
	for y := range m.Size() {
		for x := range m.Size() {
			if m.IsBlack(x, y) {
				at := image.Pt(left+(x+qrQuietZone)*scale, top+(y+qrQuietZone)*scale)
				draw.Draw(img, image.Rectangle{at, at.Add(image.Pt(scale, scale))}, image.Black, image.Point{}, draw.Src)
			}
		}
	}
	return left
}

// textColumn is where text goes, from above to below.
type textColumn struct {
	img         *image.RGBA
	left, right int
	y, bottom   int
}

func (c *textColumn) drawLabelled(p *Painter, unit int, item LabelledValue) error {
	if item.Value == "" {
		return nil
	}
	if err := c.drawText(p.regular, unit/2, labelColor(), item.Label, 1); err != nil {
		return err
	}
	return c.drawText(p.bold, unit, textColor(), item.Value, 2)
}

// drawText writes lines of a height in pixels, as many as fit, and leaves a gap below.
func (c *textColumn) drawText(f *opentype.Font, size int, fg color.Color, text string, maxLineCount int) error {
	if text == "" || size < 4 {
		return nil
	}
	face, err := opentype.NewFace(f, &opentype.FaceOptions{Size: float64(size), DPI: 72, Hinting: font.HintingFull})
	if err != nil {
		return fmt.Errorf("panel: %w", err)
	}
	defer face.Close()
	d := font.Drawer{Dst: c.img, Src: image.NewUniform(fg), Face: face}
	for i, line := range wrapText(&d, text[:min(len(text), maxTextBytes)], fixed.I(c.right-c.left)) {
		if i == maxLineCount || c.y+size > c.bottom {
			break
		}
		d.Dot = fixed.P(c.left, c.y+size)
		d.DrawString(line)
		c.y += size * 5 / 4
	}
	c.y += size / 2
	return nil
}

// wrapText breaks a text into lines between words, and a word that is too long anywhere.
func wrapText(d *font.Drawer, text string, width fixed.Int26_6) (lines []string) {
	line := ""
	for _, word := range strings.Fields(text) {
		if line != "" && d.MeasureString(line+" "+word) <= width {
			line += " " + word
			continue
		}
		if line != "" {
			lines = append(lines, line)
		}
		for line = word; d.MeasureString(line) > width; {
			n := fittingPrefixLen(d, line, width)
			lines, line = append(lines, line[:n]), line[n:]
		}
	}
	return append(lines, line)
}

// fittingPrefixLen is how many bytes of a word fit, one letter at least.
func fittingPrefixLen(d *font.Drawer, word string, width fixed.Int26_6) (n int) {
	for i := range word {
		if i > 0 && d.MeasureString(word[:i]) > width {
			break
		}
		n = i
	}
	if n == 0 {
		return len(word)
	}
	return n
}
