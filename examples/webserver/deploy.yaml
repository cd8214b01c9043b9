# All three instances register the same jobs. Each slot is run by one instance.
#
#   kubectl create secret generic invoices --from-literal=database-url=postgres://user:password@db/app
#   kubectl apply -f deploy.yaml
#
# A Kubernetes API server has accepted this file at the Pod Security level "restricted", but no
# cluster has run it.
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
      # Must exceed Grace + StopTimeout (3 s + 10 s) plus 5 s to close the plugin. A pod that
      # is killed earlier cannot hand over its runs, which then wait for their leases to expire.
      terminationGracePeriodSeconds: 30
      # Prefers a different node for each pod of a version, but also allows a single node.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: invoices}}
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: invoices
          # Built from the Dockerfile in this directory. The program must be PID 1, because a
          # wrapper shell would not forward SIGTERM.
          image: invoices:1
          env:
            # The plugin reads this file again when it connects. With secretKeyRef, a pod would
            # keep the old password after a rotation.
            - {name: DATABASE_URL, value: "@/run/secrets/invoices/database-url"}
          # A new pod waits for the store, so a rollout with a wrong address keeps the old pods.
          # The kubelet stops this probe after its first success, or restarts the container after an hour.
          startupProbe:
            httpGet: {path: /healthz/jobs, port: 8080}
            periodSeconds: 5
            failureThreshold: 720
          # /healthz checks only the HTTP server. Do not use /healthz/jobs for readiness or liveness:
          # a store outage would take every pod out of service, or restart them all.
          readinessProbe:
            httpGet: {path: /healthz, port: 8080}
          volumeMounts:
            # Do not use subPath, because the kubelet never updates such a mount.
            - {name: store, mountPath: /run/secrets/invoices, readOnly: true}
          # The service connects to its plugin through a Unix socket. It creates the socket in
          # /dev/shm, the only writable directory in this container.
          securityContext:
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
      volumes:
        - {name: store, secret: {secretName: invoices}}
