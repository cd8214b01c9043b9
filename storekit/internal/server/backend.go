package server

import (
	"context"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// This file describes a storekit.Backend without the types of package storekit, which imports this
// package.

// Backend is storekit.Backend without Info and Configure, which are in [Setup]. Pass the author's
// value itself, because a wrapper would hide its optional interfaces and still compile.
type Backend interface {
	store.Store
	Close(context.Context) error
}

// Setup holds a backend's Info and Configure as functions on protobuf types.
type Setup struct {
	// Info returns the backend's Info.
	Info func() *pb.InfoResponse

	// ParseConfig validates a configuration against the backend's Info, without I/O. It returns a
	// function that calls the backend's Configure.
	ParseConfig func(*pb.ConfigureRequest) (configure func(context.Context) error, err error)
}

// These interfaces repeat storekit.ClaimBatcher, HeartbeatBatcher and FinishBatcher.
type (
	claimBatcher interface {
		ClaimBatch(context.Context, []store.ClaimRequest) []store.Result[store.ClaimAnswer]
	}
	heartbeatBatcher interface {
		HeartbeatBatch(context.Context, []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer]
	}
	finishBatcher interface {
		FinishBatch(context.Context, []store.FinishRequest) []store.Result[store.FinishAnswer]
	}
)
