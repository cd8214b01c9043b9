// Package batchresult lets a backend implement a single call as a batch of one request.
package batchresult

import "github.com/anarchon-go/anarchon/core/store"

// Single returns the answer and the error of a batch's only result.
func Single[A any](results []store.Result[A]) (A, error) { return results[0].Answer, results[0].Err }
