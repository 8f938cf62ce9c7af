# Alerts for a fipple cluster. All delays are longer than a normal takeover.
#   critical: calls are lost, or soon will be.
#   warning: something has failed, and the next failure may hurt.
# deploy/prometheus/check tests these rules.
groups:
  - name: fipple
    rules:
      # Notices. Any full member reports those of the whole cluster, so nodes that Prometheus cannot
      # scrape are covered too. fipple has already waited, and has left out the symptoms.

      - record: cluster:fipple_notice:max
        expr: max by (key, kind, severity, account, switch, node, name) (fipple_notice)

      # A node needs a moment after a restart, hence the range.
      - record: cluster:fipple_notices:present
        expr: >-
          group(last_over_time(fipple_notices[5m])
          and on (instance) last_over_time(fipple_node_info{role="full"}[5m]))

      # All kinds that have no alert of their own. An account's warnings are left to its admins.
      - alert: FippleNotice
        expr: >-
          cluster:fipple_notice:max
          unless cluster:fipple_notice:max{severity="warning", account!=""}
          unless cluster:fipple_notice:max{kind=~"node_down|switch_down|switch_process|probe"}
          unless cluster:fipple_notice:max{kind=~"storage|clock|certificate|backup|conflicts"}
          unless (cluster:fipple_notice:max{kind="switch_scripts"}
          and on (switch) fipple_switch_attached == 1)
          unless (cluster:fipple_notice:max{kind="carriers"}
          and on () min_over_time(fipple_trunk_up[5m]) == 0)
        annotations:
          summary: >-
            Notice {{ $labels.kind }}{{ with or $labels.switch $labels.name }} on {{ . }}{{ end }}
          description: "`fipple notices` shows the cause, the effect and the remedy."

      # The notice says that trunks are down, and the gauge says which.
      - alert: FippleTrunkDown
        expr: >-
          max by (switch, gateway, trunk, account) (fipple_trunk_up) == 0
          and on () cluster:fipple_notice:max{kind=~"carriers|emergency_calls"}
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "Trunk {{ $labels.trunk }} is down on {{ $labels.switch }}"
          description: "Calls use another route, or fail. `fipple carriers` shows the reason."

      - alert: FippleNodeGone
        expr: max by (node, name, severity) (cluster:fipple_notice:max{kind="node_down"})
        annotations:
          summary: "{{ $labels.name }} does not answer"
          description: &node_gone >-
            Other nodes have taken over its calls. Check the process and its log on that machine,
            and start it again.

      - alert: FippleSwitchUnattended
        expr: >-
          max by (switch, severity) (cluster:fipple_notice:max{kind=~"switch_down|switch_process"})
        annotations: &switch_unattended
          summary: "No node controls {{ $labels.switch }}"
          description: >-
            New calls go to the fallback of the switch. `fipple switches` shows the reason, and
            `fipple switch check {{ $labels.switch }}` how to fix it.

      # The key is probe/ACCOUNT/PROBE/PATH.
      - alert: FipplePathDown
        expr: >-
          max by (account, probe, path, severity) (label_replace(label_replace(
          cluster:fipple_notice:max{kind="probe"},
          "probe", "$1", "key", ".*/(.*)/.*"), "path", "$1", "key", ".*/(.*)"))
        annotations: &path_down
          summary: "The test calls of {{ $labels.probe }} fail"
          description: "`fipple probes` shows the path and the reason."

      # Without notices, as from routers and earlier releases, each node speaks only for itself.

      - alert: FippleNoticesUnknown
        expr: group(fipple_node_info{role="full"}) unless on () cluster:fipple_notices:present
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "No node reports the cluster's notices"
          description: >-
            A dead trunk would raise no alert. Scrape a full member that runs the current release,
            and is not a router.

      - alert: FippleNodeGone
        expr: up{job="fipple"} == 0 unless on () cluster:fipple_notices:present
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: *node_gone

      # A node stands by only while another one is attached.
      - alert: FippleSwitchUnattended
        expr: >-
          max by (switch) (fipple_switch_attached) == 0
          unless on (switch) fipple_switch_state{state="standby"} == 1
          unless on () cluster:fipple_notices:present
        for: 30s
        labels: { severity: critical }
        annotations: *switch_unattended

      - alert: FipplePathDown
        expr: >-
          min by (account, probe, path) (fipple_probe_up) == 0
          unless on () cluster:fipple_notices:present
        for: 1m
        labels: { severity: critical }
        annotations: *path_down

      # What nodes measure themselves. A notice in these rules covers nodes that are not scraped.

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
        expr: >-
          fipple_document_writes_refused == 1 or fipple_storage_failed == 1
          or (cluster:fipple_notice:max{kind="storage"} unless on (node) fipple_node_info)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.instance $labels.name }} cannot write documents to its disk"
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
        expr: >-
          abs(fipple_clock_skew_seconds) > 60
          or (cluster:fipple_notice:max{kind="clock"} unless on (node) fipple_node_info)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ or $labels.instance $labels.name }} is more than a minute off"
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
        expr: >-
          fipple_certificate_expiry_timestamp_seconds - time() < 48 * 3600
          or (cluster:fipple_notice:max{kind="certificate"} unless on (node) fipple_node_info)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The certificate of {{ or $labels.instance $labels.name }} expires in less than 48 hours
          description: >-
            A full member should have renewed it by now. `fipple status` on that node shows the
            reason. Once the certificate has expired, other nodes may refuse this one.
