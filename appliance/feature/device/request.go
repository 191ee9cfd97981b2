package device

import (
	"context"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

const (
	// contactResolution is how long a box ignores further connections of a device.
	contactResolution = time.Hour
	// addressResolution applies instead if the address differs. A client may alternate between two.
	addressResolution = 10 * time.Minute
	maxHostBytes      = 100
)

// IsPhoneApp reports whether a User-Agent header is that of a Nextcloud or ownCloud phone app.
func IsPhoneApp(agent string) bool {
	return strings.Contains(agent, "Nextcloud-android") || strings.Contains(agent, "Nextcloud-iOS") || strings.Contains(agent, "ownCloud-android")
}

// request is what the context of an HTTP request knows about its device.
type request struct {
	tracker    *Tracker
	isPhoneApp bool
	accountID  atomic.Pointer[ident.AccountID] // set before deviceID
	deviceID   atomic.Pointer[string]          // nil unless an app password has authenticated the request
}

type requestKey struct{}

// Middleware returns a handler that records the use of app passwords in next. It also enables
// [RecordUpload] and [MarkIfDeleted] for the request, and early acknowledgements for a phone app.
func (t *Tracker) Middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := &request{tracker: t, isPhoneApp: IsPhoneApp(r.UserAgent())}
		ctx := r.Context()
		if q.isPhoneApp && (strings.HasPrefix(r.URL.Path, "/remote.php/dav/uploads/") || r.Method == http.MethodPut && strings.HasPrefix(r.URL.Path, "/remote.php/")) {
			ctx = withEarlyAckIf(r, func() bool { return q.deviceID.Load() != nil && !t.Waits(*q.accountID.Load(), *q.deviceID.Load()) })
		}
		ctx = account.WithAppPasswordObserver(ctx, func(id ident.AccountID, device string) {
			q.accountID.Store(&id)
			q.deviceID.Store(&device)
			t.recordContact(id, device, r)
		})
		next.ServeHTTP(w, r.WithContext(context.WithValue(ctx, requestKey{}, q)))
	})
}

func (t *Tracker) recordContact(id ident.AccountID, device string, r *http.Request) {
	now, host := t.cfg.Now(), r.Host[:min(len(r.Host), maxHostBytes)]
	contact, isNew := record{FirstSeenAt: now.Unix(), SeenAt: now.Unix(), Address: "http://" + host, Box: t.cfg.Box, IsPhoneApp: IsPhoneApp(r.UserAgent())}, false
	if r.TLS != nil {
		contact.Address = "https://" + host
	}
	t.withUser(id, func(u *user) {
		last := u.lastContacts[device]
		age := now.Sub(time.Unix(last.SeenAt, 0)).Abs()
		if isNew = age >= contactResolution || age >= addressResolution && last.Address != contact.Address; isNew {
			u.lastContacts[device] = contact
		}
	})
	if !isNew {
		return
	}
	if r.TLS != nil && !t.cfg.IsHouseName(r.Host) {
		contact.Box = ""
	}
	t.addToDevice(id, device, contact)
}

// photoUpload returns the request of ctx if it writes a photo or video to its user's own files.
func photoUpload(ctx context.Context, files *space.FS, name string) *request {
	q, ok := ctx.Value(requestKey{}).(*request)
	if !ok || strings.HasPrefix(name, ".") || !photometa.IsPhotoOrVideo(name) {
		return nil
	}
	if acc, err := q.tracker.account(files.Account()); err != nil || acc.PersonalSpace != files.Identity().Shard {
		return nil
	}
	return q
}

// RecordUpload notes that the request of ctx has stored a file. It ignores everything but the
// photos and videos in the user's own files.
func RecordUpload(ctx context.Context, files *space.FS, file space.Info) {
	q := photoUpload(ctx, files, file.Name)
	if q == nil || file.Size == 0 {
		return
	}
	now := q.tracker.cfg.Now().Unix()
	if file.IsReuploaded() {
		q.tracker.add(files.Account(), accountRecord{ReuploadedAt: now})
	}
	if device := q.deviceID.Load(); device != nil {
		p := photo{file.NodeID, file.VersionID, min(file.ModTime.Unix(), now)}
		q.tracker.addToDevice(files.Account(), *device, record{UploadedAt: now, UploadDays: 1, Photos: []photo{p}})
	}
}

// MarkIfDeleted returns the [space.PutOptions.PropsForNewFile] for an upload to the path p. If the
// request of ctx comes from a phone app, that function marks content that the user has deleted.
func MarkIfDeleted(ctx context.Context, files *space.FS, p string) func(manifest.Content) map[string][]byte {
	q := photoUpload(ctx, files, path.Base(p))
	if q == nil || !q.isPhoneApp {
		return nil
	}
	return func(c manifest.Content) map[string][]byte {
		if !q.tracker.wasDeleted(ctx, files.Account(), files.Identity().Shard, c) {
			return nil
		}
		return space.ReuploadedProps(c.Size)
	}
}
