package fileapi

import (
	"context"
	"encoding/hex"
	"io"

	"redhen/appliance/frontend/api"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

var (
	// UploadFile adds a file to an existing folder of a user's own files. It never replaces a file. If
	// the name is taken by other content, the new file gets a number, as in "report (2).pdf".
	UploadFile = api.Op[UploadFileRequest, UploadedFile]{Route: "POST /v1/files", Access: api.User, NeedsCircle: true}
	// CreateFolder creates a folder in a user's own files, with its parents, unless it exists. If a
	// file has its name, the folder gets a number.
	CreateFolder = api.Op[CreateFolderRequest, CreatedFolder]{Route: "POST /v1/folders", Access: api.User, NeedsCircle: true}
)

// UploadFileRequest has the content of a file as its body.
type UploadFileRequest struct {
	As     string `json:"-" query:"as" self:"true"` // the login name of the user; by default the only user of the circle
	Folder string `json:"-" query:"folder"`         // a path
	Name   string `json:"-" query:"name"`           // control characters are dropped, and a long name is shortened
	// ModTime is the time of the file's last change, in Unix milliseconds. Zero means now.
	ModTime int64 `json:"-" query:"modified"`
	// Fingerprint is optional, and is a hash of the content that redhen's own client computes.
	// The box then does not read a body that it already has, and refuses a body that differs.
	Fingerprint string `json:"-" query:"fingerprint"`
	api.Upload
}

// UploadedFile describes a file that the box has stored durably, or that it already had.
type UploadedFile struct {
	Path string `json:"path"`
	// Unchanged reports that the file at this path already had the content.
	Unchanged bool `json:"same,omitempty"`
	// DurableCopyCount is the number of houses that have a new file on disk.
	DurableCopyCount int `json:"kept,omitempty"`
}

// CreateFolderRequest names a folder in a user's own files.
type CreateFolderRequest struct {
	As   string `json:"-" query:"as" self:"true"` // the login name of the user; by default the only user of the circle
	Path string `json:"-" query:"path"`
}

// CreatedFolder describes a folder that exists.
type CreatedFolder struct {
	Path  string `json:"path"`
	Login string `json:"login"` // of the user who has the folder
}

// ReadFingerprint reads content to its end, and returns its [UploadFileRequest.Fingerprint] and size.
func ReadFingerprint(ctx context.Context, content io.Reader) (fingerprint string, size int64, _ error) {
	c, err := manifest.Build(ctx, content, func(_ context.Context, b []byte) (chunk.Hash, error) { return chunk.Sum(b), nil })
	return FormatFingerprint(c.Fingerprint()), c.Size, err
}

// FormatFingerprint returns a fingerprint in the form of [UploadFileRequest.Fingerprint].
func FormatFingerprint(f manifest.Fingerprint) string { return hex.EncodeToString(f.Sum[:]) }
