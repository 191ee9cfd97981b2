package chunked

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/files/integrity"
	"redhen/appliance/files/space"
)

const (
	// maxFinishDelay is how long after a client's last contact the box still believes that no
	// further parts went to another house. See [Upload.mayLackLastParts].
	maxFinishDelay = 30 * time.Second
	// maxDeclarationBytes limits the length of a header value that an upload remembers.
	maxDeclarationBytes = 1024
)

// declare remembers what a request says about the whole file, because the final request may not
// repeat it. A checksum counts only if it does not match the part that came with it. part is nil
// for a request without one.
func (u *Upload) declare(h http.Header, part *integrity.Verifier) {
	u.mu.Lock()
	defer u.mu.Unlock()
	names := []string{"OC-Total-Length", "OC-Checksum", "X-File-MD5"}
	if part != nil && part.Verify() == nil {
		names = names[:1]
	}
	u.declared = u.declared.Clone() // a checkpoint may be reading the map
	for _, name := range names {
		if value := strings.Join(h.Values(name), " "); value != "" && len(value) <= maxDeclarationBytes {
			u.declared.Set(name, value)
		}
	}
}

// newPartVerifier returns a verifier for those checksums in h that may describe a part or its file.
func newPartVerifier(h http.Header) *integrity.Verifier {
	return integrity.NewVerifier(integrity.File, http.Header{"Oc-Checksum": h["Oc-Checksum"], "X-File-Md5": h["X-File-Md5"]})
}

// checkPartRange compares the position of a part with its OC-Chunk-Offset header, and with its name
// if that has the form FIRST-LAST. Some clients count LAST as part of the range, and some do not.
func checkPartRange(name string, h http.Header, start, end int64) error {
	if offset, err := strconv.ParseInt(h.Get("OC-Chunk-Offset"), 10, 64); err == nil && offset != start {
		return ErrMissingParts
	}
	firstText, lastText, _ := strings.Cut(name, "-")
	first, _ := strconv.ParseInt(firstText, 10, 64) // the caller has parsed it
	if last, err := strconv.ParseInt(lastText, 10, 64); err == nil && first == start && last != end && last != end-1 {
		return space.ErrUploadPartsMismatch
	}
	return nil
}

// RecordContact notes that the client has sent, listed or tried to finish the parts at this box.
func (u *Upload) RecordContact() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.lastContact = time.Now()
}

// mayLackLastParts reports whether the parts look like the start of a longer file that the client
// has since sent to another house. Android and rclone reuse the ID of an interrupted upload, and may
// declare neither a length nor a checksum. They finish right after their last part. That part is
// rarely full, which means a whole number of KiB and as large as the part before. The caller must
// hold u.mu.
func (u *Upload) mayLackLastParts() bool {
	n := len(u.completeParts)
	if n == 0 {
		return true
	}
	last, previous := u.completeParts[n-1].Size, u.completeParts[max(0, n-2)].Size
	return last%1024 == 0 && last == previous && time.Since(u.lastContact) > maxFinishDelay
}

// newFileVerifier returns a verifier for the header of the final request and for what earlier
// requests have declared. It returns [ErrMissingParts] if there is nothing to verify and the file
// may be incomplete.
func (u *Upload) newFileVerifier(h http.Header) (*integrity.Verifier, error) {
	scope := integrity.File
	if integrity.NewVerifier(integrity.Body, h).Verify() != nil { // they do not describe the request's empty body
		scope |= integrity.Body
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if v := integrity.NewVerifier(scope, h, u.declared); !v.IsEmpty() || !u.mayLackLastParts() {
		return v, nil
	}
	return nil, ErrMissingParts
}
