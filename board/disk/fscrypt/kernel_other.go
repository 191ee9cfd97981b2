//go:build !linux

package fscrypt

// Encrypt returns [ErrNoKernelSupport].
func (Kernel) Encrypt(string, Key) error { return ErrNoKernelSupport }

// Unlock returns [ErrNotEncrypted].
func (Kernel) Unlock(string, Key) error { return ErrNotEncrypted }

// Lock returns [ErrNotEncrypted].
func (Kernel) Lock(string) error { return ErrNotEncrypted }

// IsLocked returns [ErrNotEncrypted].
func (Kernel) IsLocked(string) (bool, error) { return false, ErrNotEncrypted }
