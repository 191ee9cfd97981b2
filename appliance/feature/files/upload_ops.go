package files

import (
	"cmp"
	"context"
	"time"

	"redhen/appliance/account/audit"
	"redhen/appliance/circle"
	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/raftnode/storage/manifest"
)

// Uploads adds files to a user's own files, by the same rules as an upload on the pages.
type Uploads struct {
	Circle *circle.Circle
	Spaces ops.SpaceProvider
	Audit  *audit.Log
}

// Operations returns the operations of this family.
func (s Uploads) Operations() []ops.Operation {
	own := ops.Opener[ownFiles]{Field: "As", Open: s.open}
	return []ops.Operation{
		ops.Bind(fileapi.UploadFile, ops.Opened(own, uploadFile)),
		ops.Bind(fileapi.CreateFolder, ops.Opened(own, createFolder)),
	}
}

// ownFiles is a user's view of their own space.
type ownFiles struct {
	*space.FS
	login string
}

func (s Uploads) open(ctx context.Context, by api.Caller, login string) (ownFiles, error) {
	id, err := ops.ActingUser(s.Circle, login, "")
	if err != nil {
		return ownFiles{}, err
	}
	user, err := ops.AccountByID(s.Circle, id)
	if err != nil {
		return ownFiles{}, err
	}
	ops.AuditFor(s.Audit, by, id).Record(id, audit.FilesRead, "") // the responses reveal which files exist
	fs, err := s.Spaces.Space(ctx, id, user.LoginName)
	return ownFiles{fs, user.LoginName}, err
}

func createFolder(ctx context.Context, own ownFiles, in fileapi.CreateFolderRequest) (fileapi.CreatedFolder, error) {
	path, err := own.EnsureFolder(ctx, space.SanitizePath(in.Path))
	return fileapi.CreatedFolder{Path: path, Login: own.login}, err
}

func uploadFile(ctx context.Context, own ownFiles, in fileapi.UploadFileRequest) (fileapi.UploadedFile, error) {
	name := space.SanitizePath(in.Name)
	folder, err := space.Clean(in.Folder)
	if err := cmp.Or(err, space.CheckName(name)); err != nil {
		return fileapi.UploadedFile{}, err
	}
	if path, ok := own.findIntactCopy(ctx, folder, name, in.Fingerprint); ok {
		return fileapi.UploadedFile{Path: path, Unchanged: true}, nil
	}
	content, err := own.stageUpload(ctx, in)
	if err != nil {
		return fileapi.UploadedFile{}, err
	}
	modTime := time.UnixMilli(in.ModTime)
	if in.ModTime == 0 || !space.IsValidFileTime(modTime) {
		modTime = time.Time{}
	}
	result, err := own.AddUnique(ctx, space.Join(folder, name), content, modTime)
	return fileapi.UploadedFile{
		Path:             cmp.Or(result.Info.Path, result.Info.Name), // the path is unknown if the folder has just moved
		Unchanged:        result.SameContentExisted,
		DurableCopyCount: result.DurableCopyCount,
	}, err
}

// findIntactCopy returns the file that an earlier upload of the same content has created under the
// name, or under a numbered variant of it. Repeating an upload thus needs neither time nor free space.
func (own ownFiles) findIntactCopy(ctx context.Context, folder, name, fingerprint string) (path string, ok bool) {
	for n := 1; fingerprint != ""; n++ {
		path = space.Join(folder, space.NumberedName(name, n))
		existing, info, err := own.StatWithFingerprint(ctx, path)
		if err != nil {
			break // the upload reports a lasting error
		}
		if !info.IsDir && fileapi.FormatFingerprint(existing) == fingerprint {
			// AddUnique repairs a file whose content is missing, and keeps a photo that had come back.
			return path, !info.IsReuploaded() && !own.IsContentMissing(ctx, path)
		}
	}
	return "", false
}

// stageUpload stores the body of a request, and checks it against the request's fingerprint.
func (own ownFiles) stageUpload(ctx context.Context, in fileapi.UploadFileRequest) (manifest.Content, error) {
	if err := own.CheckFreeSpace(ctx, max(in.Size, 0)); err != nil {
		return manifest.Content{}, err
	}
	content, err := own.Stage(ctx, space.WithSizeHint(in.Content, in.Size))
	if err == nil && in.Fingerprint != "" && fileapi.FormatFingerprint(content.Fingerprint()) != in.Fingerprint {
		err = space.ErrUploadTruncated
	}
	return content, err
}
