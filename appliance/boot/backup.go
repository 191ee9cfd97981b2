package boot

import (
	"context"
	"path/filepath"
	"time"

	"redhen/appliance/feature/backups"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/uptime"
)

func (a *Appliance) openBackups() {
	a.backups = backup.New(backup.Config{
		Box: a.boxIdentity.ID, Node: a.raftNode, Vault: a.gateway.Vault, StateDir: a.cfg.StateDir, Logger: a.log,
		RestoreMaterial: func(circle kv.Reader) ([]byte, error) {
			return rebuild.Material(circle, a.boxIdentity.Key, ReadIPFSChoice(a.cfg.StateDir, a.log))
		},
		RecycleChunk: a.chunkStore.RecycleBuffer, IsVaultExposed: a.gateway.IsSecretRotationDue, Uptime: a.totalUptime,
		SendMail: func(ctx context.Context, user ident.AccountID, compose func(*i18n.Translator) (subject, text string)) error {
			return a.alertNotifier.SendNotice(ctx, user, compose) // the notifier is created later
		},
		Now:      func() time.Time { return a.raftNode.AgreedTime().In(a.localTime().Location()) },
		SenderOf: rebuild.Sender,
		// The name is that of a snapshot of a state, which the next start removes.
		TempPrefix: filepath.Join(a.dataPath, statedir.ShardsDir, ident.CircleShard.String()+statedir.SuffixDB+statedir.SuffixSnapshot+"check"),
	})
}

// totalUptime returns for how long the box had run in all when it last saved that time.
func (a *Appliance) totalUptime() time.Duration {
	return time.Duration(uptime.Open(filepath.Join(a.dataPath, statedir.UptimeFile), a.log).UptimeMillis()) * time.Millisecond
}

// Backups returns the component that sends the circle's encrypted backups.
func (a *Appliance) Backups() *backup.Service { return a.backups }

// backupFeature sends encrypted backups of the circle.
func (a *Appliance) backupFeature() feature {
	return feature{
		operations: backups.Backups{Circle: a.circle, Service: a.backups}.Operations(),
		services:   []service{{name: "backups", run: a.backups.RunSchedule}},
	}
}
