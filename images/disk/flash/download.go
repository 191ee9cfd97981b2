package flash

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"strings"

	"redhen/images/disk/card"
)

// StageDownloading is the stage before card.StageWriting, where an image comes from an address.
const StageDownloading card.WriteStage = "fetching"

// IsURL reports whether an image is to be fetched.
func IsURL(image string) bool {
	return strings.HasPrefix(image, "https://") || strings.HasPrefix(image, "http://")
}

// DownloadImage gets an image from an address into a file that is gone after close, and opens
// it as Open does. sum is the SHA-256 of what is fetched, in hex: without it nobody
// vouches for what comes. The error is a *Refusal, or the context's.
func DownloadImage(ctx context.Context, address, sum string, progress card.ProgressFunc) (*os.File, error) {
	want, err := hex.DecodeString(strings.TrimSpace(sum))
	if err != nil || len(want) != sha256.Size {
		return nil, newRefusal("An image from an address needs its SHA-256, 64 letters and digits. Nothing was changed. Take it from where redhen's releases are, and add --sha256.")
	}
	f, err := os.CreateTemp("", "redhen-fetch-*"+path.Ext(path.Base(address)))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	defer os.Remove(f.Name())
	got, err := downloadAndHash(ctx, f, address, progress)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil:
		return nil, newRefusal("The image at %s did not come (%v). Nothing was changed. Try again, or fetch it in another way.", address, err)
	case got != [sha256.Size]byte(want):
		return nil, newRefusal("What came from %s is not what the SHA-256 stands for. Nothing was changed. Compare the number with the one where redhen's releases are.", address)
	}
	return OpenImage(ctx, f.Name())
}

// downloadAndHash writes what is at an address, and returns its hash.
func downloadAndHash(ctx context.Context, dst io.Writer, address string, progress card.ProgressFunc) (sum [sha256.Size]byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return sum, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return sum, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return sum, fmt.Errorf("%s", resp.Status)
	}
	h, counted := sha256.New(), &progressWriter{totalBytes: resp.ContentLength, progress: progress}
	n, err := io.Copy(io.MultiWriter(dst, h, counted), io.LimitReader(resp.Body, maxImageSize))
	if err == nil && resp.ContentLength >= 0 && n != resp.ContentLength {
		err = io.ErrUnexpectedEOF
	}
	return [sha256.Size]byte(h.Sum(nil)), err
}

// progressWriter tells how much has passed.
type progressWriter struct {
	bytesDone, totalBytes int64
	progress              card.ProgressFunc
}

// Write implements io.Writer.
func (c *progressWriter) Write(b []byte) (int, error) {
	c.bytesDone += int64(len(b))
	if c.progress != nil && c.totalBytes > 0 {
		c.progress(StageDownloading, c.bytesDone, c.totalBytes)
	}
	return len(b), nil
}
