package nextcloud

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/feature/apps/nextcloud/mounts"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/download"
	"redhen/provision/ident"
)

// The phone apps play video and audio from a streaming address, which their players fetch without a
// password. The address has the form /remote.php/direct/FILEID.TICKET. It is a credential, so no log
// message or error may contain it.
const (
	streamRoot = "/remote.php/direct"
	// streamLifetime covers a long video with breaks, because a player never asks for a new address.
	streamLifetime = 6 * time.Hour
	// maxStreamFormBytes limits the body of a request for a streaming address.
	maxStreamFormBytes = 4 << 10
)

// TicketIssuer issues and verifies the tickets that stand in for an app's password. See
// [account.Authenticator.IssuePasswordTicket].
type TicketIssuer interface {
	IssueTicket(user ident.AccountID, password, scope string) (string, error)
	// AuthenticateTicket returns the ticket's user, with the access that the user has now. Its errors
	// are those of [account.Authenticator.VerifyPasswordTicket].
	AuthenticateTicket(ctx context.Context, ticket, scope string, maxAge time.Duration) (User, error)
}

func streamScope(fileID string) string { return "stream " + fileID }

// createStreamAddress returns a streaming address for the file whose ID the request's form names.
func (q *request) createStreamAddress() (any, error) {
	q.r.Body = http.MaxBytesReader(q.w, q.r.Body, maxStreamFormBytes)
	requestedID := q.r.FormValue("fileId")
	// FormValue ignores errors. The body fails if the password has changed since the request began.
	if _, err := io.Copy(io.Discard, q.r.Body); err != nil {
		return nil, statusError(http.StatusBadRequest)
	}
	file, err := q.findFreshByID(requestedID)
	if err != nil {
		return nil, err
	}
	if file.IsDir {
		return nil, statusError(http.StatusBadRequest)
	}
	fileID := file.Mount.FileID(file.NodeID)
	_, password, _ := q.r.BasicAuth()
	ticket, err := q.cfg.Tickets.IssueTicket(q.user.ID, password, streamScope(fileID))
	if err != nil {
		return nil, authError{err}
	}
	return jsonObject{"url": q.origin() + streamRoot + "/" + fileID + "." + ticket}, nil
}

// serveStream serves a streaming address. An address that has ended gets the same 404 as a missing
// file. Status 401 would make the player ask for a password.
func (q *request) serveStream() (err error) {
	if q.r.Method != http.MethodGet && q.r.Method != http.MethodHead {
		q.w.Header().Set("Allow", "GET, HEAD")
		return statusError(http.StatusMethodNotAllowed)
	}
	fileID, ticket, _ := strings.Cut(strings.TrimPrefix(q.path, streamRoot+"/"), ".")
	q.user, err = q.cfg.Tickets.AuthenticateTicket(q.r.Context(), ticket, streamScope(fileID), streamLifetime)
	if errors.Is(err, account.ErrInvalidTicket) {
		return space.ErrNotFound
	}
	if err != nil {
		return err
	}
	q.initMountTree()
	file, err := q.findFreshByID(fileID)
	if err != nil {
		return err
	}
	return q.sendToPlayer(file)
}

// findFreshByID is like [mounts.Tree.FindByID], but also finds a file that another house has only just
// stored.
func (q *request) findFreshByID(id string) (mounts.Entry, error) {
	file, err := q.mountTree.FindByID(q.r.Context(), id)
	if !errors.Is(err, space.ErrNotFound) {
		return file, err
	}
	ctx, cancel := context.WithTimeout(q.r.Context(), phoneReadBarrierTimeout)
	defer cancel()
	candidates, _ := q.mountTree.MountsForID(id) // the second lookup reports the error
	for _, m := range candidates {
		_ = m.ReadState.Barrier(ctx) // a box that cannot catch up answers from the files that it has
	}
	return q.mountTree.FindByID(q.r.Context(), id)
}

// sendToPlayer sends a file, or the requested ranges of it. Anybody with the address can open it in a
// browser, at the origin of the web pages. Everything but video and audio is therefore a download
// without a type.
func (q *request) sendToPlayer(entry mounts.Entry) error {
	file, err := entry.Mount.Files.Open(q.r.Context(), entry.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	info := file.Info()
	if info.NodeID != entry.NodeID { // another file has just taken the name
		return space.ErrNotFound
	}
	header := q.w.Header()
	mediaType := space.ContentType(info.Name)
	if !strings.HasPrefix(mediaType, "video/") && !strings.HasPrefix(mediaType, "audio/") {
		mediaType = "application/octet-stream"
		header.Set("Content-Disposition", "attachment")
	}
	header.Set("Content-Type", mediaType)
	header.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	header.Set("Referrer-Policy", "no-referrer")
	header.Set("ETag", info.ETag())
	return download.ServeContent(q.w, q.r, info.ModTime, file)
}
