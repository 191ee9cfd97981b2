package domain

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
)

// Vault is the encrypted store that holds the settings. *vault.Vault implements it.
type Vault interface {
	Get(name string) ([]byte, error)
	Put(ctx context.Context, name string, value []byte) error
	Delete(ctx context.Context, name string) error
	CircleChanged() <-chan struct{}
}

// AtomicVault is a [Vault] that can change a value without losing another box's concurrent change.
type AtomicVault interface {
	Vault
	Update(ctx context.Context, name string, modify func(old []byte) ([]byte, error)) error
}

// readEntry decodes a JSON entry of the vault. A missing entry gives the zero value.
func readEntry[T any](v Vault, name string) (value T, err error) {
	raw, err := v.Get(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return value, err
	}
	return decodeEntry[T](name, raw)
}

func decodeEntry[T any](name string, raw []byte) (value T, err error) {
	if raw == nil {
		return value, nil
	}
	if err := json.Unmarshal(raw, &value); err != nil {
		return value, fmt.Errorf("domain: decode %s: %w", name, err)
	}
	return value, nil
}

func writeEntry(ctx context.Context, v Vault, name string, value any) error {
	raw, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("domain: encode %s: %w", name, err)
	}
	return v.Put(ctx, name, raw)
}

// updateEntry changes a JSON entry atomically. The function modify must be idempotent.
func updateEntry[T any](ctx context.Context, v AtomicVault, name string, modify func(T) (T, error)) error {
	return v.Update(ctx, name, func(raw []byte) ([]byte, error) {
		value, err := decodeEntry[T](name, raw)
		if err == nil {
			value, err = modify(value)
		}
		if err != nil {
			return nil, err
		}
		return json.Marshal(value)
	})
}
