# The image contains only one static binary, which is both the service and its plugin:
#
#   CGO_ENABLED=0 GOOS=linux GOARCH=arm64 go build -trimpath -ldflags="-s -w" -o invoices .
#   docker build --platform linux/arm64 -t invoices:1 .
#
# To connect to a store over TLS, the image needs CA certificates. In that case, use
# gcr.io/distroless/static as the base image.
FROM scratch
COPY invoices /invoices
USER 65532:65532
EXPOSE 8080
ENTRYPOINT ["/invoices"]
