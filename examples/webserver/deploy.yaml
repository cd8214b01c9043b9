# All three replicas register the same jobs. Each slot is run by one replica.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: invoices
spec:
  replicas: 3
  selector:
    matchLabels: {app: invoices}
  template:
    metadata:
      labels: {app: invoices}
    spec:
      # Must exceed Grace + StopTimeout (10 s + 10 s) plus 5 s to close the plugin. A pod that
      # is killed earlier cannot hand over its runs, which then wait for their leases to expire.
      terminationGracePeriodSeconds: 30
      containers:
        - name: invoices
          # Built from the Dockerfile in this directory. The program must be PID 1, because a
          # wrapper shell would not forward SIGTERM.
          image: invoices:1
          env:
            - name: DATABASE_URL
              valueFrom: {secretKeyRef: {name: invoices, key: database-url}}
          # /healthz checks only the HTTP server. Do not probe /healthz/jobs, which fails during a
          # store outage: Kubernetes would take every pod out of service, or restart them all.
          readinessProbe:
            httpGet: {path: /healthz, port: 8080}
          # The service connects to its plugin through a Unix socket. It creates the socket in
          # /dev/shm, the only writable directory in this container.
          securityContext:
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
