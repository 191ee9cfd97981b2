package chunksync

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"redhen/provision/fastsha256"
	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// OfferFile makes the file at path available under a name of 1 to 255 bytes. Any box of the circle
// that knows the name can fetch the file until [Syncer.StopOfferingFile] is called. The file must not
// change in the meantime.
func (x *Syncer) OfferFile(name, path string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.offeredFiles[name] = path
}

// StopOfferingFile stops offering a file. Transfers that have already started may finish, as long as
// the file exists.
func (x *Syncer) StopOfferingFile(name string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.offeredFiles, name)
}

// FetchFile downloads a file with the given size and SHA-256 hash from another box to dst. If dst
// already holds part of the file, the download resumes. If a resumed file fails verification, it is
// downloaded once more from the beginning.
//
// On success, dst is verified and synced to disk, but the caller must sync its directory. If the
// file fails verification, dst is removed and the error is [ErrContentMismatch]. After other errors
// dst remains, so that the download can be resumed.
func (x *Syncer) FetchFile(ctx context.Context, from ident.BoxID, name, dst string, size int64, hash [32]byte) error {
	if err := (fileRequest{Name: name, Offset: size}).validate(); err != nil {
		return err
	}
	if err := x.fetchFile(ctx, from, name, dst, size, hash); err != nil {
		return fmt.Errorf("fetch file %s of %s: %w", name, from.Short(), err)
	}
	return nil
}

func (x *Syncer) fetchFile(ctx context.Context, from ident.BoxID, name, dst string, size int64, hash [32]byte) error {
	f, err := os.OpenFile(dst, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	offset, err := resumeOffset(f, size)
	if err != nil {
		return err
	}
	for fromStart := offset == 0; ; fromStart = true {
		err := x.retryWithBackoff(ctx, func() (bool, error) {
			n, err := x.fetchRemainder(ctx, from, name, f, size)
			return n > 0, err
		})
		if err != nil {
			return err
		}
		err = syncAndVerifyFile(f, size, hash)
		if err == nil || !errors.Is(err, ErrContentMismatch) {
			return err
		}
		if fromStart {
			return errors.Join(err, os.Remove(dst))
		}
		// The resumed download failed verification. The bytes that were already in dst may have
		// belonged to another file or been corrupted by a crash, so download the file again from
		// the beginning.
		if err := f.Truncate(0); err != nil {
			return err
		}
	}
}

// resumeOffset returns the number of bytes that f already holds. It truncates f to zero if f is
// longer than size.
func resumeOffset(f *os.File, size int64) (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	if !info.Mode().IsRegular() {
		return 0, fmt.Errorf("%s: not a file", f.Name())
	}
	if info.Size() > size {
		return 0, f.Truncate(0)
	}
	return info.Size(), nil
}

// fetchRemainder appends the missing part of the file over one stream, and returns the number of
// bytes received.
func (x *Syncer) fetchRemainder(ctx context.Context, from ident.BoxID, name string, f *os.File, size int64) (n int64, err error) {
	begin, err := resumeOffset(f, size)
	if err != nil {
		return 0, permanentError{err}
	}
	if begin == size {
		return 0, nil
	}
	s, err := x.dial(ctx, from, fileService)
	if err != nil {
		return 0, err
	}
	defer func() { s.close(err) }()
	if err := s.writeMessage(fileRequest{Name: name, Offset: begin}); err != nil {
		return 0, err
	}
	var a response
	if err := s.readMessage(&a); err != nil {
		return 0, eofAsUnexpected(err)
	}
	switch err := a.Code.toError(); {
	case errors.Is(err, chunk.ErrMissing):
		return 0, permanentError{ErrFileNotOffered}
	case err != nil:
		return 0, err
	case a.Size != size-begin:
		return 0, permanentError{fmt.Errorf("%w: %d bytes from %d on, of %d", ErrContentMismatch, a.Size, begin, size)}
	}
	buf := make([]byte, progressBlockSize)
	for at := begin; at < size; {
		part := buf[:min(int64(len(buf)), size-at)]
		if err := s.readBytes(part, nil); err != nil {
			return at - begin, err
		}
		if _, err := f.WriteAt(part, at); err != nil {
			return at - begin, permanentError{err}
		}
		at += int64(len(part))
	}
	return size - begin, nil
}

// syncAndVerifyFile syncs the file and checks its entire content against hash.
func syncAndVerifyFile(f *os.File, size int64, hash [32]byte) error {
	if err := f.Sync(); err != nil {
		return err
	}
	sum := fastsha256.New()
	n, err := io.Copy(sum, io.NewSectionReader(f, 0, size))
	if err != nil {
		return err
	}
	if n != size || [32]byte(sum.Sum(nil)) != hash {
		return ErrContentMismatch
	}
	return nil
}

// serveFile reads one request and sends the file from the requested offset to its end.
func (x *Syncer) serveFile(_ context.Context, _ ident.BoxID, s *watchedStream) error {
	var q fileRequest
	if err := s.readMessage(&q); err != nil {
		return ignoreEOF(err)
	}
	f, size, err := x.openOfferedFile(q.Name)
	if errors.Is(err, fs.ErrNotExist) {
		return s.writeMessage(response{Code: codeMissing})
	}
	if err != nil {
		x.cfg.Logger.Warn("cannot open an offered file", "name", q.Name, "err", err)
		return s.writeMessage(response{Code: codeFailed})
	}
	defer f.Close()
	if err := s.writeMessage(response{Code: codeOK, Size: max(0, size-q.Offset)}); err != nil {
		return err
	}
	return s.writeFrom(io.NewSectionReader(f, q.Offset, max(0, size-q.Offset)))
}

// openOfferedFile opens an offered file and returns its size. It returns fs.ErrNotExist if the name
// is not offered.
func (x *Syncer) openOfferedFile(name string) (*os.File, int64, error) {
	x.mu.Lock()
	path, ok := x.offeredFiles[name]
	x.mu.Unlock()
	if !ok {
		return nil, 0, fs.ErrNotExist
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, info.Size(), nil
}
