package storekit

// The generator is in a separate module so that its dependencies stay out of this
// one. It needs neither protoc nor, once the module cache is filled, the network.
//go:generate go -C ../tools/pinned run ./protogen -proto ../../storekit/proto -out ../.. -module github.com/anarchon-go/anarchon -python ../../examples/python-backend anarchon/store/v1/store.proto
