package panel

import (
	"bytes"
	"errors"
	"image"
	"image/color"
	"os"
	"path/filepath"
	"testing"
)

func xrgbFormat(w, h int) PixelFormat {
	return PixelFormat{Width: w, Height: h, Stride: w * 4, BitsPerPixel: 32, Red: ColorChannel{16, 8}, Green: ColorChannel{8, 8}, Blue: ColorChannel{0, 8}}
}

func TestPixelFormat_EncodesRow(t *testing.T) {
	img := image.NewRGBA(image.Rect(0, 0, 1, 1))
	img.SetRGBA(0, 0, color.RGBA{0xff, 0x80, 0x08, 0xff})
	for name, c := range map[string]struct {
		f    PixelFormat
		want []byte
	}{
		"XRGB8888": {xrgbFormat(1, 1), []byte{0x08, 0x80, 0xff, 0}},
		"XBGR8888": {PixelFormat{Width: 1, Height: 1, Stride: 4, BitsPerPixel: 32, Red: ColorChannel{0, 8}, Green: ColorChannel{8, 8}, Blue: ColorChannel{16, 8}}, []byte{0xff, 0x80, 0x08, 0}},
		"RGB888":   {PixelFormat{Width: 1, Height: 1, Stride: 3, BitsPerPixel: 24, Red: ColorChannel{16, 8}, Green: ColorChannel{8, 8}, Blue: ColorChannel{0, 8}}, []byte{0x08, 0x80, 0xff}},
		"RGB565":   {PixelFormat{Width: 1, Height: 1, Stride: 2, BitsPerPixel: 16, Red: ColorChannel{11, 5}, Green: ColorChannel{5, 6}, Blue: ColorChannel{0, 5}}, []byte{0x01, 0xfc}},
	} {
		if err := c.f.validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if got := c.f.EncodeRow(img, 0); !bytes.Equal(got, c.want) {
			t.Errorf("%s: got %x, want %x", name, got, c.want)
		}
	}
}

func TestPixelFormat_RejectsInvalid(t *testing.T) {
	for name, invalidate := range map[string]func(*PixelFormat){
		"no width":        func(f *PixelFormat) { f.Width = 0 },
		"too high":        func(f *PixelFormat) { f.Height = 1 << 20 },
		"a palette":       func(f *PixelFormat) { f.BitsPerPixel = 8 },
		"short rows":      func(f *PixelFormat) { f.Stride = 39 },
		"no green":        func(f *PixelFormat) { f.Green.Length = 0 },
		"ten bits of red": func(f *PixelFormat) { f.Red.Length = 10 },
		"beyond a pixel":  func(f *PixelFormat) { f.Red.Offset = 30 },
		"before it":       func(f *PixelFormat) { f.StartOffset = -1 },
	} {
		f := xrgbFormat(10, 10)
		invalidate(&f)
		if err := f.validate(); !errors.Is(err, ErrUnsupportedPixelFormat) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A regular file replaces the framebuffer here. The kernel's device accepts the same writes.
func TestFramebuffer_WritesVisibleArea(t *testing.T) {
	path := filepath.Join(t.TempDir(), "fb")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	f := &Framebuffer{file: file, format: xrgbFormat(4, 3)}
	f.format.Stride, f.format.StartOffset = 20, 20 // rows are padded, and the visible area starts at an offset
	img := image.NewRGBA(image.Rect(0, 0, 3, 2))
	img.SetRGBA(2, 1, color.RGBA{1, 2, 3, 0xff})
	if err := f.Show(img); err != nil {
		t.Fatal(err)
	}
	if w, h := f.Size(); w != 4 || h != 3 {
		t.Errorf("size %d×%d", w, h)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	want := make([]byte, 20+2*20+16) // rows below the image are black
	copy(want[20+20+2*4:], []byte{3, 2, 1, 0})
	if !bytes.Equal(got, want) {
		t.Errorf("got %x\nwant %x", got, want)
	}
	if err := f.Show(img); err == nil {
		t.Error("drawn on a closed screen")
	}
}

func TestOpenFramebuffer_NoScreen(t *testing.T) {
	if _, err := os.Stat("/dev/fb0"); err == nil {
		t.Skip("this machine has a screen, which a test leaves alone")
	}
	if _, err := OpenFramebuffer(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}
