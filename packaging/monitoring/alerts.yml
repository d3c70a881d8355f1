# Alert rules for Prometheus, for the nodes of the scrape job "jurat". What to do is in docs/troubleshooting.md.
groups:
  - name: jurat
    rules:
      - alert: JuratNodeDown
        expr: up{job="jurat"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: The council has one fault less to spare until the node is back.

      - alert: JuratNeedsPerson
        expr: jurat_problems > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} problems that need a person"
          description: "'jurat status http://{{ $labels.instance }}' lists them, and says what to do."

      - alert: JuratNoQuorum
        expr: jurat_has_quorum == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} sees too few members to order anything"
          description: Entries are kept and ordered when enough members are back. Bring members back.

      - alert: JuratNotCertified
        # A busy log always has some new entries that are not cosigned yet.
        expr: jurat_certified_size < jurat_log_size offset 1m
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has entries that no quorum has cosigned"
          description: Nobody gets receipts for them until enough members sign.

      - alert: JuratViewChange
        expr: jurat_changing_view == 1 unless jurat_left_out == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} waits for a new primary"
          description: A view change takes a second or two. Look at the links between the members, and their clocks.

      - alert: JuratLeftOut
        expr: jurat_left_out == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no vote until the next view change"
          description: The council works. To bring the member back, stop the primary for a few seconds while entries arrive.

      - alert: JuratMemberDisconnected
        expr: jurat_member_connected == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no link to {{ $labels.member }}"
          description: A member that is gone for good is replaced with 'jurat council replace'.

      - alert: JuratMemberRejoined
        expr: jurat_member_rejoins > min_over_time(jurat_member_rejoins[1d])
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} has rejoined with a new voting key"
          description: Ask its operator. If nobody there knows of lost data, its key is stolen, and you must replace the member.

      - alert: JuratMemberBehind
        expr: jurat_member_lag > 16
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} is {{ $value }} batches behind, as {{ $labels.instance }} sees it"
          description: It catches up by itself, unless its disk or its network is too slow.

      - alert: JuratEvidence
        expr: jurat_evidence_files > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has evidence that a member signed two contradicting votes"
          description: It runs twice, has lost its journal, or lies. The files are in data/evidence.

      - alert: JuratLogForked
        expr: jurat_mirror_forks > 0 or increase(jurat_witness_forks_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has evidence that a log has two histories"
          description: Don't rely on that log before you know why. The evidence is in mirrors or witness.

      - alert: JuratMirrorStale
        expr: time() - jurat_mirror_last_success_seconds > 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no fresh copy of {{ $labels.log }}"
          description: No source of the log has agreed with the copy for an hour.

      - alert: JuratLogDamaged
        expr: jurat_damaged_reads_total > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found damage in its stored log"
          description: "'jurat status http://{{ $labels.instance }}' names the file and the remedy. Check the disk."

      - alert: JuratPublishingBehind
        expr: jurat_publish_lag_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "The log that {{ $labels.instance }} publishes is behind"
          description: "Its readers miss new entries, withdrawals among them. 'jurat status http://{{ $labels.instance }}' gives the reason."

      - alert: JuratFaultyMember
        # A reason has no series before its first message, so increase() alone would miss that one.
        expr: >-
          increase(jurat_bad_entries_total[10m]) > 0
          or sum without (reason) (increase(jurat_consensus_refused_total{reason=~"BadSignature|BadCertificate|BadBatch|OtherCouncil"}[10m])) > 0
          or sum without (reason) (
            jurat_consensus_refused_total{reason=~"BadSignature|BadCertificate|BadBatch|OtherCouncil"}
            unless last_over_time(jurat_consensus_refused_total[1h] offset 10m)
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused what no correct member sends"
          description: A member is faulty, or runs another version.

      - alert: JuratFalseAnswer
        expr: increase(jurat_passed_on_total{outcome="unverified"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A node of the council gave {{ $labels.instance }} an answer that does not hold"
          description: The follower's log names the node.

      # Free space falls in steps of up to a sixteenth. A forecast far beyond its window would take one step for a trend.
      - alert: JuratDiskFilling
        expr: >-
          jurat_disk_free_bytes < 1.5 * jurat_disk_reserve_bytes
          or predict_linear(jurat_disk_free_bytes[1d], 3 * 86400) < jurat_disk_reserve_bytes
          or predict_linear(jurat_disk_free_bytes[4h], 12 * 3600) < jurat_disk_reserve_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is near its reserve, or reaches it within three days"
          description: Make room, or lower the allowances. Below the reserve, the node turns strangers away.

      - alert: JuratDiskFull
        expr: jurat_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} only serves reads, because its disk is almost full"
          description: Make room. The node then resumes by itself.

      - alert: JuratAllowanceLow
        expr: jurat_allowance_used_percent >= 90
        labels: {severity: warning}
        annotations:
          summary: 'The allowance of {{ or $labels.federation "strangers" }} is almost used up for today'
          description: "'jurat log tail --node http://{{ $labels.instance }}' shows who writes. The council can raise an allowance by a proposal."

      - alert: JuratVoteWaits
        expr: jurat_waiting_votes > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A proposal waits for the vote of {{ $labels.instance }}"
          description: "'jurat status http://{{ $labels.instance }}' names it, with the commands that show, approve and reject it."

      - alert: JuratVersionsDiffer
        # Most organisations scrape only their own node, which reports the versions of the others.
        expr: count(count by (version) (jurat_build_info{job="jurat"} or jurat_member_build{job="jurat"})) > 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The nodes run different versions
          description: Finish the upgrade. Until then, members speak the older version's protocol.

      - alert: JuratIncompatibleMember
        expr: increase(jurat_links_total{event="incompatible"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and another member run programs that can't talk"
          description: "'jurat status http://{{ $labels.instance }}' says which program to upgrade."

      - alert: JuratOtherNetwork
        expr: increase(jurat_links_total{event="other_network"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and another member have different genesis files"
          description: "'jurat status http://{{ $labels.instance }}' names both networks and says what to do."
