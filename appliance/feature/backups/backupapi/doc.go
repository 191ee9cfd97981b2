// Package backupapi declares the operations of backups and backup partners.
package backupapi
