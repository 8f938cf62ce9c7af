# Alerts for a fipple cluster. All delays are longer than a normal takeover.
#   critical: calls are lost, or soon will be.
#   warning: something has failed, and the next failure may hurt.
# deploy/prometheus/check tests these rules.
groups:
  - name: fipple
    rules:
      - alert: FippleNodeGone
        expr: up{job="fipple"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            Other nodes have taken over its calls. Check the process and its log on that machine,
            and start it again.

      # Dead nodes report nothing, so no other rule notices that all of them are dead.
      - alert: FippleClusterGone
        expr: absent(up{job="fipple"} == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node answers"
          description: >-
            New calls go to the fallback of their switch. Start the nodes: `systemctl status fipple`
            on each machine shows why its node has stopped.

      - alert: FippleNodesDisagree
        expr: max(fipple_members{state="alive"}) != min(fipple_members{state="alive"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Nodes see different members alive"
          description: >-
            The network between the nodes is split, and each part works on its own. Run
            `fipple members` on both sides to see which nodes are cut off, and check that 7400/udp
            is open between them.

      - alert: FippleSwitchUnattended
        expr: max by (switch) (fipple_switch_attached) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "No node controls {{ $labels.switch }}"
          description: >-
            New calls go to the fallback of the switch. `fipple switches` shows the reason, and
            `fipple switch check {{ $labels.switch }}` how to fix it.

      - alert: FippleSwitchAttachedTwice
        expr: sum by (switch) (fipple_switch_attached) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Several nodes report that they control {{ $labels.switch }}"
          description: >-
            The switch obeys only one of them. Look for two switches with this name, or two clusters
            in one Prometheus.

      - alert: FippleSwitchPoorlyFenced
        expr: fipple_switch_fence < 2 and on (instance, switch) fipple_switch_attached == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.switch }} does not reject all outdated commands"
          description: >-
            Steps of calls may run twice when a node dies.
            `fipple switch check {{ $labels.switch }}` shows what is missing on the switch.

      - alert: FippleLeasesNotRenewed
        # Prometheus scrapes once a minute by default, and needs two samples.
        expr: increase(fipple_lease_renewals_failed_total[3m]) > 5
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.switch }} will soon send waiting callers to its fallback"
          description: >-
            The nodes renew their leases on the switch every second, and these renewals fail. Check
            the CPU load of the switch, and the network to it.

      - alert: FippleSwitchRestarted
        expr: increase(fipple_switch_restarts_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.switch }} was restarted"
          description: "Its calls are gone, unless FreeSWITCH recovered them."

      - alert: FippleGateContested
        expr: sum by (switch) (increase(fipple_gate_changes_total{kind="taken_over"}[10m])) > 3
        labels: { severity: warning }
        annotations:
          summary: "Nodes keep taking {{ $labels.switch }} over from each other"
          description: >-
            The connection between some node and the switch keeps failing. `fipple switches` shows
            which nodes reach the switch.

      - alert: FippleEventsLost
        expr: increase(fipple_switch_gaps_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Events of {{ $labels.switch }} were lost"
          description: >-
            fipple compares its list of calls with the switch every 30 seconds, and corrects it. If
            this continues, check the load of the node.

      - alert: FipplePeerOverloaded
        expr: rate(fipple_events_overflowed_total[5m]) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot send call events as fast as they arrive"
          description: "Another node, or the network to it, is too slow."

      - alert: FippleCommandsFail
        expr: >-
          rate(fipple_commands_failed_total[5m]) > 0.05 * rate(fipple_commands_total[5m]) and
          rate(fipple_commands_total[5m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "More than 5 % of the commands fail on {{ $labels.instance }}"
          description: >-
            `fipple calls trace UUID` lists the commands for a call, and why they failed.

      - alert: FippleCommandsSlow
        expr: histogram_quantile(0.99, rate(fipple_command_seconds_bucket[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Commands take more than a second on {{ $labels.instance }}"
          description: >-
            They normally take a few milliseconds. Check the load of the switches, then the network
            between the nodes.

      - alert: FippleDocumentsNotWritten
        expr: fipple_document_writes_refused == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write documents to its disk"
          description: >-
            The disk is full, read-only or broken. Calls continue, documents can still be read, and
            other nodes accept writes.

      - alert: FippleDocumentsDamaged
        expr: increase(fipple_document_repairs_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} has corrupted documents"
          description: >-
            fipple restores them from the other members. Replace the disk before you lose more.

      - alert: FippleBackupProblem
        expr: max(fipple_backup_problem) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The backup is missing, overdue, incomplete or failing"
          description: "`fipple backup status` shows the reason."

      - alert: FippleDocumentConflicts
        expr: max(fipple_document_conflicts) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Several documents have the same number, name or mailbox"
          description: >-
            Two sites assigned it while they were cut off from each other. `fipple docs conflicts`
            shows which document has it now, and `fipple docs resolve` settles the conflict.

      - alert: FippleClockOff
        expr: abs(fipple_clock_skew_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is more than a minute off"
          description: >-
            Set the clock, and turn on NTP. Until then the node uses the clocks of the members that
            it can reach.

      - alert: FippleStrangers
        expr: increase(fipple_peers_distrusted_total[15m]) > 10
        labels: { severity: warning }
        annotations:
          summary: "A node that is not a member keeps connecting to {{ $labels.instance }}"
          description: >-
            A node that was revoked or removed, or a node of another cluster, still has this address
            in its configuration.

      - alert: FippleCertificateNotRenewed
        expr: fipple_certificate_expiry_timestamp_seconds - time() < 48 * 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in less than 48 hours"
          description: >-
            A full member should have renewed it by now. `fipple status` on that node shows the
            reason. Once the certificate has expired, other nodes may refuse this one.

      # The node that reports it can change.
      - alert: FipplePathDown
        expr: min by (account, probe, path) (fipple_probe_up) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The test calls of {{ $labels.probe }} fail"
          description: "`fipple probes` shows the path and the reason."
