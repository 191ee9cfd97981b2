package bootconfig

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

const (
	// sectorSize is the unit, in bytes, that an SD card writes atomically.
	sectorSize = 512
	// wipeMarker starts a file whose wipe is in progress. It fits in one sector, and no text file
	// starts with it.
	wipeMarker = "#\x00redhen"
	// wipedFilePrefix starts a file that has been wiped. It is followed by a digest of everything
	// after the first line.
	wipedFilePrefix = "# redhen has read this file "
)

// hasWipeMarker reports whether b starts with wipeMarker, which means that the wipe of the file has
// started. Such a file is not parsed again, because its settings were stored before the marker was
// written.
func hasWipeMarker(b []byte) bool { return bytes.HasPrefix(b, []byte(wipeMarker)) }

// isWiped reports whether the file is unchanged since it was wiped. A file that has been edited
// since is read like any other.
func isWiped(b []byte) bool {
	head, rest, ok := bytes.Cut(b, []byte("\n"))
	return ok && bytes.HasPrefix(head, []byte(wipedFilePrefix)) && bytes.HasPrefix(head[len(wipedFilePrefix):], []byte(shortDigest(rest)))
}

func shortDigest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:8])
}

// wipedFileContent returns the text that replaces a settings file when its secrets are wiped. The
// text lists the settings that are not secret. It is generated from s and not from the original
// file, so that no secret can slip through.
func wipedFileContent(s Settings) []byte {
	body := "\n"
	if !s.IsZero() {
		body = "\n# Taken over:\n" + commentOut(EncodeTOML(s.WithoutSecrets()))
	}
	head := wipedFilePrefix + shortDigest([]byte(body)) + " and removed its secrets. Write a new file to change something.\n"
	return []byte(head + body)
}

// commentOut drops the first line of b and turns the other lines into comments.
func commentOut(b []byte) string {
	var out strings.Builder
	_, b, _ = bytes.Cut(b, []byte("\n"))
	for line := range strings.Lines(string(b)) {
		if strings.TrimSpace(line) != "" {
			out.WriteString("# " + line)
		}
	}
	return out.String()
}

// wipeSecrets removes the secrets from a file whose settings have been stored. Each step is durable
// before the next one starts:
//
//   - wipeMarker is written at the start of the file, so that what remains after a power cut is
//     never mistaken for settings.
//   - The rest of the file is overwritten with blank lines.
//   - A summary without secrets is written. Its first sector, which replaces the marker, is written
//     last.
//
// The file never grows, so the wipe also works on a full card. A file with a one-time request, such
// as a password reset, is removed after the second step.
func (f *cardFile) wipeSecrets(card Volume) error {
	if f.size < int64(len(wipeMarker)) {
		return card.Remove(f.name) // too short for the marker; only a request file, such as an empty redhen-reset.txt, gets here
	}
	h, err := card.Open(f.name)
	if err != nil {
		return fmt.Errorf("wipe %s: %w", f.name, err)
	}
	defer h.Close()
	if err := overwriteWithBlanks(h, f.size); err != nil {
		return fmt.Errorf("wipe %s: %w", f.name, err)
	}
	if f.isOneTimeRequest {
		return card.Remove(f.name)
	}
	text := wipedFileContent(f.settings)
	if int64(len(text)) > f.size {
		text = nil
	}
	if err := rewriteMarkedFile(h, text); err != nil {
		return fmt.Errorf("wipe %s: %w", f.name, err)
	}
	return nil
}

// overwriteWithBlanks writes wipeMarker at the start of the file and overwrites the rest with
// newlines.
func overwriteWithBlanks(h File, size int64) error {
	if err := writeAndSync(h, []byte(wipeMarker), 0); err != nil {
		return err
	}
	blanks := bytes.Repeat([]byte("\n"), int(min(size, MaxFileSize)))
	for at := int64(len(wipeMarker)); at < size; at += int64(len(blanks)) {
		if _, err := h.WriteAt(blanks[:min(int64(len(blanks)), size-at)], at); err != nil {
			return err
		}
	}
	return h.Sync()
}

// rewriteMarkedFile replaces the content of a file that starts with wipeMarker with text, and
// overwrites the marker last. The file must be at least as long as text.
func rewriteMarkedFile(h File, text []byte) error {
	if len(text) > sectorSize {
		if err := writeAndSync(h, text[sectorSize:], sectorSize); err != nil {
			return err
		}
	}
	if err := h.Truncate(int64(len(text))); err != nil {
		return err
	}
	if err := h.Sync(); err != nil {
		return err
	}
	return writeAndSync(h, text[:min(len(text), sectorSize)], 0)
}

func writeAndSync(h File, b []byte, at int64) error {
	if len(b) == 0 {
		return nil
	}
	if _, err := h.WriteAt(b, at); err != nil {
		return err
	}
	return h.Sync()
}
