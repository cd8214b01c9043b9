package storekit

import (
	"context"
	"time"

	plugin "github.com/hashicorp/go-plugin"

	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// ProtocolVersion is the version of the plugin protocol that this package speaks
// on both sides. A break of the protocol gets a new number and a new proto
// package; everything else is added in place.
const ProtocolVersion = 1

// BinaryPrefix is what the file name of a plugin begins with: the plugin "sqlite"
// is looked for as "anarchon-plugin-sqlite".
const BinaryPrefix = "anarchon-plugin-"

// The environment of a plugin, besides go-plugin's own variables. docs/protocol.md
// has the whole list for authors in other languages.
const (
	cookieKey   = "ANARCHON_PLUGIN"                // its value tells a plugin that a host started it
	cookieValue = "b7b6fb0d-anarchon-store-plugin" // not a secret: it prevents accidents only
	envLifeline = "ANARCHON_LIFELINE_FD"           // number of the descriptor whose EOF means that the host is gone
	envLogLevel = "ANARCHON_LOG_LEVEL"             // debug, info, warn or error: what the host's logger takes
	envEmbedded = "ANARCHON_EMBEDDED"              // tells a program which of its embedded plugins to be
	envOfMain   = "ANARCHON_OF_MAIN"               // names of variables that an embedded plugin's process has until Embed, each before a "="
	envRemove   = "ANARCHON_REMOVE"                // tells a plugin to remove the namespace that stdin names, and to end
	envDirs     = "ANARCHON_PLUGIN_DIR"            // the host's: a list of directories with plugins
	envSocket   = "PLUGIN_UNIX_SOCKET_DIR"         // go-plugin's: where the plugin makes its socket
	dispensed   = "store"                          // go-plugin's name of our service

	// socketDirPrefix begins the name of the directory that a host makes for a socket;
	// digits follow.
	socketDirPrefix = "anarchon-s"
)

// anyEmbedded, in place of a name, is what a program is told that was started by its file:
// if it is a service that carries a plugin, it must be that plugin and not the service.
const anyEmbedded = "*"

// Bounds of the transport, the same on both sides.
const (
	maxMessage = 16 << 20 // bytes of one gRPC message
	maxBatch   = 1024     // items of one request
	maxAnswer  = 8 << 20  // bytes of one page of history; a bigger one is asked for again, shorter

	// window is the flow control's, in bytes. It is fixed: to find the best one gRPC
	// would send pings with every call, which small calls feel.
	window = 4 << 20
)

// How long a plugin takes to close its store before it exits regardless: when its
// host asks it to stop, and when it has lost its host. The second is shorter: two
// seconds after a host is gone, none of its plugins may be there.
const (
	stopGrace     = 5 * time.Second
	lifelineGrace = 1500 * time.Millisecond
)

var handshake = plugin.HandshakeConfig{MagicCookieKey: cookieKey, MagicCookieValue: cookieValue}

// rpc is a call of the protocol, with its request and its response.
type rpc[Q, A any] struct {
	verb    string                                         // in errors
	method  string                                         // for gRPC
	serve   func(*server, context.Context, *Q) (*A, error) // for a backend in this process
	changes bool                                           // it must not arrive twice
}

var (
	rpcInfo      = rpc[pb.InfoRequest, pb.InfoResponse]{"info", pb.StoreService_Info_FullMethodName, (*server).Info, false}
	rpcConfigure = rpc[pb.ConfigureRequest, pb.ConfigureResponse]{"configure", pb.StoreService_Configure_FullMethodName, (*server).Configure, true}
	rpcDescribe  = rpc[pb.DescribeRequest, pb.DescribeResponse]{"describe", pb.StoreService_Describe_FullMethodName, (*server).Describe, false}
	rpcClaim     = rpc[pb.ClaimRequest, pb.ClaimResponse]{"claim", pb.StoreService_Claim_FullMethodName, (*server).Claim, true}
	rpcHeartbeat = rpc[pb.HeartbeatRequest, pb.HeartbeatResponse]{"heartbeat", pb.StoreService_Heartbeat_FullMethodName, (*server).Heartbeat, true}
	rpcFinish    = rpc[pb.FinishRequest, pb.FinishResponse]{"finish", pb.StoreService_Finish_FullMethodName, (*server).Finish, true}
	rpcRecall    = rpc[pb.RecallRequest, pb.RecallResponse]{"recall", pb.StoreService_Recall_FullMethodName, (*server).Recall, false}
	rpcPause     = rpc[pb.PauseRequest, pb.PauseResponse]{"pause", pb.StoreService_Pause_FullMethodName, (*server).Pause, true}
	rpcHealth    = rpc[pb.HealthRequest, pb.HealthResponse]{"health", pb.StoreService_Health_FullMethodName, (*server).Health, false}
	rpcStop      = rpc[pb.StopRequest, pb.StopResponse]{"stop", pb.StoreService_Stop_FullMethodName, (*server).Stop, true}
)
