//go:build long

package appliancetest_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/vault"
	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/bucketstest"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/services/email"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/oidc"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/servicestest"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/datakind"
)

// sampleBytes is the least size of the content of a sample.
const sampleBytes = 4000

// kindSample is one item of a kind of data.
type kindSample struct {
	// state describes the item as a box sees it. It is empty if the item is gone or does not work.
	state func(*appliancetest.Box) string
	trace string                    // appears in an export that includes the item
	space ident.ShardID             // set for a shared space
	ref   circlestate.CredentialRef // set for a credential that keepers review after a theft

	before    string // the state before the event
	usedBytes int64  // what the item added to its owner's usage
	writeErr  error  // from storing its content
}

// sampleOwner is a user who has created one item of every kind at one box.
type sampleOwner struct {
	t       *testing.T
	box     *appliancetest.Box
	login   string
	id      ident.AccountID
	members []circlestate.SpaceMember // of the user's shared spaces
	samples map[*datakind.Kind]*kindSample
	current *kindSample // the item that is being created
}

func newSampleOwner(t *testing.T, box *appliancetest.Box, login string, members ...circlestate.SpaceMember) *sampleOwner {
	box.AddAccount(login)
	return &sampleOwner{t: t, box: box, login: login, id: appliancetest.MustAccountID(t, box, login), members: members, samples: map[*datakind.Kind]*kindSample{}}
}

// createSamples creates an item of every kind. It fails for a kind that has no sample.
func (o *sampleOwner) createSamples() *sampleOwner {
	for i, k := range datakind.All() {
		s, used := &kindSample{trace: fmt.Sprintf("%s-trace-%02d", o.login, i)}, o.usedBytes()
		o.current, o.samples[k] = s, s
		if !o.createContent(k, s) && !o.createCredential(k, s) && !o.createCircleSetting(k, s) {
			o.t.Fatalf("%s: the kind has no sample", k.Name)
		}
		s.usedBytes = o.usedBytes() - used
	}
	return o
}

// recordStates remembers the state of all items, each of which must work.
func (o *sampleOwner) recordStates() {
	for _, k := range datakind.All() {
		s := o.samples[k]
		must(o.t, s.writeErr)
		testkit.WaitUntil(o.t, k.Name+" work", time.Minute, time.Second, func() bool { s.before = s.state(o.box); return s.before != "" })
	}
}

func (o *sampleOwner) usedBytes() int64 { return o.box.RaftNode().UserQuotas()[o.id].UsedBytes }

func (o *sampleOwner) body() string { return o.current.trace + strings.Repeat(".", sampleBytes) }

func (o *sampleOwner) noteWrite(_ any, err error) {
	o.current.writeErr = errors.Join(o.current.writeErr, err)
}

func (o *sampleOwner) propose(c circlestate.Command) {
	if out, err := o.box.RaftNode().ProposeCommand(o.t.Context(), c); err != nil || out.Code != circlestate.Done {
		o.t.Fatalf("%s: %q, %v", o.current.trace, out.Code, err)
	}
}

func (o *sampleOwner) account(b *appliancetest.Box) circlestate.Account {
	return appliancetest.ReadCircleState(o.t, b, func(v circlestate.View) circlestate.Account { a, _ := v.Account(o.id); return a })
}

// open opens a space as its current owner.
func (o *sampleOwner) open(b *appliancetest.Box, id ident.ShardID) *space.FS {
	s := appliancetest.SpaceRecord(o.t, b, id)
	files, err := b.Space(o.t.Context(), s.OwnerID, s.Name)
	must(o.t, err)
	return files
}

// digestOf returns a short description of what r has, or "" if it cannot be read.
func digestOf[R io.ReadCloser](r R, err error) string {
	if err != nil {
		return ""
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	return stateIf(err == nil, fmt.Sprintf("%.4x", sha256.Sum256(b)))
}

func stateIf(works bool, state string) string {
	if works {
		return state
	}
	return ""
}

func worksIf(_ any, err error) string { return stateIf(err == nil, "works") }

func (o *sampleOwner) fileState(id ident.ShardID, path string) func(*appliancetest.Box) string {
	return func(b *appliancetest.Box) string { return digestOf(o.open(b, id).Open(o.t.Context(), path)) }
}

func (o *sampleOwner) putFile(id ident.ShardID, path, body string) {
	o.noteWrite(o.open(o.box, id).Put(o.t.Context(), path, strings.NewReader(body), space.PutOptions{}))
	o.current.state = o.fileState(id, path)
}

func (o *sampleOwner) putObject(id ident.ShardID, body string) {
	ctx, name := o.t.Context(), catalog.ObjectPrefix+"key"
	content, err := o.box.RaftNode().Space(id).UploadObject(ctx, strings.NewReader(body), 0)
	if o.noteWrite(nil, err); err == nil {
		o.noteWrite(o.box.RaftNode().Space(id).WriteObjects(ctx, o.id, raftnode.ObjectWrite{Put: &catalog.Object{Name: name, Content: content}}))
	}
	o.current.state = func(b *appliancetest.Box) string {
		_, r, err := bucketsOf(b).OpenObject(ctx, bucket.Bucket{ID: id}, name)
		return digestOf(r, err)
	}
}

func (o *sampleOwner) putItem(kind organizer.CollectionKind, item string) {
	ctx, personal, name := o.t.Context(), o.account(o.box).PersonalSpace, "item"+kind.FileExtension()
	collections, err := organizerOf(o.box).Collections(ctx, o.open(o.box, personal), kind)
	must(o.t, err)
	o.noteWrite(organizerOf(o.box).Put(ctx, o.open(o.box, personal), collections[0], name, []byte(strings.ReplaceAll(item, "\n", "\r\n")), organizer.Preconditions{}))
	o.current.state = o.fileState(personal, "/"+string(kind)+"/Personal/"+name)
}

// share makes id the space of the current item, and adds the members to it.
func (o *sampleOwner) share(id ident.ShardID, err error) ident.ShardID {
	must(o.t, err)
	for _, m := range o.members {
		o.propose(circlestate.Command{SetMember: &circlestate.SetMember{Space: id, Account: m.Account, Permission: m.Permission}})
	}
	o.current.space = id
	return id
}

func (o *sampleOwner) createContent(k *datakind.Kind, s *kindSample) bool {
	ctx, personal := o.t.Context(), o.account(o.box).PersonalSpace
	switch k {
	case datakind.Files:
		o.putFile(personal, "/file", o.body())
	case datakind.PhotoDetails:
		var photo bytes.Buffer
		must(o.t, jpeg.Encode(&photo, image.NewGray(image.Rect(0, 0, 8, 8)), nil))
		o.putFile(personal, "/photo.jpg", photo.String())
		o.noteWrite(o.open(o.box, personal).SetProps(ctx, "/photo.jpg", map[string][]byte{photometa.CaptionProp: []byte(o.body())}, space.WriteOptions{}))
		s.state = func(b *appliancetest.Box) string {
			info, _ := o.open(b, personal).Stat(ctx, "/photo.jpg")
			return strings.TrimRight(string(info.Props[photometa.CaptionProp]), ".")
		}
	case datakind.Versions:
		o.putFile(personal, "/edited", o.body())
		o.putFile(personal, "/edited", "new")
		s.state = func(b *appliancetest.Box) string {
			versions, _ := o.open(b, personal).Versions(ctx, "/edited")
			return stateIf(len(versions) == 2, "two versions")
		}
	case datakind.Trash:
		o.putFile(personal, "/deleted", o.body())
		o.noteWrite(o.open(o.box, personal).Remove(ctx, "/deleted", space.WriteOptions{}))
		s.state = func(b *appliancetest.Box) string {
			if items, _, _ := o.open(b, personal).ListTrash(ctx, "", 10); len(items) == 1 {
				return digestOf(o.open(b, personal).OpenTrashed(ctx, items[0]))
			}
			return ""
		}
	case datakind.Calendars:
		o.putItem(organizer.KindCalendar, "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:test\nBEGIN:VEVENT\nUID:1\nDTSTAMP:20260101T000000Z\nDTSTART:20260101T100000Z\nDESCRIPTION:"+o.body()+"\nEND:VEVENT\nEND:VCALENDAR\n")
	case datakind.Contacts:
		o.putItem(organizer.KindAddressBook, "BEGIN:VCARD\nVERSION:3.0\nUID:1\nFN:Ben\nNOTE:"+o.body()+"\nEND:VCARD\n")
	case datakind.Albums:
		a, err := albumsOf(o.box).CreateAlbum(ctx, o.id, album.CreateOptions{Title: "Album", IsSharedFolder: true})
		o.putFile(o.share(a.ID, err), "/file", o.body())
	case datakind.FolderShares:
		o.shareFolder(s)
	case datakind.LibraryShares:
		member := o.shareMember()
		must(o.t, albumsOf(o.box).ShareLibrary(ctx, o.id, member, time.Time{}))
		s.ref, s.state = o.shareRef(circlestate.Share{Space: personal}, member), func(b *appliancetest.Box) string {
			list, _ := albumsOf(b).LibrariesFrom(o.id)
			return stateIf(len(list) == 1, "shared")
		}
	case datakind.Sites:
		w, err := sitesOf(o.box).Create(ctx, o.id, site.CreateOptions{Title: o.login + " site"})
		o.putFile(o.share(w.ID, err), site.PublicDir+"/index.html", o.body())
	case datakind.Buckets:
		b, err := bucketsOf(o.box).Create(ctx, o.id, o.login+"-bucket", false)
		o.putObject(o.share(b.ID, err), o.body())
	case datakind.BucketHistory:
		protected, err := bucketsOf(o.box).Create(ctx, o.id, o.login+"-protected", true)
		o.putObject(o.share(protected.ID, err), o.body())
		o.putObject(protected.ID, "new")
		s.state = func(b *appliancetest.Box) string {
			stats, _ := bucketsOf(b).Stats(ctx, protected)
			return stateIf(stats.RetainedBytes > sampleBytes, "has history")
		}
	case datakind.Services:
		w, err := servicesOf(o.box).Create(ctx, o.id, o.serviceName(), service.Change{})
		o.putObject(o.share(w.ID, err), o.body())
	case datakind.Programs:
		o.installProgram(s)
	}
	return s.state != nil
}

// installProgram creates a hosted service with data.
func (o *sampleOwner) installProgram(s *kindSample) {
	h := servicestest.CreateHostedRecords(o.t, o.box, o.id, o.login+"-forum", servicestest.SecretVariable("SALT", "replaced"))
	saved := *appliancetest.SpaceRecord(o.t, o.box, h.ID).Program()
	label := hosting.EncodeLabel(saved, "")
	must(o.t, h.Install(o.box, circlestate.Variable{Name: "MODE", Value: "open"}, servicestest.SecretVariable("SALT", "current")))
	o.noteWrite(nil, errors.Join(h.Put(h.Store(o.box), "sample", o.body()), h.SaveLabelledSnapshot(h.Store(o.box), s.trace, label)))
	canGoBack := func(b *appliancetest.Box) bool {
		now, err := servicesOf(b).ByName(h.Name)
		if err != nil {
			return false
		}
		earlier, _ := servicesOf(b).EarlierSecrets(now, saved)
		return earlier.Values()["SALT"] == "replaced"
	}
	s.ref = circlestate.CredentialRef{Kind: circlestate.CredProgram, ID: append(binary.BigEndian.AppendUint64(nil, uint64(o.share(h.ID, nil))), o.box.ID()...)}
	s.state = func(b *appliancetest.Box) string {
		data := digestOf(h.Store(b).Open(o.t.Context(), "sample"))
		if data != "" && appliancetest.SpaceRecord(o.t, b, h.ID).Program().IsStopped {
			return string(datakind.Stopped)
		}
		return stateIf(h.HasValidClientSecret(b) && canGoBack(b), data)
	}
}

// shareMember returns the user with whom a folder and the library are shared: the first member, or
// else the keeper of the box.
func (o *sampleOwner) shareMember() ident.AccountID {
	return appliancetest.ReadCircleState(o.t, o.box, func(v circlestate.View) ident.AccountID {
		box, _ := v.Roster().Box(o.box.ID())
		return append(o.members, circlestate.SpaceMember{Account: box.KeeperID})[0].Account
	})
}

func (o *sampleOwner) shareRef(share circlestate.Share, member ident.AccountID) circlestate.CredentialRef {
	id := binary.BigEndian.AppendUint64(nil, uint64(share.ID()))
	return circlestate.CredentialRef{Kind: circlestate.CredShare, Account: o.id, ID: append(id, member...)}
}

// shareFolder shares a folder in place. The member writes its file, which counts for the owner.
func (o *sampleOwner) shareFolder(s *kindSample) {
	ctx, member := o.t.Context(), o.shareMember()
	_, err := o.open(o.box, o.account(o.box).PersonalSpace).Mkdir(ctx, "/shared", space.WriteOptions{})
	must(o.t, err)
	a, err := albumsOf(o.box).ShareFolder(ctx, o.id, "/shared", []circlestate.SpaceMember{{Account: member, Permission: circlestate.PermissionAdd, CanEdit: true}})
	must(o.t, err)
	o.noteWrite(albumsOf(o.box).FS(a, member).Put(ctx, "/file", strings.NewReader(o.body()), space.PutOptions{}))
	s.ref, s.state = o.shareRef(*a.Share, member), func(b *appliancetest.Box) string {
		files, err := b.Space(ctx, member, a.SpaceName)
		if err != nil {
			return ""
		}
		content := digestOf(files.Open(ctx, "/file"))
		if content != "" && files.ReadOnly() {
			return string(datakind.ReadOnly)
		}
		return content
	}
}

func (o *sampleOwner) serviceName() string { return o.login + "-wiki" }

// createLink creates a share link, which works if visitors can open it and its address can be shown.
func (o *sampleOwner) createLink(id ident.ShardID, path string) {
	ctx, s := o.t.Context(), o.current
	link, err := shareLinksOf(o.box).Create(ctx, o.id, sharelink.CreateOptions{Space: appliancetest.SpaceRecord(o.t, o.box, id).Name, Path: path, Settings: sharelink.Settings{AllowView: true}})
	must(o.t, err)
	s.trace, _ = shareLinksOf(o.box).URLKey(link)
	s.ref = circlestate.CredentialRef{Kind: circlestate.CredLink, Account: o.id, ID: link.KeyHash[:]}
	s.state = func(b *appliancetest.Box) string {
		_, hasAddress := shareLinksOf(b).URLKey(link)
		return stateIf(worksIf(shareLinksOf(b).Open(ctx, s.trace)) != "", fmt.Sprint("opens, address known: ", hasAddress))
	}
}

func (o *sampleOwner) createCredential(k *datakind.Kind, s *kindSample) bool {
	ctx, password := o.t.Context(), appliancetest.PasswordFor(o.login)
	var err error
	switch k {
	case datakind.Accounts:
		s.trace, s.ref = string(o.account(o.box).SealedKeeperKey), circlestate.CredentialRef{Kind: circlestate.CredAccount, Account: o.id}
		s.state = func(b *appliancetest.Box) string { return worksIf(b.Circle().Account(o.login)) }
	case datakind.Passwords:
		err = o.box.Circle().ChangePassword(ctx, o.login, password, password)
		s.trace, s.ref = string(o.account(o.box).PasswordRecord), circlestate.CredentialRef{Kind: circlestate.CredPassword, Account: o.id}
		s.state = func(b *appliancetest.Box) string {
			_, _, err := b.Authenticator().Login(ctx, o.login, password)
			return worksIf(nil, err)
		}
	case datakind.Passkeys:
		s.ref = circlestate.CredentialRef{Kind: circlestate.CredPasskey, Account: o.id, ID: []byte(s.trace + " credential")}
		o.propose(circlestate.Command{AddPasskey: &circlestate.AddPasskey{Account: o.id, Passkey: circlestate.Passkey{ID: s.ref.ID, PublicKey: []byte{1}}}})
		s.state = func(b *appliancetest.Box) string { return stateIf(len(o.account(b).Passkeys) == 1, "stored") }
	case datakind.Sessions:
		s.trace, _, err = o.box.Authenticator().IssueSession(o.id)
		s.state = func(b *appliancetest.Box) string { return worksIf(b.Authenticator().VerifySession(s.trace)) }
	case datakind.LoginLinks:
		s.trace, err = o.box.Authenticator().IssueCode(account.PurposeLogin, o.id, o.id, time.Hour)
		s.state = func(b *appliancetest.Box) string { return worksIf(b.Authenticator().VerifyCode(s.trace)) }
	case datakind.AppPasswords:
		_, s.trace, err = o.box.Circle().AddAppPassword(ctx, o.login, "Phone")
		s.state = func(b *appliancetest.Box) string {
			return worksIf(b.Authenticator().CheckPassword(ctx, o.login, s.trace))
		}
	case datakind.AccessKeys:
		key := bucketstest.NewKey(o.t, o.box, o.id, bucket.KeyOptions{})
		s.trace, s.state = key.Secret, func(b *appliancetest.Box) string {
			if found, err := bucketsOf(b).LookupKey(ctx, key.ID); !found.IsExposed {
				return worksIf(nil, err)
			}
			return string(datakind.HomeOnly)
		}
	case datakind.RunnerTokens:
		_, s.trace, err = servicesOf(o.box).AddRunner(ctx, o.id, o.serviceName(), "")
		s.state = func(b *appliancetest.Box) string {
			_, _, err := servicesOf(b).AuthenticateRunner(s.trace)
			return worksIf(nil, err)
		}
	case datakind.MetricsPasswords:
		s.trace, err = o.box.Core().Alerts.CreateMetricsKey(ctx, o.id)
		s.state = func(b *appliancetest.Box) string { return stateIf(b.Core().Alerts.HasMetricsKey(o.id), "stored") }
	case datakind.ServiceEmails: // choosing an address needs a mail server, so the sample stores the result
		id := o.samples[datakind.Services].space
		err = o.box.Core().Vault.Put(ctx, vault.AccountValueName(o.id, "service-email"), testkit.Value(json.Marshal(map[ident.ShardID]string{id: s.trace + "@example.org"})))
		s.state = func(b *appliancetest.Box) string {
			chosen, _ := email.New(email.Config{Vault: b.Core().Vault}).Chosen(o.id)
			return chosen[id]
		}
	case datakind.Invitations:
		invitation, inviteErr := o.box.Circle().InviteUser(ctx, o.id, "", "")
		s.trace, err = invitation.Code, inviteErr
		s.state = func(b *appliancetest.Box) string {
			_, ok := b.Circle().LookupInvitation(s.trace)
			return stateIf(ok, "open")
		}
	case datakind.FileLinks:
		o.createLink(o.account(o.box).PersonalSpace, "/photo.jpg")
	case datakind.AlbumLinks:
		o.createLink(o.samples[datakind.Albums].space, "/")
	case datakind.ProgramSecrets:
		h := servicestest.HostedRecords{T: o.t, Name: o.login + "-forum", Manager: o.id, ID: o.samples[datakind.Programs].space}
		err = h.Edit(o.box, func(p *circlestate.Program) { p.Env = append(p.Env, servicestest.SecretVariable("KEY", s.trace)) })
		s.state = h.Environment
	case datakind.ClientSecrets:
		s.trace, err = servicesOf(o.box).ResetClientSecret(ctx, o.id, o.serviceName())
		s.state = func(b *appliancetest.Box) string {
			refusal := refusalOfUnknownCode(o.t, b, o.serviceName(), s.trace)
			return stateIf(refusal == "invalid_grant", "authenticates")
		}
	}
	must(o.t, err)
	return s.state != nil
}

// putVaultValue stores a stand-in among the vault entries of a kind whose real entries need a mail
// server, a DNS provider or a certificate authority.
func (o *sampleOwner) putVaultValue(dir string) {
	name := dir + "/" + o.current.trace
	must(o.t, o.box.Core().Vault.Put(o.t.Context(), name, []byte(o.current.trace)))
	o.current.state = func(b *appliancetest.Box) string { value, _ := b.Core().Vault.Get(name); return string(value) }
}

// sealedState describes the sealed values below a name.
func (o *sampleOwner) sealedState(below string) func(*appliancetest.Box) string {
	return func(b *appliancetest.Box) string {
		return appliancetest.ReadCircleState(o.t, b, func(v circlestate.View) (state string) {
			for _, name := range v.SealedValueNames(below) {
				value, _ := v.SealedValue(name)
				state += fmt.Sprintf("%s %.4x ", name, sha256.Sum256(value.Value))
			}
			return state
		})
	}
}

func (o *sampleOwner) createCircleSetting(k *datakind.Kind, s *kindSample) bool {
	ctx := o.t.Context()
	switch k {
	case datakind.DeviceSettings:
		name := vault.AccountValueName(o.id, "device-settings")
		must(o.t, o.box.Core().Vault.Put(ctx, name, fmt.Appendf(nil, `{%q:{"answered":true,"deletes":true}}`, s.trace)))
		s.state = func(b *appliancetest.Box) string {
			settings, _ := b.Core().Vault.Get(name)
			return string(settings)
		}
	case datakind.AlertSettings:
		must(o.t, o.box.Core().Alerts.SetEmailAddress(ctx, o.id, s.trace+"@example.org"))
		s.state = func(b *appliancetest.Box) string { to, _ := b.Core().Alerts.Contact(o.id); return to.EmailAddress }
	case datakind.PublicBuckets:
		id := o.samples[datakind.Buckets].space
		must(o.t, bucketsOf(o.box).SetPublic(ctx, o.id, appliancetest.SpaceRecord(o.t, o.box, id).Name, []string{s.trace}, true))
		s.ref = circlestate.CredentialRef{Kind: circlestate.CredPublicBucket, Account: o.id, ID: append(binary.BigEndian.AppendUint64(nil, uint64(id)), o.box.ID()...)}
		s.state = func(b *appliancetest.Box) string {
			return strings.Join(appliancetest.SpaceRecord(o.t, b, id).Bucket.PublicPrefixes, " ")
		}
	case datakind.Domains:
		id := o.samples[datakind.Sites].space
		must(o.t, sitesOf(o.box).AddDomain(ctx, o.id, appliancetest.SpaceRecord(o.t, o.box, id).Name, s.trace+".example"))
		s.state = func(b *appliancetest.Box) string {
			return strings.Join(appliancetest.SpaceRecord(o.t, b, id).Site.Domains, " ")
		}
	case datakind.SigningKey: // the circle creates it for the first service
		s.state = func(b *appliancetest.Box) string {
			_, modulus, _ := strings.Cut(appliancetest.NewHTTPSSession(o.t, b).Get(oidc.KeysPath).Body, `"n":`)
			return fmt.Sprintf("%.20s", modulus)
		}
	case datakind.CircleSecret:
		s.state = o.sealedState("ring/secret")
	case datakind.Certificates: // package certs tests the replacement itself; this state shows that it has run
		o.putVaultValue("certs")
		stored := s.state
		s.state = func(b *appliancetest.Box) string {
			generation, _ := b.Core().Vault.Get("domain/rotated")
			return stateIf(stored(b) != "", "generation "+string(generation))
		}
	case datakind.PublicName:
		o.putVaultValue("domain")
	case datakind.MailServer:
		o.putVaultValue("mail")
	case datakind.Backups:
		_, err := backupsOf(o.box).Add(ctx, backup.Target{Kind: backup.Disk, Name: s.trace, VolumeID: s.trace})
		must(o.t, err)
		s.state = func(b *appliancetest.Box) string {
			code, _ := backupsOf(b).Code(o.id)
			return stateIf(len(backupsOf(b).Targets()) > 0, string(code))
		}
	case datakind.RecoveryCode: // a stand-in beside the records of package disklock
		o.propose(circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: "lock/" + s.trace + "/code", Value: []byte(s.trace)}})
		s.state = o.sealedState("lock/" + s.trace)
	case datakind.ActivityLog:
		o.propose(circlestate.Command{LogEvent: &circlestate.Event{Type: s.trace}})
		s.state = func(b *appliancetest.Box) string {
			events := appliancetest.ReadCircleState(o.t, b, func(v circlestate.View) []circlestate.Event { return v.Events(circlestate.MaxEvents) })
			return stateIf(slices.ContainsFunc(events, func(e circlestate.Event) bool { return e.Type == s.trace }), "logged")
		}
	}
	return s.state != nil
}

// refusalOfUnknownCode returns the OAuth error with which a box refuses a service's request to
// redeem an authorization code that does not exist.
func refusalOfUnknownCode(t *testing.T, b *appliancetest.Box, clientID, secret string) string {
	form := url.Values{
		"grant_type":   {"authorization_code"},
		"code":         {"no such code"},
		"redirect_uri": {"https://wiki.example/callback?from=redhen"},
	}
	got := appliancetest.NewHTTPSSession(t, b).Do("POST", oidc.TokenPath, strings.NewReader(form.Encode()),
		"Authorization", appliancetest.BasicAuth(clientID, secret), "Content-Type", "application/x-www-form-urlencoded")
	var response struct{ Error string }
	err := json.Unmarshal([]byte(got.Body), &response)
	if err != nil || got.StatusCode == http.StatusOK || response.Error == "" {
		t.Errorf("token response: %d %s", got.StatusCode, got.Body)
	}
	return response.Error
}
