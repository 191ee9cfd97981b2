package panel

import (
	"errors"
	"fmt"
	"image"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// PixelFormat describes the pixel layout of a framebuffer.
type PixelFormat struct {
	Width, Height    int // in pixels
	Stride           int // bytes per row
	BitsPerPixel     int // 16, 24 or 32
	StartOffset      int // byte offset of the first visible pixel
	Red, Green, Blue ColorChannel
}

// ColorChannel is the position of a colour channel's bits within a pixel, where the pixel is read
// as a little-endian number.
type ColorChannel struct{ Offset, Length int }

// ErrUnsupportedPixelFormat means that the framebuffer has a pixel format that this package does
// not support.
var ErrUnsupportedPixelFormat = errors.New("unsupported screen pixel format")

func (f PixelFormat) validate() error {
	ok := f.Width > 0 && f.Width <= 16384 && f.Height > 0 && f.Height <= 16384 && f.StartOffset >= 0 &&
		(f.BitsPerPixel == 16 || f.BitsPerPixel == 24 || f.BitsPerPixel == 32) && f.Stride >= f.Width*f.BitsPerPixel/8 && f.Stride <= 1<<20
	for _, c := range []ColorChannel{f.Red, f.Green, f.Blue} {
		ok = ok && c.Length > 0 && c.Length <= 8 && c.Offset >= 0 && c.Offset+c.Length <= f.BitsPerPixel
	}
	if !ok {
		return fmt.Errorf("%w: %+v", ErrUnsupportedPixelFormat, f)
	}
	return nil
}

// EncodeRow returns row y of img in this format. Pixels outside img are black.
func (f PixelFormat) EncodeRow(img *image.RGBA, y int) []byte {
	size := f.BitsPerPixel / 8
	row := make([]byte, f.Width*size)
	for x := range min(f.Width, img.Bounds().Dx()) {
		if y >= img.Bounds().Dy() {
			break
		}
		p := img.Pix[img.PixOffset(x, y):]
		v := f.Red.pack(p[0]) | f.Green.pack(p[1]) | f.Blue.pack(p[2])
		for i := range size {
			row[x*size+i] = byte(v >> (8 * i))
		}
	}
	return row
}

// pack shifts the high bits of an 8-bit colour value to the channel's position in the pixel.
func (c ColorChannel) pack(v byte) uint32 { return uint32(v>>(8-c.Length)) << c.Offset }

// Framebuffer is the open Linux framebuffer of a screen.
type Framebuffer struct {
	file    *os.File
	console *os.File // nil if the console could not be opened
	format  PixelFormat
}

// The kernel's ioctl requests and console modes (linux/fb.h, linux/kd.h). The types below mirror
// the kernel's structures.
const (
	ioctlGetVarScreenInfo, ioctlGetFixScreenInfo = 0x4600, 0x4602
	ioctlSetConsoleMode                          = 0x4B3A
	consoleTextMode                              = 0
	consoleGraphicsMode                          = 1
)

type fbBitfield struct{ offset, length, msbRight uint32 }

type fbVarScreenInfo struct {
	xres, yres, xresVirtual, yresVirtual, xoffset, yoffset, bitsPerPixel, grayscale uint32
	red, green, blue, transp                                                        fbBitfield
	unusedFields                                                                    [20]uint32
}

type fbFixScreenInfo struct {
	id                                [16]byte
	memStart                          uintptr
	memLen, fbType, fbTypeAux, visual uint32
	xpan, ypan, ywrap, _              uint16
	lineLength                        uint32
	unusedFields                      [64]byte
}

// OpenFramebuffer opens the first screen and stops the kernel's console from drawing on it. The
// error is os.ErrNotExist on a box without a screen.
func OpenFramebuffer() (*Framebuffer, error) {
	file, err := os.OpenFile("/dev/fb0", os.O_RDWR, 0)
	if err != nil {
		return nil, fmt.Errorf("open the screen: %w", err)
	}
	f := &Framebuffer{file: file}
	if f.format, err = readPixelFormat(file); err != nil {
		file.Close()
		return nil, fmt.Errorf("open the screen: %w", err)
	}
	if f.console, err = os.OpenFile("/dev/tty0", os.O_RDWR, 0); err == nil {
		// Graphics mode stops the kernel's text console from drawing over the image. The error is
		// ignored, because a console that does not exist cannot draw either.
		_ = unix.IoctlSetInt(int(f.console.Fd()), ioctlSetConsoleMode, consoleGraphicsMode)
	}
	return f, nil
}

func readPixelFormat(file *os.File) (PixelFormat, error) {
	var v fbVarScreenInfo
	var x fbFixScreenInfo
	for req, p := range map[uintptr]unsafe.Pointer{ioctlGetVarScreenInfo: unsafe.Pointer(&v), ioctlGetFixScreenInfo: unsafe.Pointer(&x)} {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, file.Fd(), req, uintptr(p)); errno != 0 {
			return PixelFormat{}, errno
		}
	}
	field := func(b fbBitfield) ColorChannel { return ColorChannel{int(b.offset), int(b.length)} }
	f := PixelFormat{
		Width: int(v.xres), Height: int(v.yres), Stride: int(x.lineLength), BitsPerPixel: int(v.bitsPerPixel),
		StartOffset: int(v.yoffset)*int(x.lineLength) + int(v.xoffset)*int(v.bitsPerPixel)/8,
		Red:         field(v.red), Green: field(v.green), Blue: field(v.blue),
	}
	return f, f.validate()
}

// Size returns the size of the screen in pixels.
func (f *Framebuffer) Size() (width, height int) { return f.format.Width, f.format.Height }

// Show draws img on the screen. Each write covers two rows, because a graphics driver with a shadow
// buffer does not display a write of exactly one row (drm_fb_helper_memory_range_to_clip in Linux).
func (f *Framebuffer) Show(img *image.RGBA) error {
	for next := 0; next < f.format.Height; next += 2 {
		y := max(0, min(next, f.format.Height-2)) // with an odd height, the last two writes overlap
		rows := f.format.EncodeRow(img, y)
		if y+1 < f.format.Height {
			rows = slices.Concat(rows, make([]byte, f.format.Stride-len(rows)), f.format.EncodeRow(img, y+1))
		}
		if _, err := f.file.WriteAt(rows, int64(f.format.StartOffset+y*f.format.Stride)); err != nil {
			return fmt.Errorf("draw the screen: %w", err)
		}
	}
	return nil
}

// Close returns the screen to the kernel's console.
func (f *Framebuffer) Close() error {
	if f.console != nil {
		_ = unix.IoctlSetInt(int(f.console.Fd()), ioctlSetConsoleMode, consoleTextMode) // the error is ignored: without a console there is nothing to restore
		f.console.Close()
	}
	return f.file.Close()
}
