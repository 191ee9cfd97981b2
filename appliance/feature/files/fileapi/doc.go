// Package fileapi declares the operations that list, upload, export and rewind files.
package fileapi
