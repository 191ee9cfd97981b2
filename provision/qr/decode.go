package qr

import (
	"errors"
	"fmt"
	"io"

	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode"

	"redhen/provision/safeimage"
)

// MaxBytes is how large a photo may be.
const MaxBytes = safeimage.MaxBytes

// What Decode refuses.
var (
	ErrTooLarge = safeimage.ErrTooLarge
	ErrFormat   = safeimage.ErrFormat
	ErrNoCode   = errors.New("no QR code found in the picture")
)

// Decode finds a QR code in a photo (JPEG, PNG or GIF, within the limits) and
// returns its text. It may take 200 MB of memory and a second or more: callers
// run one at a time.
func Decode(r io.Reader) (string, error) {
	b, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil {
		return "", fmt.Errorf("read picture: %w", err)
	}
	if len(b) > MaxBytes {
		return "", fmt.Errorf("%w: over %d MB", ErrTooLarge, MaxBytes>>20)
	}
	img, err := safeimage.Decode(b)
	if err != nil {
		return "", err
	}
	return decodeAnyRotation(toGrayImage(img))
}

// decodeAnyRotation looks for a code from several sides. gozxing takes the first three places for the
// corners of a code that look like some, from the top; in one code of some hundred there
// is such a place among what it says, and from another side a real corner comes first.
func decodeAnyRotation(g grayImage) (string, error) {
	g = g.stretchContrast()
	for range 3 {
		if text, ok := decodeAnyScale(g); ok {
			return text, nil
		}
		g = g.rotate90()
	}
	return "", ErrNoCode
}

// decodeAnyScale looks for a code at several sizes: a large one is found in a small
// picture, where blur and noise are gone, a small one only in a large picture.
func decodeAnyScale(g grayImage) (string, bool) {
	tried := map[int]bool{}
	for _, target := range []int{1000, 600, 1700, 2600, 4100} {
		factor := max(1, (max(g.width, g.height)+target-1)/target)
		if tried[factor] {
			continue
		}
		tried[factor] = true
		if text, ok := decodeAnyBinarizer(g.downscale(factor)); ok {
			return text, true
		}
	}
	if max(g.width, g.height) < 400 {
		return decodeAnyBinarizer(g.upscale(4))
	}
	return "", false
}

// decodeAnyBinarizer tries the ways of telling black from white, dark on light and light on dark.
func decodeAnyBinarizer(g grayImage) (string, bool) {
	for _, g := range []grayImage{g, g.invert()} {
		source, err := g.luminanceSource()
		if err != nil {
			return "", false
		}
		for _, b := range []gozxing.Binarizer{gozxing.NewHybridBinarizer(source), gozxing.NewGlobalHistgramBinarizer(source)} {
			if text, ok := decodeBinarized(b); ok {
				return text, true
			}
		}
	}
	return "", false
}

// maxFinderCandidates bounds the would-be corners of a code in one look. gozxing compares
// every three of them: a picture full of corners would keep a box busy for hours.
const maxFinderCandidates = 256

// errTooManyCandidates is what counting throws out of gozxing, which can only be stopped so.
var errTooManyCandidates = errors.New("too many corners")

func decodeBinarized(b gozxing.Binarizer) (text string, ok bool) {
	defer func() {
		if r := recover(); r != nil && r != errTooManyCandidates {
			panic(r)
		}
	}()
	bitmap, err := gozxing.NewBinaryBitmap(b)
	if err != nil {
		return "", false
	}
	candidates := 0
	result, err := qrcode.NewQRCodeReader().Decode(bitmap, map[gozxing.DecodeHintType]any{
		gozxing.DecodeHintType_TRY_HARDER: true,
		gozxing.DecodeHintType_NEED_RESULT_POINT_CALLBACK: gozxing.ResultPointCallback(func(gozxing.ResultPoint) {
			if candidates++; candidates > maxFinderCandidates {
				panic(errTooManyCandidates)
			}
		}),
	})
	if err != nil {
		return "", false
	}
	return result.GetText(), true
}
