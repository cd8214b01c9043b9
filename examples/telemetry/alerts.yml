# Example alerting rules for Prometheus. Adjust the time windows to the intervals of your jobs.
# incidents_test.go simulates incidents and checks which rules fire.
groups:
  - name: anarchon
    rules:
      # Problems that need attention soon.
      - alert: JobDidNotSucceed
        # The dead man's switch. This is the most important rule, because a job that never starts
        # reports no errors. Write one rule per job interval. max_over_time includes successes
        # reported by instances that a deploy has since replaced. The part after "or" covers a job
        # that existed 25 hours ago and has no recorded success since.
        expr: >-
          time() - max by (anarchon_job_name) (max_over_time(anarchon_job_last_success_seconds{anarchon_job_name=~"hello"}[26h])) > 25 * 3600
          or (group by (anarchon_job_name) (anarchon_runs_total{anarchon_job_name=~"hello"} offset 25h)
          unless on (anarchon_job_name) max_over_time(anarchon_job_last_success_seconds{anarchon_job_name=~"hello"}[25h]))
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.anarchon_job_name }} has not succeeded for 25 hours"
      - alert: NobodyRunsTheJob
        # No scraped instance has registered the job. Write one rule for each job that must
        # never be missed.
        expr: absent(anarchon_runs_total{anarchon_job_name="hello"})
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "no running instance has registered the job hello"
      - alert: SlotsNotRun
        # Skips with the reasons overlap, superseded and stopped are expected, so they are excluded.
        # The part after "or" covers slots that were missed while no instance was running. An
        # instance reports them at startup, before its first scrape, so no counter shows an increase.
        expr: >-
          sum by (anarchon_job_name, anarchon_reason) (increase(anarchon_skips_total{anarchon_reason=~"late|early|capacity|store unreachable|outcome unknown|refused|exhausted"}[1h])) > 0
          or label_replace(time() - max by (anarchon_job_name) (max_over_time(anarchon_job_last_missed_seconds[1h])) < 3600, "anarchon_reason", "missed", "", "")
        labels: {severity: warn}
        annotations:
          summary: "slots of {{ $labels.anarchon_job_name }} were not run: {{ $labels.anarchon_reason }}"
      - alert: StoreFails
        expr: max(anarchon_store_failing) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "an instance has been unable to use the store for 5 minutes"
      - alert: HandlerStuck
        expr: sum by (anarchon_job_name) (increase(anarchon_stuck_total[15m])) > 0
        labels: {severity: page}
        annotations:
          summary: "a handler of {{ $labels.anarchon_job_name }} has not returned after cancellation; another instance may run the job concurrently"

      # Early warnings.
      - alert: StoreFailed
        expr: sum(increase(anarchon_store_outages_total[15m])) > 0
        labels: {severity: warn}
        annotations:
          summary: "the store had an outage; the cause is in the service's log"
      - alert: StoreRefusesJob
        expr: sum by (anarchon_job_name) (increase(anarchon_store_refusals_total[1h])) > 0
        labels: {severity: warn}
        annotations:
          summary: "the store rejected a takeover or history request for {{ $labels.anarchon_job_name }}: the service and the plugin are incompatible"
      - alert: LeaseMarginLow
        # By default, 5/6 of a lease remains when it is renewed. Much less indicates
        # process stalls or a slow store.
        expr: histogram_quantile(0.01, sum by (le) (rate(anarchon_lease_remaining_bucket[15m]))) < 0.3
        for: 15m
        labels: {severity: warn}
        annotations:
          summary: "leases are being renewed with less than 30% of their duration left"
      - alert: ManyTakeovers
        expr: sum(increase(anarchon_takeovers_total[1h])) > 10
        labels: {severity: warn}
        annotations:
          summary: "instances are crashing or stalling: more than 10 runs were taken over in an hour"
      - alert: RunsLost
        expr: sum by (anarchon_job_name) (increase(anarchon_runs_total{anarchon_outcome=~"lost|unrecorded"}[1h])) > 0
        labels: {severity: warn}
        annotations:
          summary: "a run of {{ $labels.anarchon_job_name }} lost its lease or its result was not recorded, so it may have run twice; check that the handler is idempotent"
      - alert: LeaseRanOut
        expr: sum by (anarchon_job_name) (increase(anarchon_unconfirmed_total[15m])) > 0
        labels: {severity: warn}
        annotations:
          summary: "an instance running {{ $labels.anarchon_job_name }} could not renew its lease in time"
      - alert: PluginRestarts
        expr: sum(increase(anarchon_plugin_failures_total[15m])) > 3
        labels: {severity: warn}
        annotations:
          summary: "the store plugin keeps crashing; its last output is in the service's log"
      - alert: TelemetryDropsEvents
        expr: sum(increase(anarchon_events_dropped_total[15m])) > 0
        labels: {severity: warn}
        annotations:
          summary: "events were dropped: these metrics are incomplete"
