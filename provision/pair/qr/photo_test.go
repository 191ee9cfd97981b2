package qr

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"redhen/provision/testtier"
)

// fakeCamera simulates a phone that photographs a QR code from some angle and in some light.
// Lengths are fractions of the photo's width, and angles are in degrees.
type fakeCamera struct {
	width, height    int
	codeSize         float64 // width of the code's image
	offsetX, offsetY float64 // offset of the code's centre from the photo's centre
	rotation         float64 // rotation within the image plane
	tilt, pan        float64 // rotation out of the image plane
	blur             int     // radius in pixels
	brightness       float64 // 1 is daylight
	shadow           float64 // how much darker the right edge is
	noise            float64 // standard deviation in gray levels
	jpegQuality      int     // JPEG quality
	mirrored         bool
}

func defaultCamera() fakeCamera {
	return fakeCamera{width: 800, height: 600, codeSize: 0.5, brightness: 0.9, noise: 4, jpegQuality: 75}
}

// takePhoto returns a JPEG photo of c on a cluttered wall.
func (cam fakeCamera) takePhoto(t testing.TB, c Code) []byte {
	t.Helper()
	r := rand.New(rand.NewPCG(uint64(cam.width), 7))
	img := image.NewGray(image.Rect(0, 0, cam.width, cam.height))
	project, brightnessAt := cam.projection(), wallScene(c)
	for y := range cam.height {
		for x := range cam.width {
			img.Pix[y*img.Stride+x] = byte(255 * supersample(project, brightnessAt, float64(x), float64(y)))
		}
	}
	for range cam.blur {
		img = boxBlur(img)
	}
	for y := range cam.height {
		for x := range cam.width {
			p := &img.Pix[y*img.Stride+x]
			light := cam.brightness * (1 - cam.shadow*float64(x)/float64(cam.width))
			*p = byte(min(255, max(0, float64(*p)*light+r.NormFloat64()*cam.noise)))
		}
	}
	var b bytes.Buffer
	if err := jpeg.Encode(&b, img, &jpeg.Options{Quality: cam.jpegQuality}); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// projection returns a function that maps a point of the photo to the plane of the code. In that
// plane, the code and its quiet zone cover the square from -0.5 to 0.5.
func (cam fakeCamera) projection() func(x, y float64) (u, v float64) {
	sinT, cosT := math.Sincos(cam.rotation * math.Pi / 180)
	tanX, tanY := math.Tan(cam.pan*math.Pi/180), math.Tan(cam.tilt*math.Pi/180)
	wide, high := math.Sqrt(1+tanX*tanX), math.Sqrt(1+tanY*tanY)
	w := float64(cam.width)
	return func(x, y float64) (float64, float64) {
		px := ((x-w/2)/w - cam.offsetX) / cam.codeSize
		py := ((y-float64(cam.height)/2)/w - cam.offsetY) / cam.codeSize
		if cam.mirrored {
			px = -px
		}
		px, py = px*cosT+py*sinT, py*cosT-px*sinT
		depth := 1 - 0.5*(px*tanX+py*tanY) // the far side appears smaller
		return px * wide / depth, py * high / depth
	}
}

// supersample averages two sample points within one pixel, as a lens does.
func supersample(project func(x, y float64) (float64, float64), brightnessAt func(u, v float64) float64, x, y float64) float64 {
	return (brightnessAt(project(x, y)) + brightnessAt(project(x+0.5, y+0.5))) / 2
}

// wallScene returns the brightness function of a white sheet with the code, on a wall with stripes
// and squares.
func wallScene(c Code) func(u, v float64) float64 {
	side := float64(c.modulesPerSide + 2*quietZoneModules)
	return func(u, v float64) float64 {
		if math.Abs(u) < 0.5 && math.Abs(v) < 0.5 {
			if c.IsBlack(int((u+0.5)*side)-quietZoneModules, int((v+0.5)*side)-quietZoneModules) {
				return 0.08
			}
			return 0.95
		}
		switch {
		case int(math.Floor(u*17))%5 == 0:
			return 0.3
		case int(math.Floor(v*11))%4 == 0:
			return 0.7
		}
		return 0.5
	}
}

// boxBlur averages every pixel with its neighbours. Pixels at the edges are unchanged.
func boxBlur(img *image.Gray) *image.Gray {
	out := image.NewGray(img.Rect)
	copy(out.Pix, img.Pix)
	for y := 1; y < img.Rect.Dy()-1; y++ {
		above, here, below := img.Pix[(y-1)*img.Stride:], img.Pix[y*img.Stride:], img.Pix[(y+1)*img.Stride:]
		row := out.Pix[y*out.Stride:]
		for x := 1; x < img.Rect.Dx()-1; x++ {
			sum := 0
			for i := x - 1; i <= x+1; i++ {
				sum += int(above[i]) + int(here[i]) + int(below[i])
			}
			row[x] = byte(sum / 9)
		}
	}
	return out
}

func TestDecode_SimulatedPhotos(t *testing.T) {
	c := mustEncode(t, longestTicketLink)
	for name, edit := range map[string]func(*fakeCamera){
		"straight":           func(*fakeCamera) {},
		"turned 7°":          func(c *fakeCamera) { c.rotation = 7 },
		"turned 30°":         func(c *fakeCamera) { c.rotation = 30 },
		"turned 45°":         func(c *fakeCamera) { c.rotation = 45 },
		"on its side":        func(c *fakeCamera) { c.rotation = 90 },
		"on its head":        func(c *fakeCamera) { c.rotation = 180 },
		"turned 200°":        func(c *fakeCamera) { c.rotation = 200 },
		"from above":         func(c *fakeCamera) { c.tilt = 25 },
		"from the left":      func(c *fakeCamera) { c.pan = -25 },
		"from below right":   func(c *fakeCamera) { c.pan, c.tilt, c.rotation = 14, -14, 10 },
		"blurred":            func(c *fakeCamera) { c.blur = 4 },
		"dark":               func(c *fakeCamera) { c.brightness, c.noise = 0.15, 2 },
		"very dark":          func(c *fakeCamera) { c.brightness, c.noise, c.jpegQuality = 0.07, 0.7, 95 },
		"noisy":              func(c *fakeCamera) { c.noise = 25 },
		"half in the shadow": func(c *fakeCamera) { c.shadow = 0.8 },
		"badly compressed":   func(c *fakeCamera) { c.jpegQuality = 12 },
		"in a corner":        func(c *fakeCamera) { c.codeSize, c.offsetX, c.offsetY = 0.3, 0.3, -0.2 },
		"small":              func(c *fakeCamera) { c.width, c.height, c.codeSize, c.offsetX = 2000, 900, 0.13, 0.2 },
		"two million pixels": func(c *fakeCamera) { c.width, c.height, c.codeSize, c.rotation, c.blur = 1600, 1200, 0.4, 12, 1 },
		"thumbnail":          func(c *fakeCamera) { c.width, c.height, c.codeSize = 320, 300, 0.9 },
		"in a mirror":        func(c *fakeCamera) { c.mirrored = true },
		"everything at once": func(c *fakeCamera) {
			c.rotation, c.tilt, c.blur, c.brightness, c.shadow, c.noise, c.jpegQuality = 17, 12, 2, 0.4, 0.4, 6, 60
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cam := defaultCamera()
			edit(&cam)
			assertDecodesTo(t, cam.takePhoto(t, c), longestTicketLink)
		})
	}
}

// TestDecode_DataResemblingFinderPattern decodes two codes, found among random tickets, whose data
// contains an area that looks like a fourth finder pattern.
func TestDecode_DataResemblingFinderPattern(t *testing.T) {
	for _, ticket := range []string{
		"GBF2SNTVGHGDHGQCJ2CQSLVLRMDPRGSI6QVKPH7J6MQFYUJLREJDMQ2Q4GFKJB5YWBKSP6QVEKPWQ4RZTSXXOQFGGHRK6PVK",
		"UXRKVCP7MESTDMZOLBT4PKGTLAVU6LLHIQYZBYDBQVZQ4AFJYO3AUXLC22GKPN5Y2MZYY2OERR36DOXJ4KCT7GGWLEI6FEDJ",
	} {
		link := "http://redhen.local/p#" + ticket
		assertDecodesTo(t, mustEncode(t, link).PNG(8), link)
	}
}

// TestDecode_LargePhoto simulates phones with twelve megapixels or more, which have a finer sensor
// behind the same lens.
func TestDecode_LargePhoto(t *testing.T) {
	testtier.LongOnly(t)
	small, err := jpeg.Decode(bytes.NewReader(defaultCamera().takePhoto(t, mustEncode(t, longestTicketLink))))
	if err != nil {
		t.Fatal(err)
	}
	g := toGrayImage(small).upscale(4)
	large := &image.Gray{Pix: g.pix, Stride: g.width, Rect: image.Rect(0, 0, g.width, g.height)}
	assertDecodesTo(t, mustEncodeImage(t, func(w io.Writer) error { return jpeg.Encode(w, large, nil) }), longestTicketLink)
}

func TestDecode_OtherImageFormats(t *testing.T) {
	c := mustEncode(t, longestTicketLink)
	plain, err := png.Decode(bytes.NewReader(c.PNG(4)))
	if err != nil {
		t.Fatal(err)
	}
	sixteenBit := image.NewNRGBA64(plain.Bounds())
	transparent := image.NewNRGBA(image.Rect(-5, 9, plain.Bounds().Dx()-5, plain.Bounds().Dy()+9))
	lightOnDark := image.NewGray(plain.Bounds())
	for y := range plain.Bounds().Dy() {
		for x := range plain.Bounds().Dx() {
			sixteenBit.Set(x, y, plain.At(x, y))
			if r, _, _, _ := plain.At(x, y).RGBA(); r == 0 {
				transparent.Set(x-5, y+9, color.Black)
				lightOnDark.Set(x, y, color.Gray{200})
			}
		}
	}
	for name, b := range map[string][]byte{
		"deep PNG":           mustEncodeImage(t, func(w io.Writer) error { return png.Encode(w, sixteenBit) }),
		"transparent PNG":    mustEncodeImage(t, func(w io.Writer) error { return png.Encode(w, transparent) }),
		"light on dark":      mustEncodeImage(t, func(w io.Writer) error { return png.Encode(w, lightOnDark) }),
		"GIF":                mustEncodeImage(t, func(w io.Writer) error { return gif.Encode(w, plain, nil) }),
		"JPEG in colour":     mustEncodeImage(t, func(w io.Writer) error { return jpeg.Encode(w, sixteenBit, nil) }),
		"one pixel a module": c.PNG(1),
	} {
		t.Run(name, func(t *testing.T) { assertDecodesTo(t, b, longestTicketLink) })
	}
}

func mustEncodeImage(t *testing.T, write func(io.Writer) error) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := write(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// pngWithClaimedSize returns a PNG whose header claims w×h pixels of 8 or 16 bits per channel, but
// which lacks the pixel data.
func pngWithClaimedSize(t *testing.T, w, h int, sixteenBit bool) []byte {
	img := image.Image(image.NewNRGBA(image.Rect(0, 0, 1, 1)))
	if sixteenBit {
		img = image.NewNRGBA64(image.Rect(0, 0, 1, 1))
	}
	b := mustEncodeImage(t, func(out io.Writer) error { return png.Encode(out, img) })
	copy(b[16:], []byte{byte(w >> 24), byte(w >> 16), byte(w >> 8), byte(w), byte(h >> 24), byte(h >> 16), byte(h >> 8), byte(h)})
	copy(b[29:], crc32Bytes(b[12:29]))
	return b
}

func TestDecode_RejectsInvalidImages(t *testing.T) {
	wall := defaultCamera()
	wall.codeSize = 0.0001
	good := mustEncode(t, longestTicketLink).PNG(4)
	for name, tt := range map[string]struct {
		b    []byte
		want error
	}{
		"nothing":              {nil, ErrFormat},
		"text":                 {[]byte("hello"), ErrFormat},
		"a cut JPEG":           {defaultCamera().takePhoto(t, mustEncode(t, "x"))[:500], ErrFormat},
		"a cut PNG":            {good[:len(good)/2], ErrFormat},
		"a bitmap":             {[]byte("BM" + strings.Repeat("\x00", 100)), ErrFormat},
		"a wall":               {wall.takePhoto(t, mustEncode(t, "x")), ErrNoCode},
		"one white pixel":      {mustEncodeImage(t, func(w io.Writer) error { return png.Encode(w, image.NewGray(image.Rect(0, 0, 1, 1))) }), ErrNoCode},
		"a line":               {mustEncodeImage(t, func(w io.Writer) error { return png.Encode(w, image.NewGray(image.Rect(0, 0, 5000, 1))) }), ErrNoCode},
		"many pixels":          {pngWithClaimedSize(t, 10_000, 5_001, false), ErrTooLarge},
		"very many pixels":     {pngWithClaimedSize(t, 1_000_000, 1_000_000, false), ErrTooLarge},
		"many deep pixels":     {pngWithClaimedSize(t, 4_000, 4_000, true), ErrTooLarge},
		"as many as there may": {pngWithClaimedSize(t, 10_000, 5_000, false), ErrFormat}, // the pixel data is missing
		"many bytes":           {append(bytes.Clone(good), make([]byte, MaxPhotoBytes)...), ErrTooLarge},
	} {
		if got, err := Decode(bytes.NewReader(tt.b)); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %q, %v; want %v", name, got, err, tt.want)
		}
	}
	broken := io.MultiReader(bytes.NewReader(good[:100]), brokenReader{})
	if _, err := Decode(broken); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("a broken upload: got %v", err)
	}
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestGrayImage_Transforms(t *testing.T) {
	g := grayImage{5, 3, []byte{10, 20, 30, 40, 99, 30, 40, 50, 60, 99, 1, 2, 3, 4, 5}}
	if got := fmt.Sprint(g.downscale(2)); got != "{2 1 [25 45]}" {
		t.Errorf("got %s", got)
	}
	if got := fmt.Sprint(grayImage{2, 1, []byte{1, 2}}.upscale(2)); got != "{4 2 [1 1 2 2 1 1 2 2]}" {
		t.Errorf("got %s", got)
	}
	if got := fmt.Sprint(grayImage{3, 2, []byte{1, 2, 3, 4, 5, 6}}.rotate90()); got != "{2 3 [4 1 5 2 6 3]}" {
		t.Errorf("turned: got %s", got)
	}
	if got := fmt.Sprint(grayImage{4, 1, []byte{10, 15, 15, 20}}.stretchContrast().pix); got != "[0 127 127 255]" {
		t.Errorf("got %s", got)
	}
	if got := fmt.Sprint(grayImage{2, 1, []byte{7, 7}}.stretchContrast().pix); got != "[7 7]" {
		t.Errorf("one tone: got %s", got)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(mustEncode(f, "http://redhen.local/p#ABC").PNG(1))
	cam := defaultCamera()
	cam.width, cam.height, cam.codeSize = 120, 110, 0.9
	f.Add(cam.takePhoto(f, mustEncode(f, "hen")))
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) > 1<<16 || isTooLargeToFuzz(b) {
			return
		}
		Decode(bytes.NewReader(b)) // must not hang or panic
	})
}

// FuzzFind bypasses the image decoders and feeds arbitrary module patterns to the QR decoder.
func FuzzFind(f *testing.F) {
	c := mustEncode(f, "http://redhen.local/p#ABC")
	pix := make([]byte, len(c.blackModules))
	for i, b := range c.blackModules {
		if !b {
			pix[i] = 255
		}
	}
	f.Add(pix)
	f.Fuzz(func(t *testing.T, b []byte) {
		side := min(60, int(math.Sqrt(float64(len(b)))))
		if side == 0 {
			return
		}
		g := newGrayImage(side+8, side+8)
		for i := range g.pix {
			g.pix[i] = 255
		}
		for y := range side {
			copy(g.pix[(y+4)*g.width+4:], b[y*side:(y+1)*side])
		}
		decodeAnyBinarizer(g.upscale(3))
	})
}

func isTooLargeToFuzz(b []byte) bool {
	c, _, err := image.DecodeConfig(bytes.NewReader(b))
	return err == nil && c.Width*c.Height > 1<<18
}

func crc32Bytes(b []byte) []byte { return binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(b)) }

// TestDecode_TerminatesOnManyFinderPatterns checks the limit on candidate finder patterns. gozxing
// compares every triple of candidates, so without the limit this image of 0.75 megapixels would
// take hours.
func TestDecode_TerminatesOnManyFinderPatterns(t *testing.T) {
	finder := []string{"#######", "#.....#", "#.###.#", "#.###.#", "#.###.#", "#.....#", "#######"}
	g := newGrayImage(1000, 750)
	for i := range g.pix {
		x, y := i%g.width/2%9, i/g.width/2%9
		if x >= 7 || y >= 7 || finder[y][x] != '#' {
			g.pix[i] = 255
		}
	}
	if text, err := decodeAnyRotation(g); !errors.Is(err, ErrNoCode) {
		t.Errorf("got %q, %v", text, err)
	}
}
