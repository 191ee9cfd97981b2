// Package bucketapi declares the operations of S3 buckets and their access keys.
package bucketapi
